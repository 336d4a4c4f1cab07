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

void test('removals that time out without a quorum are not applied when it returns', async () => {
  const cluster = await startStrict(3)
  const survivor = cluster.follower
  const others = cluster.nodes.filter((node) => node !== survivor)
  const requests = others.map(({ parts }) => MemberRemove.request.encode({ ID: parts.memberId }))
  for (const node of others) cluster.end(node, 'kill')
  await cluster.until('the loss of the leader', () => survivor.loop.leader === 0n)
  const messages: string[] = []
  for (const request of [...requests, ...requests])
    void survivor
      .running!.call(MemberRemove.path, request)
      .then((reply) => messages.push(reply!.status.message))
  await cluster.pass(survivor.parts.requestTimeoutMs + 500)
  assert.deepEqual(messages, Array(4).fill('etcdserver: request timed out'))
  for (const node of others) cluster.start(node)
  await cluster.rejoin()
  assert.equal(cluster.members().length, 3)
})
