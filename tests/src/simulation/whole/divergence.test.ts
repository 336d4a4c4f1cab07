// A member that a majority contradicts steps aside and resyncs, while the others take writes.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb, etcdts, mvccpb } from '@etcd-ts/api'
import { toBytes, watchCreate } from '@etcd-ts/testkit'
import { OperatedCluster } from '../operated-cluster.ts'
import type { Node } from '../sim-node.ts'

const { Compact, Put, Range, Txn } = etcdserverpb.KVService
const { MemberRemove } = etcdserverpb.ClusterService
const { Alarm } = etcdserverpb.MaintenanceService
const { Watch } = etcdserverpb.WatchService
const key = toBytes('key')
const REJECTION = /its data differs from that of the majority/

async function start(t: TestContext, members = 3, ...flags: string[]): Promise<OperatedCluster> {
  const cluster = await OperatedCluster.start({
    members,
    hasWireClients: true,
    flags: ['--compact-hash-check-time=1s', ...flags],
  })
  t.after(() => cluster.close())
  assert.equal(await cluster.ask(Put, { key, value: toBytes('right') }), '')
  await cluster.pass(1000)
  return cluster
}

/** Writes past Raft. */
function write({ parts }: Node, value: string): void {
  parts.store.put(etcdserverpb.PutRequest.create({ key, value: toBytes(value) }))
}

/** Gives `node` this many more revisions than the others, and another value. */
function diverge(cluster: OperatedCluster, node: Node, lead = 0): void {
  for (const each of cluster.nodes)
    for (let left = each === node ? 2 + lead : 2; left > 0; left--)
      write(each, each === node ? 'wrong' : 'right')
}

const isOfKey = (row: Uint8Array): boolean => Buffer.from(mvccpb.KeyValue.decode(row).key).equals(key)

function valueAt({ parts }: Node): string {
  const [row] = parts.backend
    .range('key')
    .filter(([, value]) => isOfKey(value))
    .slice(-1)
  return Buffer.from(mvccpb.KeyValue.decode(row![1]).value).toString()
}

async function compact(cluster: OperatedCluster): Promise<void> {
  assert.equal(await cluster.ask(Compact, { revision: BigInt(cluster.leader!.parts.store.revision) }), '')
}

function logged(cluster: OperatedCluster, text: string): Promise<void> {
  return cluster.until(text, () => cluster.journal.some((line) => line.includes(text)))
}

function countOf(cluster: OperatedCluster, text: string): number {
  return cluster.journal.filter((line) => line.includes(text)).length
}

/** @returns a function that lets the members send their databases again */
function withholdDatabases({ nodes }: OperatedCluster): () => void {
  let isWithheld = true
  for (const { parts } of nodes) {
    const deliver = parts.snapshots.deliver.bind(parts.snapshots)
    parts.snapshots.deliver = (to) => (isWithheld ? Promise.resolve(false) : deliver(to))
  }
  return () => void (isWithheld = false)
}

/** Gives `nodes` the same wrong value, and waits until they have stepped aside. @returns as `withholdDatabases` */
async function setAside(cluster: OperatedCluster, nodes: readonly Node[]): Promise<() => void> {
  const release = withholdDatabases(cluster)
  for (const each of cluster.nodes) write(each, nodes.includes(each) ? 'wrong' : 'right')
  await compact(cluster)
  await cluster.until(
    'they step aside',
    () => countOf(cluster, 'differs from the majority;') === nodes.length,
  )
  await cluster.pass(10_000)
  return release
}

async function resynced(cluster: OperatedCluster, node: Node): Promise<void> {
  await cluster.until('a resync', () => countOf(cluster, 'resynced the database') > 0, 120_000)
  await cluster.until('service', () => node.parts.selfHealing.condition.is === 'serving')
  assert.equal(await cluster.ask(Range, { key }, node), '')
  assert.deepEqual(new Set(cluster.serving.map(valueAt)), new Set(['right']))
}

for (const role of ['leader', 'follower'] as const)
  for (const { name, lead } of [
    { name: 'another value', lead: 0 },
    { name: 'an extra revision', lead: 1 },
    { name: 'a missing revision', lead: -1 },
  ])
    void test(`a ${role} with ${name} resyncs in an idle cluster that is compacted at its latest revision`, async (t) => {
      const cluster = await start(t)
      const node = cluster[role]!
      diverge(cluster, node, lead)
      await compact(cluster)
      await resynced(cluster, node)
      await cluster.pass(5000)
      assert.equal(countOf(cluster, 'resynced the database'), 1)
      // `doctor` would go on reporting it.
      for (const { parts } of cluster.nodes) assert.equal(parts.corruptionChecks.mismatch, undefined)
    })

