import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type Backend, openLmdbBackend } from '@etcd-ts/backend'
import { type Member, memberJson } from '@etcd-ts/data-dir'
import { MvccStore } from '@etcd-ts/mvcc'
import { systemClock, systemRandom } from '@etcd-ts/platform'
import { unusedParts } from '../../transport/peer/testing/unused-parts.ts'
import { silentLogger } from '../../common/log/index.ts'
import { Counters } from '../../common/metrics/index.ts'
import { Cluster } from '../../consensus/membership/cluster.ts'
import { sampleMember } from '../../consensus/membership/testing/sample-cluster.ts'
import { SteppingClock } from '../../consensus/membership/testing/stepping-clock.ts'
import { systemPeerHttp } from '../../transport/peer/system-peer-http.ts'
import { type PeerEndpointsParts, peerEndpoints } from '../../transport/peer/endpoints.ts'
import { CorruptionChecks, type CorruptionParts } from './corruption-checks.ts'
import { type Majority, findMajority } from './majority.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

const rethrow = (error: unknown): never => {
  throw error
}

/** A member with its own store, serving its peer URL. */
class Node {
  readonly member: Member
  readonly backend: Backend
  readonly store: MvccStore
  /** What happens at its read barrier. */
  catchUp: () => unknown = () => undefined

  private constructor(member: Member, backend: Backend, store: MvccStore) {
    this.member = member
    this.backend = backend
    this.store = store
  }

  static async start(context: TestContext, id: bigint, cluster: Cluster, isLearner = false): Promise<Node> {
    const folder = mkdtempSync(join(tmpdir(), 'corruption-'))
    const backend = openLmdbBackend({ path: join(folder, 'db'), clock: systemClock, onWriteFailed: rethrow })
    const store = await MvccStore.open({
      backend,
      clock: systemClock,
      random: systemRandom,
      compactionPauseMs: 0,
      onFailed: rethrow,
    })
    context.after(async () => {
      await store.close()
      await backend.close()
      rmSync(folder, { recursive: true })
    })
    const handle = peerEndpoints({
      barrier: failingBarrier,
      cluster,
      store,
      reconfiguration: undefined as unknown as PeerEndpointsParts['reconfiguration'],
      logger: silentLogger,
      ...unusedParts,
      memberId: id,
      loop: { appliedIndex: 0, catchUp: async () => void (await node.catchUp()) },
    })
    const server = createServer((request, response) => {
      if (!handle(request, response)) response.writeHead(404).end()
    })
    await new Promise<void>((resolve) => {
      server.listen(0, '127.0.0.1', resolve)
    })
    context.after(() => {
      server.close()
      server.closeAllConnections()
    })
    const { port } = server.address() as AddressInfo
    const member = sampleMember(id, { peerUrls: [`http://127.0.0.1:${port}`], isLearner })
    const node: Node = new Node(member, backend, store)
    return node
  }

  put(key: string, value: string): void {
    this.store.put(etcdserverpb.PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) }))
  }

  compact(revision: number): Promise<void> {
    return this.store.compact(BigInt(revision))
  }
}

const config = {
  corruptCheckIntervalMs: 0,
  compactHashCheckIntervalMs: 0,
  features: { CompactHashCheck: true },
}

interface World {
  readonly cluster: Cluster
  readonly nodes: readonly Node[]
  /** The checks of member 1. */
  readonly checks: CorruptionChecks
  readonly majority: () => Promise<Majority>
  /** Members for which a CORRUPT alarm was proposed. */
  readonly alarms: bigint[]
  readonly lines: string[]
  readonly clock: SteppingClock
}

