/** The load during a mild fault. benchmarks/go-client/faults/mild.go has the same load for etcd's Go client. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { advanceTo, connectOurClients, holdLease, launchGoClients } from '../clients.ts'
import type { Member } from '../cluster.ts'
import { Observations } from '../observations.ts'

export const MILD_LOAD = {
  quietKey: 'quiet',
  leaseTtls: [5, 10],
  lockTtl: 60,
  /** Spreads the clients over the interval at which the shorter lease is renewed. */
  staggerMs: 550,
  /** Longer than the members' request timeout, so that it is they who fail a request. */
  timeoutMs: 15_000,
}

export const KINDS = ['goOne', 'goAll', 'ours'] as const
export type Kind = (typeof KINDS)[number]

/** Three clients of one kind. Each has leases, watches the quiet key, and waits for a lock of its own. */
export interface Clients {
  readonly seen: Observations
  /** Does not wait for the responses. */
  readonly sendPutAndGet: () => void
}

export const locksOf = (kind: Kind): string[] => [0, 1, 2].map((i) => `lock/${kind}/${i}`)

export function startGo(kind: Kind, program: string, members: readonly Member[], logs: string): Clients {
  const { seen, input } = launchGoClients(
    program,
    { mild: { ...MILD_LOAD, name: kind, locks: locksOf(kind) } },
    members.map(({ url }) => url),
    join(logs, `${kind}.log`),
  )
  return { seen, sendPutAndGet: () => void input.write('\n') }
}

export async function startOurs(members: readonly Member[]): Promise<Clients> {
  const { quietKey, leaseTtls, lockTtl, staggerMs, timeoutMs } = MILD_LOAD
  const seen = new Observations()
  const clients = await connectOurClients(members)
  for (const [i, etcd] of clients.entries()) {
    await advanceTo(members[i]!, etcd)
    const watch = etcd.watch(quietKey)
    await watch.ready
    seen.add('watching', String(i))
    watch.first().then(
      ({ gap }) => (gap ? seen.add('ended', `watch ${i}: gap`) : seen.add('event', String(i))),
      (error: Error) => seen.add('ended', `watch ${i}: ${error.message}`),
    )
    for (const ttl of leaseTtls) await holdLease(etcd, `ours/lease/${i}/${ttl}`, ttl, seen)
    await sleep(staggerMs)
  }
  for (const [i, lock] of locksOf('ours').entries()) {
    clients[i]!.lock(lock, { ttl: lockTtl }).then(
      () => seen.add('locked', lock),
      (error: Error) => seen.add('ended', `${lock}: ${error.message}`),
    )
  }
  function observe(name: string, response: Promise<unknown>): void {
    response.then(
      () => seen.add('served'),
      (error: Error) => seen.add('failed', `${name}: ${error.message}`),
    )
  }
  return {
    seen,
    sendPutAndGet() {
      observe('put', clients[0]!.put('ours', 'value', { timeoutMs }))
      observe('get', clients[1]!.get('ours', { timeoutMs }))
    },
  }
}
