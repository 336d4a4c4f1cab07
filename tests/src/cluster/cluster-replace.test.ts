// Under write load, members are replaced by new ones with the same name and URLs and an empty disk. Each gets a new
// id and catches up, the old id never returns, and the history is linearizable.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  SeededRandom,
  Workload,
  checkCluster,
  count,
  eventually,
  firstSeed,
  registerSteps,
} from '@etcd-ts/testkit'
import { CATCH_UP_MS, SOON_MS, memberListOf, startCluster } from '../common/cluster-faults.ts'

const replacements = count({ ci: 1, local: 1 })

void test(`${replacements} members are replaced, one after the other, under writes (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t)
  const workload = Workload.start(t, {
    endpoints: () => cluster.endpoints,
    step: registerSteps(),
    seed: firstSeed,
  })
  await workload.acknowledged(200, SOON_MS)
  const gone = new Set<bigint>()
  for (let i = 0; i < replacements; i++) {
    const old = random.pick(cluster.members)
    await cluster.remove(old)
    gone.add(old.id)
    // By now the log has been cut, so the new member needs a snapshot.
    await workload.acknowledged(150, CATCH_UP_MS)
    const member = await cluster.join({ replaces: old })
    await member.receivedSnapshot()
    assert.equal(member.name, old.name)
    assert.equal(member.peerUrl, old.peerUrl)
    assert.ok(!gone.has(member.id), 'the id is a new one')
    const { raftAppliedIndex: goal } = await (await cluster.leader()).status()
    await eventually('the new member has caught up', CATCH_UP_MS, async () => {
      const { raftAppliedIndex } = await member.status()
      return raftAppliedIndex >= goal ? true : undefined
    })
  }
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
  const ids = new Set(cluster.members.map(({ id }) => id))
  for (const member of cluster.members) {
    const list = await memberListOf(member)
    assert.deepEqual(new Set(list.map(({ ID }) => ID)), ids, `as ${member.name} knows it`)
  }
})