/** Starts members 1 to `count` with identical data at revision 4. Member 1 is the leader. */
async function start(
  context: TestContext,
  count: number,
  loop: CorruptionParts['loop'] = { isLeader: true, catchUp: () => Promise.resolve() },
): Promise<World> {
  const cluster = new Cluster(0xabcn)
  const nodes: Node[] = []
  for (let id = 1n; id <= BigInt(count); id++) {
    const node = await Node.start(context, id, cluster)
    cluster.apply({ kind: 'add', member: node.member })
    for (const [key, value] of [
      ['a', '1'],
      ['b', '2'],
      ['a', '3'],
    ] as const)
      node.put(key, value)
    nodes.push(node)
  }
  const [leader] = nodes as [Node]
  const alarms: bigint[] = []
  const lines: string[] = []
  const clock = new SteppingClock()
  const log = (text: string): void => void lines.push(text)
  const parts: CorruptionParts = {
    memberId: 1n,
    cluster,
    clock,
    store: leader.store,
    backend: leader.backend,
    peerHttp: systemPeerHttp(undefined),
    logger: { ...silentLogger, info: log, warn: log, error: log },
    requestTimeoutMs: 5000,
    config,
    metrics: new Counters(false),
    loop,
    proposer: {
      alarm: ({ action, alarm, memberID }) => {
        assert.deepEqual([action, alarm], [etcdserverpb.AlarmAction.ACTIVATE, etcdserverpb.AlarmType.CORRUPT])
        alarms.push(memberID)
        return Promise.resolve({ result: [], revision: 1 })
      },
    },
  }
  const checks = new CorruptionChecks(parts)
  return { cluster, nodes, checks, majority: () => findMajority({ ...parts, cluster }), alarms, lines, clock }
}

void test('members with the same data pass every check', async (context) => {
  const { checks, alarms, nodes, lines } = await start(context, 3)
  await checks.initialCheck()
  await checks.periodicCheck()
  for (const node of nodes) await node.compact(3)
  await checks.compactionCheck()
  assert.deepEqual(alarms, [])
  assert.ok(lines.includes('initial corruption checking passed; no corruption'))
  assert.ok(lines.includes('finished peer corruption check'))
  assert.ok(lines.includes('successfully checked hash on whole cluster'))
})

void test('a diverged member gets the alarm under its own id', async (context) => {
  const { checks, alarms, nodes } = await start(context, 3)
  for (const [i, node] of nodes.entries()) node.put('c', i === 2 ? 'other' : 'same')
  await checks.periodicCheck()
  assert.deepEqual(alarms, [3n])
  await assert.rejects(checks.initialCheck(), { message: '1 found data inconsistency with peers' })
})

void test('the alarm goes to a leader that the majority disagrees with, and to a member that matches no other', async (context) => {
  const { checks, majority, alarms, nodes } = await start(context, 5)
  for (const [i, node] of nodes.entries()) node.put('c', ['own', 'odd', 'same', 'same', 'same'][i]!)
  assert.deepEqual(await majority(), { is: 'different', memberIds: [3n, 4n, 5n] })
  await checks.periodicCheck()
  assert.deepEqual(new Set(alarms), new Set([1n, 2n]))
})

void test('a leader that is missing data gets the alarm', async (context) => {
  const { checks, alarms, nodes } = await start(context, 3)
  for (const node of nodes.slice(1)) node.put('c', 'more')
  await checks.periodicCheck()
  assert.deepEqual(alarms, [1n])
})

void test('a member that is compacted at its current revision belongs to the majority', async (context) => {
  const { majority, nodes } = await start(context, 3)
  for (const node of nodes) await node.compact(node.store.revision)
  assert.deepEqual(await majority(), { is: 'same' })
})

void test('without a majority, the correct state cannot be determined', async (context) => {
  const { majority, nodes, cluster } = await start(context, 2)
  assert.deepEqual(await majority(), { is: 'same' })
  for (const [i, node] of nodes.entries()) node.put('c', String(i))
  assert.deepEqual(await majority(), { is: 'missing' })
  cluster.apply({ kind: 'add', member: sampleMember(3n, { peerUrls: ['http://127.0.0.1:1'] }) })
  await assert.rejects(majority(), { message: 'too few members responded with a comparable hash' })
})

void test('peers that have yet to apply an entry do not outvote this member', async (context) => {
  const { majority, nodes } = await start(context, 3)
  nodes[0]!.put('c', 'late')
  for (const peer of nodes.slice(1)) peer.catchUp = () => peer.put('c', 'late')
  assert.deepEqual(await majority(), { is: 'same' })
})

void test('peers that have applied a compaction sooner do not outvote this member', async (context) => {
  let hasPeerCompacted = false
  const catchUp = async (): Promise<void> => (hasPeerCompacted ? nodes[0]!.compact(3) : undefined)
  const { majority, nodes } = await start(context, 3, { isLeader: true, catchUp })
  for (const peer of nodes.slice(1)) peer.catchUp = () => ((hasPeerCompacted = true), peer.compact(3))
  await assert.rejects(majority(), { message: 'a compaction interrupted the comparison' })
})

