// Members detect immediately that a peer's process has exited. The election timeout is 50 s, which proves that
// failover does not wait for it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterMember, GrpcError, findEtcd, inCi, skipWithout, tier } from '@etcd-ts/testkit'
import { isOurs, others, startPatientCluster } from '../common/cluster-faults.ts'

const { Put } = etcdserverpb.KVService
const skip = isOurs ? false : 'other programs wait'
const ELECTION_MS = 50_000
/** Too soon for an election timeout. */
const AT_ONCE_MS = 30_000
const kills = inCi ? 3 : 1
const WRITERS = 5

async function put(member: ClusterMember): Promise<'written' | 'lost'> {
  try {
    await member.grpc.call(Put, { key: Buffer.from('a') }, { timeoutMs: AT_ONCE_MS })
    return 'written'
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error
    assert.equal(error.text, 'etcdserver: request timed out, possibly due to previous leader failure')
    return 'lost'
  }
}

void test(
  'writes go on when the leader is killed, and those that it took along fail',
  { skip },
  async (t) => {
    const cluster = await startPatientCluster(t, ELECTION_MS)
    for (let kill = 0; kill < kills; kill++) {
      const leader = await cluster.leader()
      const survivors = others(cluster.members, leader)
      let isOver = false
      const write = async (member: ClusterMember): Promise<void> => {
        while (!isOver) await put(member)
      }
      const writing = survivors.flatMap((member) => Array.from({ length: WRITERS }, () => write(member)))
      await leader.kill()
      await cluster.leader({ among: survivors, timeoutMs: AT_ONCE_MS })
      isOver = true
      await Promise.all(writing)
      for (const member of survivors) assert.equal(await put(member), 'written')
      await leader.start()
    }
  },
)

const etcd = findEtcd('3.5')?.server
const withEtcd = { skip: skip || skipWithout(etcd, 'etcd 3.5') }

void test(
  'a majority of etcd-ts takes over at once from a leader that runs etcd',
  { ...withEtcd, ...tier('long') },
  async (t) => {
    const cluster = await startPatientCluster(t, ELECTION_MS)
    const survivors = [...cluster.members]
    const leader = await cluster.join({ program: etcd! })
    await cluster.moveLeader(leader)
    for (const member of survivors) assert.equal(await put(member), 'written')
    await leader.kill()
    assert.equal(await put(await cluster.leader({ among: survivors, timeoutMs: AT_ONCE_MS })), 'written')
  },
)

void test('a leader does not flood the members that join with heartbeats', { skip }, async (t) => {
  const { members } = await startPatientCluster(t, ELECTION_MS, { env: { ETCD_LOG_LEVEL: 'debug' } })
  for (const { server } of members) assert.equal(server.log.find(/dropped internal Raft message/), undefined)
})

void test('all members stop at once, although the last leader finds no other', { skip }, async (t) => {
  const cluster = await startPatientCluster(t, ELECTION_MS)
  await Promise.all(cluster.members.map((member) => member.stop()))
  await cluster.kill()
})

void test('a member that stops without a quorum says so to those who wait for one', { skip }, async (t) => {
  const cluster = await startPatientCluster(t, ELECTION_MS)
  const leader = await cluster.leader()
  await Promise.all(others(cluster.members, leader).map((member) => member.kill()))
  const waiting = Array.from({ length: WRITERS }, () => leader.grpc.call(Put, { key: Buffer.from('a') }))
  const ended = Promise.allSettled(waiting)
  await leader.status() // It is answered after the writes have arrived on the same connection.
  await leader.stop()
  for (const outcome of await ended) {
    assert.ok(outcome.status === 'rejected' && outcome.reason instanceof GrpcError)
    assert.equal(outcome.reason.text, 'etcdserver: server stopped')
  }
  await cluster.kill()
})

void test('a leader does not flood a busy follower with appends', { skip, ...tier('long') }, async (t) => {
  const cluster = await startPatientCluster(t, ELECTION_MS)
  const leader = await cluster.leader()
  const busy = others(cluster.members, leader)[0]!
  assert.equal(await put(busy), 'written')
  busy.server.signal('SIGSTOP')
  const large = { key: Buffer.from('a'), value: Buffer.alloc(1_000_000) }
  for (let i = 0; i < 60; i++) await leader.grpc.call(Put, large)
  busy.server.signal('SIGCONT')
  // If that took more than 5 s, its streams have timed out, and a write that it forwards at once is lost.
  await cluster.settled()
  assert.equal(await put(busy), 'written')
  assert.equal(leader.server.log.find(/overloaded network/), undefined)
})
