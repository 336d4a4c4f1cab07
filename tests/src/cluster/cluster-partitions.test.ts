// Changing network partitions among five members. Transactions stay strictly serializable, a minority serves no
// linearizable read, and the cluster recovers after each partition.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  type ClusterProcess,
  SeededRandom,
  Workload,
  checkCluster,
  count,
  firstSeed,
  listSteps,
} from '@etcd-ts/testkit'
import { SOON_MS, others, refusal, startCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'

const partitions = count({ ci: 3, local: 1, long: 6 })
const lastsMs = 1500

/** Cuts links. @returns the members that certainly lack a majority, and those that have one */
type Partition = (
  cluster: ClusterProcess,
  leader: ClusterMember,
  random: SeededRandom,
) => { minority: readonly ClusterMember[]; majority: readonly ClusterMember[] }

function shuffled<T>(random: SeededRandom, list: readonly T[]): T[] {
  return list
    .map((item) => ({ item, place: random.fraction() }))
    .toSorted((a, b) => a.place - b.place)
    .map(({ item }) => item)
}

const kinds: Record<string, Partition> = {
  'the leader and one more are cut off'(cluster, leader, random) {
    const minority = [leader, random.pick(others(cluster.members, leader))]
    cluster.partition([minority])
    return { minority, majority: others(cluster.members, ...minority) }
  },
  'everybody hears a majority, no two the same'(cluster, _, random) {
    const ring = shuffled(random, cluster.members)
    ring.forEach((from, i) => {
      for (const distance of [2, 3]) {
        const to = ring[(i + distance) % ring.length]
        if (to !== undefined) cluster.block(from, to)
      }
    })
    return { minority: [], majority: [] }
  },
  halves(cluster, _, random) {
    const minority = shuffled(random, cluster.members).slice(0, 2)
    cluster.partition([minority])
    return { minority, majority: others(cluster.members, ...minority) }
  },
  'one direction'(cluster, leader, random) {
    // Messages of one member, often the leader, to two others are lost.
    const from = random.chance(0.5) ? leader : random.pick(cluster.members)
    for (const to of shuffled(random, others(cluster.members, from)).slice(0, 2)) cluster.block(from, to)
    return { minority: [], majority: [] }
  },
  'a single one is cut off'(cluster, _, random) {
    const minority = [random.pick(cluster.members)]
    cluster.partition([minority])
    return { minority, majority: others(cluster.members, ...minority) }
  },
}

void test(`five members, ${partitions} partitions of the network (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t, { size: 5, links: true })
  const workload = Workload.start(t, {
    endpoints: () => cluster.endpoints,
    step: listSteps(),
    clients: 10,
    pinned: true,
    seed: firstSeed,
  })
  await workload.acknowledged(50, SOON_MS)
  let order: string[] = []
  for (let i = 0; i < partitions; i++) {
    if (order.length === 0) order = shuffled(random, Object.keys(kinds))
    const kind = order.pop() ?? ''
    const { minority, majority } = kinds[kind]!(cluster, await cluster.leader(), random)
    if (majority.length > 0) await cluster.leader({ among: majority })
    const refusals = await Promise.all(
      minority.map((member) =>
        refusal(
          member,
          etcdserverpb.KVService.Range,
          { key: Buffer.from('list') },
          { timeoutMs: Math.max(500, lastsMs) },
        ),
      ),
    )
    for (const { code, message } of refusals) assert.ok(code === 4 || code === 14, message)
    if (refusals.length === 0) await arbitraryMoment(lastsMs)
    cluster.heal()
    await workload.acknowledged(20, SOON_MS)
  }
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'lists' }))
})
