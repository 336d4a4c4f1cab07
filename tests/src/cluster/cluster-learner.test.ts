// @tier long
// A learner serves stale reads only, and becomes a voter when it has caught up with the leader.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type GrpcError, eventually, reservePort } from '@etcd-ts/testkit'
import { addUser, enableAuth, signIn, signInAtAll } from '../auth/users.ts'
import { CATCH_UP_MS, refusal, refusalOfLeader, startCluster } from '../common/cluster-faults.ts'

const { Put, Range } = etcdserverpb.KVService
const { MemberAdd, MemberPromote } = etcdserverpb.ClusterService
const { MoveLeader } = etcdserverpb.MaintenanceService

const FAILED_PRECONDITION = 9
const PERMISSION_DENIED = 7
const UNAVAILABLE = 14
const notReady = 'etcdserver: can only promote a learner member which is in sync with leader'

function assertRefusal({ code, text }: GrpcError, expectedCode: number, expectedText: string): void {
  assert.deepEqual([code, text], [expectedCode, expectedText])
}

void test('a learner from its addition to its promotion', async (t) => {
  const cluster = await startCluster(t)
  const put = async (writes: number): Promise<void> => {
    const puts = Array.from({ length: writes }, (_, i) =>
      cluster.call(Put, { key: Buffer.from(`key ${i}`), value: Buffer.from('x') }),
    )
    await Promise.all(puts)
  }
  await put(150)
  const learner = await cluster.announce({ learner: true })
  const spareUrl = `http://127.0.0.1:${await reservePort(t)}`
  const second = await refusalOfLeader(cluster, MemberAdd, { peerURLs: [spareUrl], isLearner: true })
  assertRefusal(second, FAILED_PRECONDITION, 'etcdserver: too many learner members in cluster')
  assertRefusal(
    await refusalOfLeader(cluster, MemberPromote, { ID: learner.id }),
    FAILED_PRECONDITION,
    notReady,
  )

  await learner.start()
  await eventually('the learner has caught up', CATCH_UP_MS, async () => {
    const { kvs } = await learner.grpc.call(Range, { key: Buffer.from('key 149'), serializable: true })
    return kvs.length > 0 ? true : undefined
  })
  assert.equal((await learner.status()).isLearner, true)
  const notSupported = 'etcdserver: rpc not supported for learner'
  assertRefusal(await refusal(learner, Range, { key: Buffer.from('key 1') }), UNAVAILABLE, notSupported)
  const write = { key: Buffer.from('key 1'), value: Buffer.from('x') }
  assertRefusal(await refusal(learner, Put, write), UNAVAILABLE, notSupported)
  const badTransferee = 'etcdserver: bad leader transferee'
  assertRefusal(
    await refusalOfLeader(cluster, MoveLeader, { targetID: learner.id }),
    FAILED_PRECONDITION,
    badTransferee,
  )

  learner.pause()
  await put(1500)
  assertRefusal(
    await refusalOfLeader(cluster, MemberPromote, { ID: learner.id }),
    FAILED_PRECONDITION,
    notReady,
  )
  learner.resume()

  // A follower forwards the request to the leader, without the user's identity.
  const voters = cluster.members.filter((member) => member !== learner)
  await addUser(voters[0]!.grpc, 'plain')
  await enableAuth(voters[0]!.grpc)
  await signInAtAll(voters)
  const leader = await cluster.leader()
  const follower = voters.find((member) => member !== leader)!
  const plain = { metadata: { token: await signIn(follower.grpc, 'plain') } }
  assertRefusal(
    await refusal(follower, MemberPromote, { ID: learner.id }, plain),
    PERMISSION_DENIED,
    'etcdserver: permission denied',
  )
  await eventually('the learner is promoted', CATCH_UP_MS, async () => {
    const refused = await refusal(follower, MemberPromote, { ID: learner.id }).catch(() => undefined)
    if (refused === undefined) return true
    assertRefusal(refused, FAILED_PRECONDITION, notReady)
    return undefined
  })
  learner.isVoter = true
  // It rejects the request until it has applied its own promotion.
  learner.grpc.token = await eventually('a token', CATCH_UP_MS, () => signIn(learner.grpc, 'root'))
  for (const member of cluster.members) {
    await eventually(`${member.name} knows the new voter`, CATCH_UP_MS, async () => {
      const { members } = await member.grpc.call(etcdserverpb.ClusterService.MemberList, {})
      return members.length === 4 && members.every(({ isLearner }) => !isLearner) ? true : undefined
    })
  }
  await learner.grpc.call(Put, write)
  await cluster.assertEqualHashes()
})
