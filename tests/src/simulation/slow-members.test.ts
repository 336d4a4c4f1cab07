// Members whose backend or WAL cannot keep up with the cluster.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { toBytes } from '@etcd-ts/testkit'
import { OperatedCluster } from './operated-cluster.ts'
import type { Node } from './sim-node.ts'

const { Put } = etcdserverpb.KVService
const { LeaseGrant } = etcdserverpb.LeaseService
const { MemberUpdate } = etcdserverpb.ClusterService

const MIB = 1024 * 1024
const PENDING_BYTES_MAX = 100_000
const VALUE_BYTES = 30_000
/** The limit, and the entry that crosses it. */
const PENDING_BYTES_BOUND = PENDING_BYTES_MAX + VALUE_BYTES + 1000
const key = toBytes('key')

/** Restarts a follower, whose calls of `operation` take `latencyMs` from then on. */
async function slowDown(
  cluster: OperatedCluster,
  node: Node,
  operation: string,
  latencyMs: number,
): Promise<void> {
  cluster.end(node, 'kill')
  let isSlow = false
  cluster.start(node, (call) => (isSlow && call.operation === operation ? { latencyMs } : undefined))
  await cluster.rejoin()
  isSlow = true
}

/** Each entry takes a few bytes, and writes the whole value again. */
async function rewriteValue(cluster: OperatedCluster, through: Node, times: number): Promise<void> {
  assert.equal(await cluster.ask(Put, { key, value: new Uint8Array(VALUE_BYTES) }, through), '')
  for (let i = 0; i < times; i++) {
    assert.equal(await cluster.ask(Put, { key, ignoreValue: true }, through), '')
    await cluster.settle('a commit', through.parts.backend.commit())
  }
}

/** Starts a cluster that fails if a backend buffers more than the bound. */
async function startBounded(): Promise<OperatedCluster> {
  let cluster: OperatedCluster | undefined
  const check = (): void => {
    for (const { name, parts } of cluster?.serving ?? [])
      assert.ok(parts.backend.pendingBytes() <= PENDING_BYTES_BOUND, `${name} buffers too much`)
  }
  return (cluster = await OperatedCluster.start({ pendingBytesMax: PENDING_BYTES_MAX, check }))
}

void test('a defragmenting leader stops applying, but keeps its term and renews leases', async () => {
  const cluster = await startBounded()
  const slow = cluster.follower
  await slowDown(cluster, slow, 'defragment', 4000)
  cluster.leader!.loop.transferLeader(slow.parts.memberId)
  await cluster.until('the transfer', () => cluster.leader === slow && cluster.isOne())
  const { loop, backend, leaderLeases } = slow.parts
  const { term } = loop
  assert.equal(await cluster.ask(LeaseGrant, { ID: 7n, TTL: 3n }), '')
  await cluster.settle('a commit', backend.commit())
  const defragmented = slow.parts.defragmenter.defragment()
  await rewriteValue(cluster, cluster.follower, 12)
  for (let i = 0; i < 6; i++) {
    assert.ok(loop.appliedIndex < loop.committedIndex)
    assert.deepEqual(await cluster.settle('a renewal', leaderLeases.renewMany([7n], loop.deadlineMs())), [3])
    await cluster.pass(1000)
  }
  assert.equal(loop.term, term)
  await cluster.settle('the defragmentation', defragmented)
  await cluster.rejoin()
})

void test('writes wait for a slow backend, and are rejected only when too many do', async () => {
  const cluster = await OperatedCluster.start({ members: 1, pendingBytesMax: PENDING_BYTES_MAX })
  const node = cluster.leader!
  await slowDown(cluster, node, 'commit', 2000)
  const value = new Uint8Array(MIB)
  for (let i = 0; i < 3; i++) assert.equal(await cluster.ask(Put, { key, value }), '')
  assert.ok(node.parts.backend.isBacklogged())
  // These fail in apply, so that the simulated backend stays small.
  const request = Put.request.encode({ key, value, lease: 1n })
  const calls = Array.from({ length: 33 }, () => node.running!.call(Put.path, request))
  await cluster.until('a full backlog', () => node.loop.isStalled)
  assert.match(await cluster.ask(Put, { key }), /too many requests/)
  for (const reply of await cluster.settle('the waiting writes', Promise.all(calls)))
    assert.match(reply!.status.message, /lease not found/)
  assert.equal(await cluster.ask(Put, { key }), '')
})

