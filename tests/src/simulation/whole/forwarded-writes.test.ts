// A follower accepts more pending writes than the queue of its stream to the leader holds.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { toBytes } from '@etcd-ts/testkit'
import { OperatedCluster } from '../operated-cluster.ts'

const { Put } = etcdserverpb.KVService
const PUTS = 40

void test('a burst of large writes waits for a link to the leader that is briefly down', async (t) => {
  const cluster = await OperatedCluster.start({
    hasWireClients: true,
    flags: ['--election-timeout=3000', '--snapshot-catchup-entries=5000'],
    ports: () => ({ walSegmentBytes: 64_000_000 }),
  })
  t.after(() => cluster.close())
  const { network, follower } = cluster
  network.cut(follower.address, cluster.leader!.address)
  const request = Put.request.encode({ key: toBytes('key'), value: new Uint8Array(1024 * 1024) })
  const calls = Array.from({ length: PUTS }, () => follower.running!.call(Put.path, request))
  await cluster.until('all writes', () => follower.parts.proposals.size === PUTS)
  network.heal()
  const replies = await cluster.settle('the responses', Promise.all(calls))
  assert.deepEqual(new Set(replies.map((reply) => reply!.status.message)), new Set(['']))
})
