/**
 * Leases of whole clusters in one process, with simulated time, disks and network. They expire in time, and with all their
 * keys, whatever happens to the members. See `LeaseSimulation`.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { firstSeed, seeds, tier, trace, underSeed } from '@etcd-ts/testkit'
import { LeaseSimulation } from './lease-simulation-run.ts'
import type { Node } from './sim-node.ts'

const { MemberUpdate } = etcdserverpb.ClusterService

const tried = seeds({ ci: 1, local: 1, long: 2, lowMax: 4 })

void test(`leases of ${tried.length} clusters in trouble end in time, whole and alike, for each seed`, async (t) => {
  const total = { expired: 0, revoked: 0, calls: 0 }
  for (const seed of tried) {
    const simulation = new LeaseSimulation(seed, { trace })
    const { expired, revoked } = await underSeed(seed, () => simulation.survive())
    total.expired += expired
    total.revoked += revoked
    total.calls += simulation.calls.length
  }
  t.diagnostic(JSON.stringify(total))
})

void test(`under a stable leader, a lease expires within 600 ms after its TTL (seed ${firstSeed})`, async () => {
  const simulation = new LeaseSimulation(firstSeed, { time: {} })
  await simulation.start()
  // They expire at every phase of the leader's timer.
  for (let i = 0; i < 20; i++) {
    const leaseId = (await simulation.withLeader((node) => simulation.grant(node, 3))) ?? 0n
    await simulation.withLeader((node) => simulation.put(node, `key ${i}`, leaseId))
    await simulation.cluster.pass(37)
  }
  await simulation.untilNoneIsLeft(4)
  assert.equal((await simulation.check(600)).expired, 20)
})

// With checkpoints, the leader reports the remaining time of each lease to the others every five minutes. It depends on the
// feature gates whether that survives a new leader and a restart. These members have exact clocks, so that it can be measured.
const TTL_S = 1200
const CHECKPOINT_S = 300
/** The remaining time is this inexact after a change of the leader: by the age of the report, the election and the time that new leaders add. */
const CHANGE_S_MAX = 20
const slow = ['--heartbeat-interval=500', '--election-timeout=5000']

for (const { name, gates, afterLeaders, afterRestart } of [
  {
    name: 'goes on under the next leader and after a restart, with persistent checkpoints',
    gates: ['LeaseCheckpoint=true', 'LeaseCheckpointPersist=true'],
    afterLeaders: TTL_S - 2 * CHECKPOINT_S,
    afterRestart: TTL_S - 3 * CHECKPOINT_S,
  },
  {
    name: 'goes on under the next leader and begins anew after a restart, with checkpoints',
    gates: ['LeaseCheckpoint=true'],
    afterLeaders: TTL_S - 2 * CHECKPOINT_S,
    afterRestart: TTL_S,
  },
  {
    name: 'begins anew under the next leader, without checkpoints',
    gates: [],
    afterLeaders: TTL_S,
    afterRestart: TTL_S,
  },
]) {
  void test(
    `the time of a long lease ${name} (seed ${firstSeed})`,
    tier('long', gates.length === 1),
    async () => {
      const flags = [...slow, `--feature-gates=${gates.join()}`]
      const simulation = new LeaseSimulation(firstSeed, { time: {}, flags })
      const { cluster } = simulation
      await simulation.start()
      const leaseId = (await simulation.withLeader((node) => simulation.grant(node, TTL_S))) ?? 0n
      await simulation.withLeader((node) => simulation.put(node, 'key', leaseId))
      const left = async (): Promise<number> => {
        return (await simulation.withLeader((node) => simulation.timeToLive(node, leaseId))) ?? NaN
      }
      const isAbout = (seconds: number, expected: number, changes: number): void => {
        assert.ok(
          seconds <= expected + changes * CHANGE_S_MAX && seconds > expected - CHANGE_S_MAX,
          `${seconds} s are left`,
        )
      }

      for (let change = 0; change < 2; change++) {
        await simulation.passFast((CHECKPOINT_S + CHANGE_S_MAX / 2) * 1000)
        cluster.leader?.process?.die()
        await cluster.rejoin()
      }
      isAbout(await left(), afterLeaders, 2)
      await simulation.passFast((CHECKPOINT_S + CHANGE_S_MAX / 2) * 1000)
      // Once this write is stored, the log no longer repeats earlier checkpoints.
      await simulation.withLeader((node) => simulation.put(node, 'other', 0n))
      await simulation.passFast(1000)
      for (const { process } of cluster.nodes) process?.die()
      await cluster.rejoin()
      const seconds = await left()
      isAbout(seconds, afterRestart, 3)

      await simulation.passFast((seconds - 1) * 1000)
      isAbout(await left(), 0, 1)
      await simulation.untilNoneIsLeft(CHANGE_S_MAX)
      assert.equal((await simulation.check(TTL_S * 1000)).expired, 1)
    },
  )
}