void test('a leader on which the compaction fails resyncs', async (t) => {
  const cluster = await start(t)
  const [node, other] = [cluster.leader!, cluster.follower]
  diverge(cluster, node, -1)
  assert.equal(await cluster.ask(Compact, { revision: BigInt(other.parts.store.revision) }, other), '')
  await resynced(cluster, node)
})

void test('a leader on which the compaction fails resyncs when an absent follower returns', async (t) => {
  const cluster = await start(t)
  const node = cluster.leader!
  const [other, absent] = cluster.nodes.filter((each) => each !== node) as [Node, Node]
  diverge(cluster, node, -1)
  assert.equal(await cluster.ask(Put, { key: toBytes('other') }), '')
  await cluster.pass(2000)
  cluster.end(absent, 'kill')
  assert.equal(await cluster.ask(Compact, { revision: BigInt(other.parts.store.revision) }, other), '')
  await logged(cluster, 'failed to compare the data')
  cluster.start(absent)
  await resynced(cluster, node)
})

void test('a follower on which alone the compaction succeeds resyncs', async (t) => {
  const cluster = await start(t)
  const node = cluster.follower
  diverge(cluster, node, 1)
  assert.equal(await cluster.ask(Compact, { revision: BigInt(node.parts.store.revision) }, node), '')
  await resynced(cluster, node)
})

void test('a compaction that fails on all members is no mismatch', async (t) => {
  const cluster = await start(t)
  assert.match(await cluster.ask(Compact, { revision: 1000n }), /future revision/)
  await compact(cluster)
  await cluster.pass(5000)
  assert.equal(countOf(cluster, 'mismatch'), 0)
})

void test('under the CORRUPT alarm, a diverged member waits for the operator', async (t) => {
  const cluster = await start(t, 3, '--feature-gates=CompactHashCheck=true')
  const node = cluster.follower
  diverge(cluster, node)
  await compact(cluster)
  await cluster.pass(10_000)
  assert.match(await cluster.ask(Range, { key }, node), REJECTION)
  assert.equal(valueAt(node), 'wrong')
  const alarm = { memberID: node.parts.memberId, alarm: etcdserverpb.AlarmType.CORRUPT }
  assert.equal(await cluster.ask(Alarm, { action: etcdserverpb.AlarmAction.DEACTIVATE, ...alarm }), '')
  await resynced(cluster, node)
})

void test('a resync that fails leaves no copy of the database', async (t) => {
  const cluster = await start(t)
  const node = cluster.follower
  const { bootstrapRecord, disk, config } = node.parts
  bootstrapRecord.discard = () => Promise.reject(new Error('the disk has failed'))
  diverge(cluster, node)
  await compact(cluster)
  await logged(cluster, 'the disk has failed')
  assert.doesNotMatch(disk.list(`${config.dataDir}/member/snap`).join(), /\.snap\.db/)
})

void test('a diverged member serves no data, also after a restart, while the others take writes', async (t) => {
  const cluster = await start(t)
  const node = cluster.leader!
  const watch = cluster.network.transportTo(node, 'root').grpc.stream(Watch.path)
  watch.write(Watch.request.encode(watchCreate({ key: 'other' })))
  const ended = new Promise<string>((resolve) => (watch.onEnd = ({ message }) => resolve(message)))
  const release = withholdDatabases(cluster)
  diverge(cluster, node)
  await compact(cluster)
  assert.match(await cluster.settle('the end of the watch', ended), REJECTION)
  await cluster.until('another leader', () => cluster.leader !== undefined && cluster.leader !== node)

  const read = { key, serializable: true }
  const assertAside = async (): Promise<void> => {
    for (const request of [read, { key }]) assert.match(await cluster.ask(Range, request, node), REJECTION)
    const success = [{ request: { case: 'requestRange', value: read } }] as const
    assert.match(await cluster.ask(Txn, { success: [...success] }, node), REJECTION)
    assert.match(await cluster.ask(Put, { key }, node), REJECTION)
    assert.match(await cluster.ask(etcdts.DiagnosticsService.Usage, {}, node), REJECTION)
    assert.equal(await cluster.ask(Put, { key: toBytes('other') }), '')
  }
  await assertAside()
  cluster.end(node, 'kill')
  cluster.start(node)
  await cluster.until('the restart', () => node.isReady)
  await assertAside()
  release()
  await resynced(cluster, node)
})

