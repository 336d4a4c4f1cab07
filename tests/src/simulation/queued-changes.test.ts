// Membership changes that wait for an earlier one on the same member.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { toBytes } from '@etcd-ts/testkit'
import { OperatedCluster } from './operated-cluster.ts'

const { Put } = etcdserverpb.KVService
const { MemberAdd, MemberRemove } = etcdserverpb.ClusterService

/** Starts a cluster whose members have been connected for long enough to count as healthy. */
async function startStrict(members: number): Promise<OperatedCluster> {
  const cluster = await OperatedCluster.start({ members, flags: ['--strict-reconfig-check=true'] })
  await cluster.pass(6000)
  return cluster
}

/** Sends the requests to the leader concurrently. @returns how many have succeeded */
async function countAccepted(
  cluster: OperatedCluster,
  path: string,
  requests: Uint8Array[],
): Promise<number> {
  const calls = requests.map((request) => cluster.leader!.running!.call(path, request))
  const replies = await cluster.settle('all changes', Promise.all(calls))
  return replies.filter((reply) => reply!.status.message === '').length
}

void test('concurrent additions do not cost the quorum', async () => {
  const cluster = await startStrict(3)
  const requests = [1, 2, 3].map((port) => MemberAdd.request.encode({ peerURLs: [`http://x:${port}`] }))
  assert.equal(await countAccepted(cluster, MemberAdd.path, requests), 2)
  assert.equal(await cluster.ask(Put, { key: toBytes('key') }), '')
})

void test('concurrent removals do not cost the quorum', async () => {
  const cluster = await startStrict(5)
  const [dead, ...healthy] = cluster.nodes.filter((node) => node !== cluster.leader)
  cluster.end(dead!, 'kill')
  await cluster.pass(1000)
  const requests = healthy.map(({ parts }) => MemberRemove.request.encode({ ID: parts.memberId }))
  assert.equal(await countAccepted(cluster, MemberRemove.path, requests), 2)
  assert.equal(await cluster.ask(Put, { key: toBytes('key') }), '')
})