void test('learners do not outvote a voter', async (context) => {
  const { majority, cluster } = await start(context, 1)
  for (const id of [2n, 3n])
    cluster.apply({ kind: 'add', member: (await Node.start(context, id, cluster, true)).member })
  assert.deepEqual(await majority(), { is: 'same' })
})

void test('a follower that is ahead of its leader gets the alarm', async (context) => {
  const { checks, alarms, nodes, lines } = await start(context, 2)
  nodes[1]?.put('c', 'more')
  await checks.periodicCheck()
  assert.deepEqual(alarms, [2n])
  assert.ok(lines.includes("revision from follower must be less than or equal to leader's"))
})

void test('a follower that has compacted more than its leader gets the alarm', async (context) => {
  const { checks, alarms, nodes, lines } = await start(context, 2)
  await nodes[1]?.compact(2)
  await checks.periodicCheck()
  assert.deepEqual(alarms, [2n])
  assert.ok(lines.includes("compact revision from follower must be less than or equal to leader's"))
})

void test('a follower that is late, or has not compacted yet, is no reason for an alarm', async (context) => {
  const { checks, alarms, nodes } = await start(context, 3)
  nodes[0]?.put('c', 'new')
  await nodes[0]?.compact(3)
  nodes[1]?.put('c', 'new')
  await checks.periodicCheck()
  await checks.initialCheck()
  assert.deepEqual(alarms, [])
})

void test('a leader that catches up during the check raises no alarm', async (context) => {
  const late = { isLeader: true, catchUp: (): Promise<void> => Promise.resolve() }
  const { checks, alarms, nodes } = await start(context, 2, late)
  nodes[1]?.put('c', 'new')
  await nodes[1]?.compact(2)
  late.catchUp = async () => {
    nodes[0]?.put('c', 'new')
    await nodes[0]?.compact(2)
  }
  await checks.periodicCheck()
  assert.deepEqual(alarms, [])
})

void test('a leader that finds its own data changed gets the alarm', async (context) => {
  const { checks, alarms, nodes } = await start(context, 1, {
    isLeader: true,
    catchUp: () => {
      const backend = nodes[0]?.backend
      const [row] = backend?.range('key') ?? []
      if (row !== undefined) backend?.put('key', row[0], Buffer.from('damage'))
      return Promise.resolve()
    },
  })
  await checks.periodicCheck()
  assert.deepEqual(alarms, [1n])
})

void test('a member that does not respond is skipped', async (context) => {
  const { checks, alarms, cluster, lines } = await start(context, 1)
  cluster.apply({ kind: 'add', member: sampleMember(2n, { peerUrls: ['http://127.0.0.1:1'] }) })
  await checks.periodicCheck()
  await checks.initialCheck()
  assert.deepEqual(alarms, [])
  assert.ok(lines.includes('failed hash kv request'))
  assert.ok(lines.includes('peer corruption check is incomplete'))
  assert.ok(lines.includes('initial corruption check is incomplete'))
  assert.ok(!lines.includes('initial corruption checking passed; no corruption'))
})

void test('a member of another cluster at the same address is skipped and logged', async (context) => {
  const { checks, alarms, cluster, lines } = await start(context, 1)
  const stranger = await Node.start(context, 2n, new Cluster(0xdefn))
  cluster.apply({ kind: 'add', member: stranger.member })
  await checks.periodicCheck()
  await checks.initialCheck()
  assert.deepEqual(alarms, [])
  assert.ok(lines.includes('cluster ID mismatch'))
})

void test('at a compaction the minority gets the alarm, even if it is the leader', async (context) => {
  for (const different of [0, 2]) {
    const { checks, alarms, nodes } = await start(context, 3)
    for (const [i, node] of nodes.entries()) {
      node.put('c', i === different ? 'other' : 'same')
      await node.compact(5)
    }
    await checks.compactionCheck()
    assert.deepEqual(alarms, [BigInt(different + 1)])
  }
})

void test('a compaction hash mismatch without a majority raises the alarm for member 0', async (context) => {
  const { checks, alarms, nodes } = await start(context, 2)
  for (const [i, node] of nodes.entries()) {
    node.put('c', String(i))
    await node.compact(5)
  }
  await checks.compactionCheck()
  assert.deepEqual(alarms, [0n])
})

