// New peer URLs change nothing else. A learner stays a learner in the view of every member, before and after
// all have been restarted.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { eventually } from '@etcd-ts/testkit'
import { CATCH_UP_MS, isOurs, memberListOf, refusal, startCluster } from '../common/cluster-faults.ts'

const { MemberPromote, MemberUpdate } = etcdserverpb.ClusterService
const { Put } = etcdserverpb.KVService

/** Real etcd 3.4 turns a learner into a voter when its URLs change (etcd issue 21694). */
const skip = isOurs ? false : 'real etcd does not'

void test('the peer URLs of a voter and of a learner change', { skip }, async (t) => {
  const cluster = await startCluster(t)
  const learner = await cluster.join({ learner: true })
  const leader = await cluster.leader()
  const voter = cluster.members.find((member) => member !== leader && member !== learner)
  assert.ok(voter !== undefined)
  // The same listeners by another name.
  const urls = new Map(cluster.members.map((member) => [member.id, member.peerUrl]))
  for (const member of [voter, learner]) {
    const url = member.peerUrl.replace('127.0.0.1', 'localhost')
    urls.set(member.id, url)
    await leader.grpc.call(MemberUpdate, { ID: member.id, peerURLs: [url] })
  }
  const check = async (): Promise<void> => {
    for (const member of cluster.members) {
      assert.equal((await member.status()).isLearner, member === learner)
      // Learners do not serve the list of members.
      if (member === learner) continue
      await eventually(`${member.name} knows the new URLs`, CATCH_UP_MS, async () => {
        const list = await memberListOf(member)
        assert.equal(list.length, 4)
        return list.every(({ ID, peerURLs }) => peerURLs.join(',') === urls.get(ID)) ? true : undefined
      })
      for (const { ID, isLearner } of await memberListOf(member)) assert.equal(isLearner, ID === learner.id)
    }
    // Raft does not count the learner: two of three voters are a majority without it.
    await leader.grpc.call(Put, { key: Buffer.from('a'), value: Buffer.from('x') })
  }
  await check()
  await Promise.all(cluster.members.map((member) => member.stop()))
  await cluster.start()
  await check()
  // The learner can still be promoted, once.
  await cluster.promote(learner)
  const error = await refusal(await cluster.leader(), MemberPromote, { ID: learner.id })
  assert.equal(error.text, 'etcdserver: can only promote a learner member')
  await cluster.assertEqualHashes()
})
