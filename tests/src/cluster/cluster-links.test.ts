// Links between members that carry messages in one direction only.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Workload, checkCluster, count, eventually, registerSteps } from '@etcd-ts/testkit'
import { CATCH_UP_MS, SOON_MS, others, startCluster, startPatientCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'

/** At least: until the follower has missed the leader. */
const cutMs = count({ ci: 1000, local: 1000 })
/** A busy machine may hold up a leader for a second. */
const ELECTION_MS = 4000

// The follower must not disturb the others: leader and term stay, and it catches up once it hears the leader again.
void test('one follower does not hear the leader', async (t) => {
  const cluster = await startPatientCluster(t, ELECTION_MS, { links: true })
  const leader = await cluster.leader()
  const [deaf, healthy] = others(cluster.members, leader)
  assert.ok(deaf !== undefined && healthy !== undefined)
  const workload = Workload.start(t, {
    endpoints: () => [leader.endpoint, healthy.endpoint],
    step: registerSteps(),
  })
  await workload.acknowledged(50, SOON_MS)
  const { raftTerm } = await leader.status()
  cluster.block(leader, deaf)
  await arbitraryMoment(cutMs)
  await eventually('the follower asks for votes', SOON_MS, async () => {
    const status = await deaf.status()
    return status.leader === 0n ? true : undefined
  })
  await workload.acknowledged(50, SOON_MS)
  const after = await leader.status()
  assert.equal(after.leader, leader.id, 'the leader has not changed')
  assert.equal(after.raftTerm, raftTerm, 'the term has not changed')
  cluster.heal()
  await eventually('the follower has caught up', CATCH_UP_MS, async () => {
    const { raftAppliedIndex } = await deaf.status()
    return raftAppliedIndex >= after.raftAppliedIndex ? true : undefined
  })
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
})

// The leader steps down although the others still hear it; they elect a new one.
void test('the leader hears nobody', async (t) => {
  const cluster = await startCluster(t, { links: true })
  const workload = Workload.start(t, { endpoints: () => cluster.endpoints, step: registerSteps() })
  await workload.acknowledged(50, SOON_MS)
  const leader = await cluster.leader()
  const rest = others(cluster.members, leader)
  for (const other of rest) cluster.block(other, leader)
  await eventually('the leader steps down', SOON_MS, async () => {
    const status = await leader.status()
    return status.leader === leader.id ? undefined : true
  })
  await cluster.leader({ among: rest, timeoutMs: SOON_MS })
  await workload.acknowledged(50, SOON_MS)
  cluster.heal()
  await workload.acknowledged(50, SOON_MS)
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
})