void test(`a renewed lease has its whole time again, under the next leader too (seed ${firstSeed})`, async () => {
  const gates = '--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true'
  const simulation = new LeaseSimulation(firstSeed, { time: {}, flags: [...slow, gates] })
  const { cluster } = simulation
  await simulation.start()
  const leaseId = (await simulation.withLeader((node) => simulation.grant(node, TTL_S))) ?? 0n
  await simulation.passFast((CHECKPOINT_S + CHANGE_S_MAX / 2) * 1000)
  assert.equal(await simulation.withLeader((node) => simulation.renew(node, leaseId)), TTL_S)
  cluster.leader?.process?.die()
  await cluster.rejoin()
  const left = (await simulation.withLeader((node) => simulation.timeToLive(node, leaseId))) ?? NaN
  assert.ok(left > TTL_S - CHANGE_S_MAX, `${left} s are left`)
})

void test(`a renewal clears a checkpoint that the leader has lost in a restart, and the others still have (seed ${firstSeed})`, async () => {
  const flags = [...slow, '--feature-gates=LeaseCheckpoint=true']
  const simulation = new LeaseSimulation(firstSeed, { time: {}, flags })
  const { cluster } = simulation
  const moveLeader = (node: Node): Promise<void> => {
    cluster.leader!.loop.transferLeader(node.parts.memberId)
    return cluster.until('a new leader', () => cluster.leader === node && cluster.isOne())
  }
  await simulation.start()
  const first = cluster.leader!
  const restarted = cluster.nodes.find((node) => node !== first)!
  const leaseId = (await simulation.withLeader((node) => simulation.grant(node, TTL_S))) ?? 0n
  await simulation.passFast((CHECKPOINT_S + CHANGE_S_MAX / 2) * 1000)
  await simulation.withLeader((node) => simulation.put(node, 'key', leaseId))
  await simulation.passFast(1000)
  restarted.process!.die()
  await cluster.rejoin()
  await moveLeader(restarted)
  assert.equal(await simulation.withLeader((node) => simulation.renew(node, leaseId)), TTL_S)
  await moveLeader(first)
  const left = (await simulation.withLeader((node) => simulation.timeToLive(node, leaseId))) ?? NaN
  assert.ok(left > TTL_S - CHANGE_S_MAX, `${left} s are left`)
})

void test(`a membership change that Raft drops does not revive a lease that is being revoked (seed ${firstSeed})`, async () => {
  const simulation = new LeaseSimulation(firstSeed, { time: {}, flags: slow })
  const { cluster } = simulation
  await simulation.start()
  const leader = cluster.leader!
  const leaseId = (await simulation.withLeader((node) => simulation.grant(node, 10))) ?? 0n
  await simulation.withLeader((node) => simulation.put(node, 'key', leaseId))
  const { lessor } = leader.parts
  await cluster.until('the last seconds', () => lessor.remainingMs(lessor.find(leaseId)!) < 3000)
  for (const node of cluster.nodes)
    node.diskFault = ({ operation }) => (operation === 'datasync' ? { latencyMs: 2000 } : undefined)
  // Raft replaces all changes but the first with empty entries, like the one that starts a term.
  const update = MemberUpdate.request.encode({ ID: leader.parts.memberId, peerURLs: [leader.peerUrl] })
  for (const { running } of cluster.nodes) void running!.call(MemberUpdate.path, update)
  // Those are in the second sync, and the revocation is in the third.
  await cluster.pass(3800)
  assert.equal(await simulation.withLeader((node) => simulation.renew(node, leaseId)), 0)
})

void test(`a follower with a lease that the leader lacks reports that there is none (seed ${firstSeed})`, async () => {
  const simulation = new LeaseSimulation(firstSeed, {})
  const { cluster } = simulation
  await simulation.start()
  const follower = cluster.nodes.find((node) => node !== cluster.leader)!
  follower.parts.lessor.grant(5n, 100n)
  assert.equal(await cluster.settle('a response', simulation.timeToLive(follower, 5n)), -1)
})
