// Leaders are removed from the cluster, down to the last member. The history is linearizable.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Workload, checkCluster, count, firstSeed, registerSteps } from '@etcd-ts/testkit'
import { SOON_MS, refusalOfLeader, startCluster } from '../common/cluster-faults.ts'

const removals = count({ ci: 1, local: 1 })
const { MemberRemove } = etcdserverpb.ClusterService

// The removed leader hands over and exits, and the others continue under a new one.
void test(`the leader is removed ${removals} times under writes (seed ${firstSeed})`, async (t) => {
  const cluster = await startCluster(t)
  const workload = Workload.start(t, {
    endpoints: () => cluster.endpoints,
    step: registerSteps(),
    seed: firstSeed,
  })
  for (let i = 0; i < removals; i++) {
    await workload.acknowledged(50, SOON_MS)
    const leader = await cluster.leader()
    // Waits for the end of its process, too.
    await cluster.remove(leader)
    await cluster.leader({ timeoutMs: SOON_MS })
    await workload.acknowledged(50, SOON_MS)
    await cluster.join()
  }
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
})

// The last member continues alone. Its removal is rejected although the strict check is off.
void test(`all members but one are removed (seed ${firstSeed})`, async (t) => {
  const cluster = await startCluster(t, { size: 2 })
  const workload = Workload.start(t, {
    endpoints: () => cluster.endpoints,
    step: registerSteps(),
    seed: firstSeed,
  })
  await workload.acknowledged(20, SOON_MS)
  await cluster.remove(await cluster.leader())
  await workload.acknowledged(50, SOON_MS)
  const [last] = cluster.members
  assert.ok(last !== undefined)
  const { text } = await refusalOfLeader(cluster, MemberRemove, { ID: last.id })
  assert.equal(text, 'etcdserver: re-configuration failed due to not enough started members')
  await workload.acknowledged(50, SOON_MS)
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
})
