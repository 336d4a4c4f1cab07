/** What goes wrong around a recipe. Each fault resolves once it has happened and is over. */
import { etcdserverpb } from '@etcd-ts/api'
import type { SeededRandom } from '@etcd-ts/testkit'
import type { SimCluster } from '../sim-cluster.ts'
import { cutSome, moveLeader } from '../troubles.ts'
import type { SimClient } from './sim-client.ts'
import type { StoredKey, StoreHistory } from './store-history.ts'

const { AlarmAction, AlarmType } = etcdserverpb
const { Alarm } = etcdserverpb.MaintenanceService

/** What faults need of a `RecipeSimulation`. */
interface Target {
  readonly cluster: SimCluster
  readonly random: SeededRandom
  readonly history: StoreHistory
  readonly operator: SimClient
  readonly clients: readonly SimClient[]
  readonly removed: Partial<StoredKey>[]
  sleep(ms: number): Promise<void>
  pick<T>(candidates: () => readonly T[]): Promise<T>
  restart(client: SimClient): void
  close(client: SimClient): Promise<void>
}

export type Fault = (sim: Target) => Promise<void>

/** Not JSON, and JSON that fails the schema of the scenarios. */
const MALFORMED = ['{"id": ', '"text"']

/** Some outages end within a lease's TTL, and some do not. A few outlast the timeouts of the members too. */
function outageMs({ random }: Target): number {
  return random.chance(0.03) ? 9000 : random.between(200, 3500)
}

/** The faults of members, clients and the network. */
export const outages: Readonly<Record<string, Fault>> = {
  async 'killed member'(sim) {
    const { cluster, random } = sim
    const node = await sim.pick(() => cluster.serving)
    const killed = random.chance(0.1) ? cluster.serving : [random.pick([node, cluster.leader ?? node])]
    const processes = killed.map(({ process }) => process!)
    // Often during one of the next I/O calls.
    for (const process of processes) process.dieAtCall(process.calls + random.between(1, 20))
    await sim.sleep(random.below(500))
    for (const process of processes) process.die()
    await sim.sleep(outageMs(sim))
    for (const node of killed) cluster.restart(node)
  },

  async 'paused member'(sim) {
    const { process } = await sim.pick(() => sim.cluster.serving)
    process!.pause()
    await sim.sleep(2 * outageMs(sim))
    process!.resume()
  },

  async 'partitioned members'(sim) {
    cutSome(sim.cluster)
    await sim.sleep(outageMs(sim))
    sim.cluster.network.heal()
  },

  async 'lossy links and a moved leader'(sim) {
    const { cluster, random } = sim
    cluster.network.setLinks({ delayMaxMs: random.pick([5, 40]), lossProbability: 0.1 })
    await sim.sleep(outageMs(sim))
    moveLeader(cluster)
    cluster.network.setLinks({ delayMaxMs: 2 })
  },

  async 'partitioned client'(sim) {
    const { cluster, random } = sim
    const { transport } = await sim.pick(() => sim.clients)
    const ms = outageMs(sim)
    for (const node of random.chance(0.6) ? cluster.nodes : [random.pick(cluster.nodes)])
      transport.silence(node, ms)
    await sim.sleep(ms - 100)
    if (random.chance(0.7)) transport.reset()
    await sim.sleep(100)
  },

  async 'lost response'(sim) {
    const { clients } = sim
    for (const { transport } of clients) transport.responsesToLose = 2
    await sim.pick(() => clients.filter(({ transport, isOpen }) => transport.responsesToLose < 2 || !isOpen))
    await sim.sleep(1000)
    for (const { transport } of clients) transport.responsesToLose = 0
  },

  async 'paused client'(sim) {
    const { process } = await sim.pick(() => sim.clients)
    process.pause()
    await sim.sleep(outageMs(sim))
    process.resume()
  },

  async 'killed client'(sim) {
    const client = await sim.pick(() => sim.clients)
    client.process.die()
    sim.restart(client)
  },

  async 'closed client'(sim) {
    const client = await sim.pick(() => sim.clients.filter(({ process }) => !process.isPaused))
    await sim.close(client)
    sim.restart(client)
  },

  async NOSPACE(sim) {
    const { transport, etcd } = sim.operator
    const { id: memberID } = await sim.pick(() => sim.cluster.members())
    const raise = Alarm.request.encode({ action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID })
    await insist(sim, () => transport.unary(Alarm.path, raise))
    await sim.sleep(outageMs(sim))
    await insist(sim, () => etcd.maintenance.disarm({ memberId: memberID, type: 'noSpace' }))
  },

  /** Clients that are cut off in the meantime find that the history of their watches is gone. */
  async compaction(sim) {
    const { cluster, operator } = sim
    const { transport } = await sim.pick(() => sim.clients)
    const ms = outageMs(sim) / 2
    for (const node of cluster.nodes) transport.silence(node, ms + 100)
    await sim.sleep(ms)
    await insist(sim, async () => operator.etcd.compact((await operator.etcd.put('/compacted', '')).revision))
    transport.reset()
    await sim.sleep(100)
  },
}