void test('a diverged member still votes, and resyncs from the last of the majority', async (t) => {
  const cluster = await start(t)
  const [node, other] = cluster.nodes.filter((each) => each !== cluster.leader) as [Node, Node]
  const release = withholdDatabases(cluster)
  diverge(cluster, node)
  await compact(cluster)
  await logged(cluster, 'failed to resync')
  cluster.end(other, 'kill')
  assert.equal(await cluster.ask(Put, { key: toBytes('other') }), '')
  release()
  await resynced(cluster, node)
})

for (const restarts of [false, true])
  void test(`a diverged leader sends a follower no snapshot, and hands over${restarts ? ' after a restart' : ''}`, async (t) => {
    const cluster = await start(t, 3, '--snapshot-count=20', '--snapshot-catchup-entries=5')
    const leader = cluster.leader!
    const [node, behind] = cluster.nodes.filter((each) => each !== leader) as [Node, Node]
    withholdDatabases(cluster)
    diverge(cluster, node)
    await compact(cluster)
    await logged(cluster, 'failed to resync')
    await cluster.pass(1000)
    cluster.end(behind, 'kill')
    for (let i = 0; i < 80; i++) assert.equal(await cluster.ask(Put, { key: toBytes('other') }), '')
    await cluster.pass(1000)
    cluster.end(leader, 'kill')
    if (restarts) {
      cluster.end(node, 'kill')
      cluster.start(node)
    }
    cluster.start(behind)
    await cluster.until('the diverged member leads', () => cluster.leader === node)
    await cluster.pass(20_000)
    assert.equal(countOf(cluster, 'applied snapshot'), 0)
    assert.equal(valueAt(behind), 'right')

    cluster.start(leader)
    await resynced(cluster, node)
    await cluster.until('the snapshot', () => behind.isReady, 120_000)
    assert.equal(await cluster.ask(Range, { key }, behind), '')
    assert.deepEqual(cluster.nodes.map(valueAt), ['right', 'right', 'right'])
  })

void test('a diverged leader does not hand over to another diverged member', async (t) => {
  const cluster = await start(t, 5, '--snapshot-count=20', '--snapshot-catchup-entries=5')
  const leader = cluster.leader!
  const others = cluster.nodes.filter((each) => each !== leader)
  const [diverged, behind] = [others.slice(0, 2), others.slice(2)]
  const release = await setAside(cluster, diverged)
  for (const node of behind) cluster.end(node, 'kill')
  for (let i = 0; i < 80; i++) assert.equal(await cluster.ask(Put, { key: toBytes('other') }), '')
  await cluster.pass(1000)
  for (const node of [leader, ...diverged]) cluster.end(node, 'kill')
  release()
  for (const node of diverged) cluster.start(node)
  await cluster.pass(1000)
  for (const node of behind) cluster.start(node)
  await cluster.until('a diverged member leads', () => diverged.includes(cluster.leader!))
  await cluster.pass(3000)
  cluster.start(leader)
  await cluster.until('both resyncs', () => countOf(cluster, 'resynced the database') === 2, 120_000)
})

void test('a member that was down stays on the report when another is named again', async (t) => {
  const cluster = await OperatedCluster.start({
    members: 5,
    hasWireClients: true,
    flagsAtStart: ({ name }) => (name === 'm5' ? ['--auto-repair=false'] : []),
  })
  t.after(() => cluster.close())
  const [absent, other] = cluster.nodes.slice(3) as [Node, Node]
  assert.ok(cluster.leader !== absent && cluster.leader !== other)
  for (const each of cluster.nodes) write(each, each === absent || each === other ? 'wrong' : 'right')
  await compact(cluster)
  await logged(cluster, 'Detected compaction hash mismatch')
  cluster.end(absent, 'kill')
  await cluster.until(
    'the next check',
    () => countOf(cluster, 'Detected compaction hash mismatch') === 2,
    120_000,
  )
  await cluster.pass(10_000)
  cluster.start(absent)
  await cluster.until('its resync', () => countOf(cluster, 'resynced the database') === 1, 120_000)
  assert.equal(valueAt(absent), 'right')
})

