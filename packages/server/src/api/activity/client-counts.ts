import type { etcdts } from '@etcd-ts/api'
import { ROWS_PER_STEP, type Task } from '@etcd-ts/platform'

const CLIENTS_MAX = 10

/** Adds up `countOf` by host and user. @returns the clients with the largest sums, in descending order */
export function* countByClient<Item extends { readonly client: etcdts.ClientIdentity }>(
  items: Iterable<Item>,
  countOf: (item: Item) => number,
): Task<etcdts.ClientCount[]> {
  const rows = new Map<string, etcdts.ClientCount>()
  let seen = 0
  for (const item of items) {
    if (++seen % ROWS_PER_STEP === 0) yield
    const count = countOf(item)
    if (count === 0) continue
    const { address, user } = item.client
    const name = `${address}\n${user}`
    rows.set(name, { client: { address, port: 0, user }, count: count + (rows.get(name)?.count ?? 0) })
  }
  return [...rows.values()].sort((a, b) => b.count - a.count).slice(0, CLIENTS_MAX)
}
