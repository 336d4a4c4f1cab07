// `--max-learners` decides what a member proposes, and never how it replays its log.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { ConfChangeType } from '@etcd-ts/raft'
import { OperatedCluster } from './operated-cluster.ts'

const { MemberAdd, MemberPromote } = etcdserverpb.ClusterService
const TOO_MANY = 'etcdserver: too many learner members in cluster'

async function restartAll(cluster: OperatedCluster): Promise<void> {
  await cluster.settle('the commits', Promise.all(cluster.serving.map(({ parts }) => parts.backend.commit())))
  for (const node of cluster.up) cluster.end(node, 'kill')
  for (const node of cluster.founders) cluster.start(node)
  await cluster.until('a restart', () => cluster.founders.every(({ isReady }) => isReady))
}

function learnerCounts(cluster: OperatedCluster): number[] {
  return cluster.founders.map(({ parts }) => parts.cluster.learnerCount())
}

void test('learners that one member admits exist on all, also after a restart without the flag', async () => {
  const cluster = await OperatedCluster.start({
    flagsAtStart: ({ name, starts }) => (name === 'm1' && starts === 1 ? ['--max-learners=2'] : []),
  })
  const [generous, strict] = cluster.founders
  const learners = [cluster.addNode(), cluster.addNode()]
  for (const { peerUrl } of learners)
    assert.equal(await cluster.ask(MemberAdd, { peerURLs: [peerUrl], isLearner: true }, generous), '')
  for (const node of [generous, strict])
    assert.equal(await cluster.ask(MemberAdd, { peerURLs: ['http://x:1'], isLearner: true }, node), TOO_MANY)
  await cluster.rejoin()
  assert.deepEqual(learnerCounts(cluster), [2, 2, 2])
  for (const { parts } of learners) assert.equal(await cluster.ask(MemberPromote, { ID: parts.memberId }), '')
  await restartAll(cluster)
  await cluster.rejoin()
  for (const { parts } of cluster.nodes) assert.equal(parts.cluster.voters().length, 5)
})

void test('concurrent additions through one member share its limit', async () => {
  const cluster = await OperatedCluster.start()
  const replies = ['http://x:1', 'http://y:1'].map((url) =>
    cluster.leader!.running!.call(
      MemberAdd.path,
      MemberAdd.request.encode({ peerURLs: [url], isLearner: true }),
    ),
  )
  const messages = (await cluster.settle('both', Promise.all(replies))).map((reply) => reply!.status.message)
  assert.deepEqual(messages, ['', TOO_MANY])
})

for (const [before, after] of [
  [2, 1],
  [1, 2],
] as const) {
  void test(`additions as etcd writes them keep their outcome when the limit changes from ${before} to ${after}`, async () => {
    const cluster = await OperatedCluster.start({
      flagsAtStart: ({ starts }) => [`--max-learners=${starts === 1 ? before : after}`],
    })
    for (const nodeId of [1n, 2n]) await commitAddition(cluster, nodeId, ',"isLearner":true')
    await restartAll(cluster)
    assert.deepEqual(learnerCounts(cluster), [before, before, before])
  })
}

/** Commits an addition through the leader, without the checks that precede a proposal. */
async function commitAddition(cluster: OperatedCluster, nodeId: bigint, fields: string): Promise<void> {
  const { ConfChangeAddLearnerNode, ConfChangeAddNode } = ConfChangeType
  const context = Buffer.from(`{"id":${nodeId},"peerURLs":["http://x:${nodeId}"]${fields}}`)
  const type = fields.includes('isLearner') ? ConfChangeAddLearnerNode : ConfChangeAddNode
  const added = cluster.leader!.parts.proposer.confChange({ type, nodeId, context })
  await cluster.settle('an addition', Promise.allSettled([added]))
  const { committedIndex } = cluster.leader!.loop
  await cluster.until('all members', () =>
    cluster.founders.every((node) => node.appliedIndex >= committedIndex),
  )
}

void test('an addition that another has overtaken is rejected by the limit of its proposer', async () => {
  const cluster = await OperatedCluster.start({ flagsAtStart: () => ['--max-learners=2'] })
  const { proposer } = cluster.leader!.parts
  const propose = proposer.confChange.bind(proposer)
  const other = (nodeId: bigint): Promise<unknown> => {
    const context = Buffer.from(`{"id":${nodeId},"peerURLs":["http://x:${nodeId}"],"isLearner":true}`)
    return propose({ type: ConfChangeType.ConfChangeAddLearnerNode, nodeId, context })
  }
  proposer.confChange = async (change) => {
    await other(1n)
    await other(2n)
    return propose(change)
  }
  const late = { peerURLs: ['http://y:1'], isLearner: true }
  assert.equal(await cluster.ask(MemberAdd, late, cluster.leader), TOO_MANY)
  await restartAll(cluster)
  assert.deepEqual(learnerCounts(cluster), [2, 2, 2])
})

for (const { name, learners, isLearner } of [
  { name: 'a rejected learner that is then added as a voter', learners: [1n, 2n], isLearner: false },
  { name: 'a learner that is then rejected as a voter', learners: [2n], isLearner: true },
]) {
  void test(`${name} keeps its role after a restart`, async () => {
    const cluster = await OperatedCluster.start()
    for (const nodeId of learners) await commitAddition(cluster, nodeId, ',"isLearner":true')
    await commitAddition(cluster, 2n, '')
    await restartAll(cluster)
    for (const { parts } of cluster.founders) assert.equal(parts.cluster.member(2n)?.isLearner, isLearner)
  })
}
