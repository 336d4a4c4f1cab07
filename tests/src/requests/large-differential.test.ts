// Changes to thousands of keys, whose responses and events we read lazily and in chunks, compared with etcd.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { ServerProcess, type ServerProgram, freeAfter, tier } from '@etcd-ts/testkit'
import { ours } from '../common/mixed-programs.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'

type Operation = etcdserverpb.RequestOpInit

const { SortOrder, SortTarget } = etcdserverpb
/** Even half of them are more than a member reads in one step. */
const KEYS = 6000
const KEYS_PER_TXN = 100
/** One has a run of keys, and the other one scattered keys. */
const [CLOSE_LEASE, SCATTERED_LEASE] = [1n, 2n]

const keyOf = (i: number): Buffer => Buffer.from(`k${String(i).padStart(5, '0')}`)
const ALL = { key: keyOf(0), rangeEnd: keyOf(KEYS) }
const LOWER = { key: keyOf(0), rangeEnd: keyOf(KEYS / 2) }
const UPPER = { key: keyOf(KEYS / 2), rangeEnd: keyOf(KEYS) }
const LAST = Buffer.from('last')

const put = (value: etcdserverpb.PutRequestInit): Operation => ({ request: { case: 'requestPut', value } })
const range = (value: etcdserverpb.RangeRequestInit): Operation => ({
  request: { case: 'requestRange', value },
})
const nested = (...success: Operation[]): Operation => ({
  request: { case: 'requestTxn', value: { success } },
})
const deletion = (keys: typeof ALL): Operation => ({
  request: { case: 'requestDeleteRange', value: { ...keys, prevKv: true } },
})

function txn(...success: Operation[]): (client: Client) => Promise<object> {
  return (client) => client.kv.txn({ success })
}

const changes: Record<string, (client: Client) => Promise<object>> = {
  'ranges before, between and after puts': txn(
    range(ALL),
    put({ key: keyOf(1) }),
    range(ALL),
    put({ key: keyOf(KEYS - 1) }),
    range(ALL),
  ),
  'ranges that are sorted, filtered and old': txn(
    put({ key: keyOf(2) }),
    range({ ...ALL, sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND, limit: 3000n }),
    // Unless it sorts by value, etcd omits the leases of `keysOnly`.
    range({ ...ALL, minModRevision: 10n, keysOnly: true, sortTarget: SortTarget.VALUE }),
    range({ ...ALL, revision: 40n }),
    range({ ...ALL, countOnly: true }),
  ),
  'deletions that overlap, with ranges around them': txn(
    range(UPPER),
    deletion(LOWER),
    nested(range(ALL), deletion(ALL)),
    range(ALL),
  ),
  'a deletion by itself': (client) => client.kv.deleteRange({ ...UPPER, prevKv: true }),
  'the end of a lease whose keys lie together': (client) => client.lease.revoke({ ID: CLOSE_LEASE }),
  'the end of a lease whose keys are scattered': (client) => client.lease.revoke({ ID: SCATTERED_LEASE }),
}

async function fill(client: Client): Promise<void> {
  for (const ID of [CLOSE_LEASE, SCATTERED_LEASE]) await client.lease.grant({ ID, TTL: 10_000n })
  for (let from = 0; from < KEYS; from += KEYS_PER_TXN) {
    const success = Array.from({ length: KEYS_PER_TXN }, (_, offset) => {
      const i = from + offset
      const lease = i >= KEYS / 3 && i < KEYS - 500 ? CLOSE_LEASE : i % 10 === 0 ? SCATTERED_LEASE : 0n
      // No two values are the same: etcd leaves the order of equal ones open.
      return put({ key: keyOf(i), value: Buffer.from(String((i * 7919) % 10_007)), lease })
    })
    await client.kv.txn({ success })
  }
}

/** One line per field, so that a diff isolates the difference. Only the revision of a header is compared. */
function linesOf(value: unknown, path = ''): string[] {
  if (value instanceof Uint8Array) return [`${path} ${Buffer.from(value).toString()}`]
  if (typeof value !== 'object' || value === null) return [`${path} ${String(value)}`]
  return Object.entries(value).flatMap(([name, inner]) =>
    path.endsWith('.header') && name !== 'revision' ? [] : linesOf(inner, `${path}.${name}`),
  )
}

/** The response to a change, the events that live and later watchers get, and the resulting state. */
async function outcomeOf(
  t: TestContext,
  program: ServerProgram,
  change: (client: Client) => Promise<object>,
): Promise<string[]> {
  const server = await ServerProcess.start(t, { program })
  const client = await Client.connect({ endpoints: [server.endpoint] })
  freeAfter(t, () => client.close())
  await fill(client)
  const watched = { key: ALL.key, rangeEnd: Buffer.from('m'), prevKv: true }
  const present = client.watch(watched)
  await present.created
  const answer = await change(client)
  const { header } = await client.kv.put({ key: LAST })
  const later = client.watch({ ...watched, startRevision: BigInt(header!.revision - 1) })
  const told = await Promise.all(
    [present, later].map(async (watcher) => {
      const all = []
      for await (const { events } of watcher) {
        all.push(...events)
        if (LAST.equals(all.at(-1)!.kv!.key)) break
      }
      return all
    }),
  )
  const leased = []
  for (const ID of [CLOSE_LEASE, SCATTERED_LEASE]) {
    const { keys } = await client.lease.timeToLive({ ID, keys: true })
    leased.push(keys.toSorted((one, other) => Buffer.compare(one, other)))
  }
  return linesOf({ answer, told, leased, left: await client.kv.range(ALL) })
}

for (const [i, [name, change]] of Object.entries(changes).entries()) {
  void test(`like etcd: ${name}`, { skip: skipWithoutOracle, ...tier('long', i % 2 === 1) }, async (t) => {
    const [actual, expected] = await Promise.all([outcomeOf(t, ours, change), outcomeOf(t, oracle, change)])
    for (const [at, line] of expected.entries()) assert.equal(actual[at], line)
    assert.equal(actual.length, expected.length)
  })
}