void test('a member resyncs when it is restarted with --auto-repair', async (t) => {
  let flags = ['--auto-repair=false']
  const cluster = await OperatedCluster.start({ members: 3, hasWireClients: true, flagsAtStart: () => flags })
  t.after(() => cluster.close())
  const node = cluster.follower
  diverge(cluster, node)
  await compact(cluster)
  await logged(cluster, 'Detected compaction hash mismatch')
  await cluster.pass(10_000)
  flags = []
  cluster.end(node, 'kill')
  cluster.start(node)
  await resynced(cluster, node)
})

void test('two diverged members do not outvote the last healthy one', async (t) => {
  const cluster = await start(t, 5)
  const leader = cluster.leader!
  const [first, second, ...removed] = cluster.nodes.filter((each) => each !== leader) as [Node, Node, Node]
  await setAside(cluster, [first, second])
  for (const { parts } of removed) assert.equal(await cluster.ask(MemberRemove, { ID: parts.memberId }), '')
  for (const node of [first, second]) {
    cluster.end(node, 'kill')
    cluster.start(node)
  }
  await cluster.until('the restarts', () => first.isReady && second.isReady)
  assert.equal(await cluster.ask(Put, { key: toBytes('other') }), '')
  await compact(cluster)
  await cluster.pass(20_000)
  for (const node of [first, second]) assert.match(await cluster.ask(Range, { key }, node), REJECTION)
  assert.equal(await cluster.ask(Range, { key }, leader), '')
  assert.equal(valueAt(leader), 'right')
  assert.ok(!leader.parts.corruptionChecks.mismatch!.memberIds.includes(leader.parts.memberId))
})

void test('a member that restarts before it could compare its data is told again', async (t) => {
  const cluster = await start(t, 3, '--compact-hash-check-time=30s')
  const [node, other] = cluster.nodes.filter((each) => each !== cluster.leader) as [Node, Node]
  diverge(cluster, node)
  await cluster.pass(1000)
  cluster.end(other, 'kill')
  await compact(cluster)
  await logged(cluster, 'failed to compare the data')
  await cluster.pass(3000)
  cluster.end(node, 'kill')
  cluster.start(node)
  await cluster.until('the restart', () => node.isReady)
  await cluster.pass(3000)
  cluster.start(other)
  await resynced(cluster, node)
})

void test('a member that has restarted since the compaction completes the majority', async (t) => {
  const cluster = await start(t, 3, '--compact-hash-check-time=30s')
  const [node, other] = cluster.nodes.filter((each) => each !== cluster.leader) as [Node, Node]
  diverge(cluster, node)
  await compact(cluster)
  await cluster.pass(1000)
  cluster.end(other, 'kill')
  cluster.start(other)
  await resynced(cluster, node)
  assert.ok(countOf(cluster, 'cannot identify the corrupted members') > 0)
})

void test('without a majority, both members keep serving, and compare their data once', async (t) => {
  const cluster = await start(t, 2)
  diverge(cluster, cluster.follower)
  await compact(cluster)
  await cluster.pass(20_000)
  assert.equal(countOf(cluster, 'no majority of members has the same data'), 2)
  for (const node of cluster.nodes) assert.equal(await cluster.ask(Range, { key }, node), '')
})

void test('with --auto-repair=false, a member resyncs only when its alarm is disarmed', async (t) => {
  const cluster = await start(t, 3, '--auto-repair=false')
  const [node, other] = cluster.nodes.filter((each) => each !== cluster.leader) as [Node, Node]
  diverge(cluster, node, 1)
  await compact(cluster)
  await logged(cluster, 'Detected compaction hash mismatch')
  await cluster.pass(5000)
  assert.equal(await cluster.ask(Range, { key }, node), '')
  assert.equal(valueAt(node), 'wrong')

  // Now only the leader has the hash of the compaction.
  cluster.end(other, 'kill')
  cluster.start(other)
  await cluster.rejoin()
  const alarm = { memberID: node.parts.memberId, alarm: etcdserverpb.AlarmType.CORRUPT }
  for (const action of [etcdserverpb.AlarmAction.ACTIVATE, etcdserverpb.AlarmAction.DEACTIVATE])
    assert.equal(await cluster.ask(Alarm, { action, ...alarm }), '')
  await resynced(cluster, node)
})