void test('a compaction that a member has not finished is skipped for an older one, and checked again later', async (context) => {
  const { checks, alarms, nodes, lines } = await start(context, 2)
  const [leader, follower] = nodes as [Node, Node]
  for (const revision of [2, 3]) await leader.compact(revision)
  await follower.compact(2)
  const pin = follower.store.pin(2)
  const compacting = follower.compact(3)
  await checks.compactionCheck()
  assert.ok(lines.includes('skipped revision in compaction hash check; was not able to check all peers'))
  assert.ok(lines.includes('successfully checked hash on whole cluster'))
  lines.length = 0
  pin.release()
  await compacting
  await checks.compactionCheck()
  await checks.compactionCheck()
  assert.equal(lines.filter((line) => line === 'successfully checked hash on whole cluster').length, 1)
  assert.deepEqual(alarms, [])
})

void test('a member on which a compaction has failed differs, until a later one matches', async (context) => {
  const { checks, nodes } = await start(context, 3)
  for (const node of nodes.slice(0, 2)) await node.compact(3)
  await checks.compactionCheck()
  assert.deepEqual(checks.mismatch, { revision: 3, memberIds: [3n] })
  await nodes[2]?.compact(3)
  for (const node of nodes) await node.compact(4)
  await checks.compactionCheck()
  assert.equal(checks.mismatch, undefined)
})

void test('a member whose compact revision is ahead of the log differs', async (context) => {
  const { checks, nodes } = await start(context, 3)
  for (const [i, node] of nodes.entries()) await node.compact(i === 2 ? 4 : 3)
  await checks.compactionCheck()
  assert.deepEqual(checks.mismatch, { revision: 3, memberIds: [3n] })
})

void test("peers that lack this member's revision are a majority only if their hashes match", async (context) => {
  const { majority, nodes } = await start(context, 3)
  for (const value of ['1', '2']) nodes[0]?.put('c', value)
  assert.deepEqual(await majority(), { is: 'different', memberIds: [2n, 3n] })
  for (const at of [1, 2]) nodes[at]?.put('c', `on ${at}`)
  assert.deepEqual(await majority(), { is: 'missing' })
})

void test('before WAL replay, the initial check uses the members in the backend', async (context) => {
  const { nodes, checks } = await start(context, 2)
  nodes[1]?.put('c', 'more')
  nodes[0]?.put('c', 'less')
  const [first, second] = nodes as [Node, Node]
  for (const { member } of nodes)
    first.backend.put('members', Buffer.from(member.id.toString(16)), Buffer.from(memberJson(member)))
  const early = new CorruptionChecks({
    memberId: 1n,
    cluster: new Cluster(0xabcn),
    clock: new SteppingClock(),
    store: first.store,
    backend: first.backend,
    peerHttp: systemPeerHttp(undefined),
    logger: silentLogger,
    requestTimeoutMs: 5000,
    config,
    metrics: new Counters(false),
    loop: { isLeader: false, catchUp: () => Promise.resolve() },
    proposer: { alarm: () => assert.fail('it has not joined in') },
  })
  assert.equal(second.store.revision, first.store.revision)
  await assert.rejects(early.initialCheck(), /found data inconsistency/)
  await assert.rejects(checks.initialCheck(), /found data inconsistency/)
})

void test('only the leader runs the periodic check, until it is aborted', async (context) => {
  const loop = { isLeader: false, catchUp: () => Promise.resolve() }
  const { checks, nodes, clock, alarms } = await start(context, 2, loop)
  nodes[1]?.put('c', 'more')
  const controller = new AbortController()
  const alarmsBefore: number[] = []
  clock.onSleep = (delayMs) => {
    assert.equal(delayMs, 600)
    alarmsBefore.push(alarms.length)
    loop.isLeader = alarmsBefore.length === 2
    if (alarmsBefore.length === 4) controller.abort()
  }
  await checks.runPeriodic(600, controller.signal)
  assert.deepEqual(alarmsBefore, [0, 0, 1, 1])
  await checks.runPeriodic(0, new AbortController().signal)
  await checks.runAtCompactions(0, new AbortController().signal)
})
