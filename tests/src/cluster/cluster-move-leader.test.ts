// Leadership transfers under write load. No acknowledged write is lost, and the history is linearizable. A transfer
// to a member that cannot lead is rejected or aborted, and the old leader resumes.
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
  eventually,
  firstSeed,
  registerSteps,
} from '@etcd-ts/testkit'
import { SOON_MS, others, refusal, refusalOfLeader, startCluster } from '../common/cluster-faults.ts'

const moves = count({ ci: 5, local: 4 })
const stoppedMoves = count({ ci: 1, local: 1 })
const impossibleMoves = 5
const GIVES_UP_MS = 5000
const { MoveLeader } = etcdserverpb.MaintenanceService

/** Sends MoveLeader to the current leader until the transfer has happened. */
async function move(cluster: ClusterProcess, target: ClusterMember): Promise<void> {
  await eventually(`${target.name} leads`, SOON_MS, async () => {
    const leader = await cluster.leader()
    if (leader === target) return true
    await leader.grpc.call(MoveLeader, { targetID: target.id }, { timeoutMs: SOON_MS })
    return undefined
  })
}

void test(`leadership moves ${moves} times under writes (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t)
  const voters = [...cluster.members]
  const learner = await cluster.join({ learner: true })
  const workload = Workload.start(t, {
    endpoints: () => voters.map(({ endpoint }) => endpoint),
    step: registerSteps(),
    seed: firstSeed,
  })
  await workload.acknowledged(50, SOON_MS)
  for (let i = 0; i < moves; i++) {
    await move(cluster, random.pick(others(voters, await cluster.leader())))
    await workload.acknowledged(1, SOON_MS)
  }
  for (let i = 0; i < impossibleMoves; i++) {
    for (const targetID of [learner.id, 4711n]) {
      const { code, text } = await refusalOfLeader(cluster, MoveLeader, { targetID })
      assert.deepEqual([code, text], [9, 'etcdserver: bad leader transferee'])
    }
    const leader = await cluster.leader()
    const [follower] = others(voters, leader)
    assert.ok(follower !== undefined)
    const { code, text } = await refusal(follower, MoveLeader, { targetID: leader.id })
    assert.deepEqual([code, text], [9, 'etcdserver: not leader'])
  }
  for (let i = 0; i < stoppedMoves; i++) {
    const leader = await cluster.leader()
    const stopped = random.pick(others(voters, leader))
    stopped.pause()
    const moving = refusal(leader, MoveLeader, { targetID: stopped.id }, { timeoutMs: GIVES_UP_MS })
    // Writes block until Raft aborts the transfer after an election timeout. The MoveLeader request keeps waiting.
    await workload.acknowledged(20, SOON_MS)
    const { code, message } = await moving
    assert.ok(code === 4 || code === 2, message)
    stopped.resume()
    await workload.acknowledged(20, SOON_MS)
  }
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
})