void test('replay waits for the backend, and so can a member that is being stopped', async () => {
  const cluster = await startBounded()
  const slow = cluster.follower
  await slowDown(cluster, slow, 'commit', 5000)
  await rewriteValue(cluster, cluster.leader!, 30)
  await cluster.pass(500)
  assert.ok(slow.storedIndex < slow.loop.committedIndex - 20)
  cluster.end(slow, 'kill')
  cluster.start(slow, ({ operation }) => (operation === 'commit' ? { latencyMs: 500 } : undefined))
  await cluster.until('a wait', () => slow.running !== undefined && slow.parts.backend.isBacklogged())
  await cluster.settle('the stop', slow.running!.stop())
  cluster.end(slow, 'kill')
  await cluster.rejoin()
})

void test('a defragmenting follower takes only a bounded number of entries that it cannot apply', async () => {
  const cluster = await OperatedCluster.start({ pendingBytesMax: PENDING_BYTES_MAX })
  const slow = cluster.follower
  await slowDown(cluster, slow, 'defragment', 4000)
  const { term } = slow.loop
  const defragmented = slow.parts.defragmenter.defragment()
  const value = new Uint8Array(MIB)
  await rewriteValue(cluster, cluster.leader!, 5)
  // These fail in apply, so that the simulated backends stay small.
  for (let i = 0; i < 40; i++)
    assert.match(await cluster.ask(Put, { key, value, lease: 1n }), /lease not found/)
  await cluster.pass(500)
  assert.ok(cluster.leader!.loop.lastIndex - slow.loop.lastIndex >= 5)
  await cluster.settle('the defragmentation', defragmented)
  await cluster.rejoin()
  assert.deepEqual([slow.loop.term, cluster.counts.snapshotsSent], [term, 0])
})

void test('a leader sends a snapshot while apply waits for its backend', async () => {
  const cluster = await OperatedCluster.start({ pendingBytesMax: PENDING_BYTES_MAX })
  const [leader, behind] = [cluster.leader!, cluster.follower]
  cluster.end(behind, 'kill')
  assert.equal(await cluster.ask(Put, { key, value: new Uint8Array(VALUE_BYTES) }), '')
  await cluster.settle('a snapshot', leader.parts.snapshots.takeNow())
  leader.parts.log.compact(leader.appliedIndex)
  leader.diskFault = ({ operation }) => (operation === 'commit' ? { latencyMs: 400 } : undefined)
  const request = Put.request.encode({ key, ignoreValue: true })
  for (let i = 0; i < 80; i++) void leader.running!.call(Put.path, request)
  await cluster.until('a wait', () => leader.loop.isApplying)
  cluster.start(behind)
  await cluster.until('the snapshot', () => behind.snapshotSteps > 0)
  assert.ok(leader.loop.isApplying, 'the snapshot has waited for the end of the load')
  await cluster.rejoin()
  assert.equal(behind.parts.store.revision, leader.parts.store.revision)
})

void test('a connected follower that lags across snapshots catches up from the log', async () => {
  const cluster = await OperatedCluster.start({
    flags: ['--snapshot-count=5', '--snapshot-catchup-entries=1'],
  })
  const slow = cluster.follower
  await slowDown(cluster, slow, 'datasync', 2000)
  const { log, loop, snapshots } = cluster.leader!.parts
  const { lastIndex } = slow.loop
  for (let i = 0; i < 20; i++) assert.equal(await cluster.ask(Put, { key }), '')
  await cluster.until('a snapshot', () => snapshots.index > lastIndex + 5)
  assert.ok(log.firstIndex <= loop.matchOf(slow.parts.memberId)! + 1)
})

