/** The order of a member's writes and syncs around snapshots and membership changes. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { dataPaths, readLog } from '@etcd-ts/data-dir'
import { toBytes } from '@etcd-ts/testkit'
import { OperatedCluster } from './operated-cluster.ts'
import { DATA_DIR } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const { Put } = etcdserverpb.KVService
const { MemberUpdate } = etcdserverpb.ClusterService

function durableLogOf({ process }: Node): ReturnType<typeof readLog> {
  return readLog(
    process!.look((disk) => disk.durableCopy()),
    dataPaths(DATA_DIR, ''),
  )
}

void test('the commit index of a membership change becomes durable without a further write', async () => {
  const cluster = await OperatedCluster.start()
  const { parts, peerUrl } = cluster.follower
  assert.equal(await cluster.ask(MemberUpdate, { ID: parts.memberId, peerURLs: [peerUrl] }), '')
  const { lastIndex } = cluster.leader!.loop
  await cluster.pass(500)
  for (const node of cluster.nodes) assert.equal(durableLogOf(node).hardState?.commit, lastIndex)
})

for (const slowDirectory of ['snap', 'wal']) {
  void test(`with slow syncs in ${slowDirectory}/, a snapshot is durable before its database is used or a later term is written`, async () => {
    const cluster = await OperatedCluster.start({
      flags: ['--snapshot-count=10', '--snapshot-catchup-entries=1'],
    })
    const [leader, receiver] = [cluster.leader!, cluster.follower]
    const successor = cluster.nodes.find((node) => node !== leader && node !== receiver)!
    cluster.network.disconnect(receiver)
    // Until a quorum check has missed the follower, the leader would begin to send it an earlier snapshot.
    await cluster.pass(3 * receiver.parts.electionTimeoutMs)
    for (let i = 0; i < 30; i++) assert.equal(await cluster.ask(Put, { key: toBytes('key') }), '')
    await cluster.pass(500)
    const { lastIndex, term } = leader.loop
    const isReceived = (): boolean => receiver.loop.committedIndex >= lastIndex
    receiver.diskFault = ({ operation, path }) =>
      isReceived() && operation === 'datasync' && path.includes(`/${slowDirectory}/`)
        ? { latencyMs: 500 }
        : undefined
    cluster.network.heal()
    await cluster.until('a received snapshot', isReceived)

    leader.loop.transferLeader(successor.parts.memberId)
    await cluster.until('a later term', () => receiver.loop.term > term)
    assert.ok(receiver.appliedIndex < lastIndex)
    await cluster.until('a durable snapshot', () => {
      const { snapshot, hardState } = durableLogOf(receiver)
      if (snapshot?.metadata.index === lastIndex) return true
      assert.equal(hardState?.term, term)
      assert.ok(receiver.storedIndex < lastIndex)
      return false
    })
    await cluster.until('one state', () => cluster.isOne())
    await cluster.until(
      'a durable term',
      () => durableLogOf(receiver).hardState?.term === successor.loop.term,
    )
  })
}