/** What an operator or another program does to the keys of a recipe. */
export interface Tampering {
  /** A prefix. Of its keys that have a lease, some are deleted, and some have their lease revoked. */
  readonly claims?: string
  /** A prefix of other keys that may be deleted. */
  readonly deleted?: string
  /** Returns keys that may be given a malformed value. */
  readonly malformed?: () => readonly string[]
}

export function tamperingFaults({ claims, deleted, malformed }: Tampering): Record<string, Fault> {
  return {
    ...(claims !== undefined && {
      'deleted claim': (sim) => deleteKey(sim, () => claimAt(sim, claims)),
      'revoked lease': (sim) => revokeLease(sim, claims),
    }),
    ...(deleted !== undefined && {
      'deleted key': (sim) => deleteKey(sim, () => sim.pick(() => sim.history.list(deleted))),
    }),
    ...(malformed !== undefined && { 'malformed value': (sim) => putMalformed(sim, malformed) }),
  }
}

function deleteKey(sim: Target, victim: () => Promise<StoredKey>): Promise<void> {
  return insist(sim, async () => (await remove(sim, await victim())).succeeded)
}

function revokeLease(sim: Target, prefix: string): Promise<void> {
  return insist(sim, async () => {
    const { lease } = await claimAt(sim, prefix)
    sim.removed.push({ lease })
    return sim.operator.core.lease.revoke({ ID: lease }, { timeoutMs: 1000 })
  })
}

/** An existing key keeps its lease. A key without one is sometimes deleted again. */
async function putMalformed(sim: Target, keys: () => readonly string[]): Promise<void> {
  const { operator, random, history } = sim
  let key = ''
  await insist(sim, async () => {
    key = await sim.pick(keys)
    await operator.etcd.put(key, random.pick(MALFORMED), { lease: history.get(key)?.lease })
  })
  await sim.sleep(random.below(1000))
  const stored = history.get(key)
  if (stored?.lease === 0n && random.chance(0.3)) await insist(sim, () => remove(sim, stored))
}

function remove(sim: Target, { key, created }: StoredKey): Promise<{ readonly succeeded: boolean }> {
  sim.removed.push({ key, created })
  return sim.operator.etcd.txn({ if: [{ key, created }], do: [{ delete: key }] })
}

/** Often the oldest key, which is that of a holder. */
function claimAt(sim: Target, prefix: string): Promise<StoredKey> {
  const candidates = sim.random.chance(0.6) ? 1 : Infinity
  return sim.pick(() =>
    sim.history
      .list(prefix)
      .filter(({ lease }) => lease !== 0n)
      .slice(0, candidates),
  )
}

/** Repeats an operator's request until it neither fails nor returns false. */
async function insist(sim: Target, request: () => Promise<unknown>): Promise<void> {
  while ((await request().catch(() => false)) === false) await sim.sleep(100)
}