void test('the only member needs one election, although a sync takes longer than its timeout', async () => {
  const cluster = await OperatedCluster.start({ members: 1 })
  const node = cluster.leader!
  const { term } = node.loop
  cluster.end(node, 'kill')
  cluster.start(node, ({ operation }) => (operation === 'datasync' ? { latencyMs: 3000 } : undefined))
  await cluster.until('an election', () => cluster.leader === node)
  assert.equal(node.loop.term, term + 1)
})

for (const latenciesMs of [
  [2500, 2500],
  [2500, 1],
  [1, 2500],
]) {
  void test(`a failover takes one sync of each voter, even if those take ${latenciesMs.join(' and ')} ms`, async () => {
    const cluster = await OperatedCluster.start({ flags: ['--pre-vote=true', '--election-timeout=1000'] })
    await cluster.pass(1000)
    const leader = cluster.leader!
    const { term } = leader.loop
    for (const [at, node] of cluster.nodes.filter((other) => other !== leader).entries())
      node.diskFault = ({ operation }) =>
        operation === 'datasync' ? { latencyMs: latenciesMs[at]! } : undefined
    cluster.end(leader, 'kill')
    // A death may leave the connections half open, and the election would then wait for its timeout.
    cluster.network.resetConnections(leader)
    await cluster.until(
      'a leader',
      () => cluster.leader !== undefined,
      latenciesMs[0]! + latenciesMs[1]! + 500,
    )
    assert.equal(cluster.leader!.loop.term, term + 1)
  })
}

void test('consecutive membership changes succeed through any member, although the leader applies them last', async () => {
  const cluster = await OperatedCluster.start()
  const { follower } = cluster
  const leader = cluster.leader!
  leader.diskFault = ({ operation }) => (operation === 'datasync' ? { latencyMs: 200 } : undefined)
  const update = { ID: follower.parts.memberId, peerURLs: [follower.peerUrl] }
  for (const node of [follower, follower, leader])
    assert.equal(await cluster.ask(MemberUpdate, update, node), '')
})

for (const { name, begin } of [
  {
    name: 'whose disk hangs while it installs a snapshot',
    begin: async (cluster: OperatedCluster, node: Node): Promise<void> => {
      cluster.network.disconnect(node)
      for (let i = 0; i < 3; i++) await cluster.ask(Put, { key })
      await cluster.settle('a snapshot', cluster.leader!.parts.snapshots.takeNow())
      cluster.leader!.parts.log.compact(cluster.leader!.appliedIndex)
      node.diskFault = ({ operation }) =>
        node.loop.isInstalling && operation === 'datasync' ? { latencyMs: 30_000 } : undefined
      cluster.network.heal()
      await cluster.until('the installation', () => node.loop.isInstalling)
    },
  },
  {
    name: 'whose peer is slow to send the database for a resync',
    begin: async (cluster: OperatedCluster, node: Node): Promise<void> => {
      const { transport, clock, memberId } = cluster.leader!.parts
      const send = transport.sendSnapshot.bind(transport)
      transport.sendSnapshot = (...args) => clock.sleep(30_000).then(() => send(...args))
      const { selfHealing, tasks } = node.parts
      selfHealing.resync
        .repairFrom(node.parts.cluster.member(memberId)!, tasks.signal)
        .catch((error: unknown) => cluster.fail(error))
      await cluster.ask(Put, { key })
    },
  },
]) {
  void test(`a member ${name} steps aside, and returns`, async () => {
    const cluster = await OperatedCluster.start()
    const node = cluster.follower
    await begin(cluster, node)
    await cluster.pass(5000)
    assert.match(node.parts.selfHealing.condition.is, /serving|stalled/)
    await cluster.until(
      'its stepping aside',
      () => node.parts.selfHealing.condition.is === 'refusing',
      10_000,
    )
    assert.match(node.parts.selfHealing.condition.stall!, /database to be replaced/)
    await cluster.rejoin()
    assert.equal(await cluster.ask(Put, { key }, node), '')
  })
}
