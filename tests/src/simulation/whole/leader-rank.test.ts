// `--leader-rank`: the last member is distant, and must lead only while no other can. See docs/operations/sites.md.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { MessageType } from '@etcd-ts/raft'
import { tier, toBytes } from '@etcd-ts/testkit'
import { OperatedCluster } from '../operated-cluster.ts'
import type { Node } from '../sim-node.ts'

const { Put } = etcdserverpb.KVService
const { Alarm, MoveLeader } = etcdserverpb.MaintenanceService
const { AlarmAction, AlarmType } = etcdserverpb
const put = { key: toBytes('key') }
const GIB = 1024 ** 3

async function start(t: TestContext, ranks = [0, 0, 1], flags: string[] = []) {
  const cluster = await OperatedCluster.start({
    members: ranks.length,
    flags: ['--election-timeout=1000', '--pre-vote=true', ...flags],
    flagsAtStart: ({ name }) => [`--leader-rank=${ranks[Number(name.slice(1)) - 1]}`],
    ports: () => ({ walSegmentBytes: 64_000_000 }),
  })
  t.after(() => cluster.close())
  const [near, other] = cluster.nodes as [Node, Node]
  const moveTo = async (node: Node): Promise<void> =>
    assert.equal(await cluster.ask(MoveLeader, { targetID: node.parts.memberId }), '')
  await moveTo(near)
  assert.equal(await cluster.ask(Put, put), '')
  await cluster.pass(1000)
  const from = cluster.journal.length
  const logged = (text: string): string[][] =>
    cluster.journal.slice(from).flatMap((line) => (line.includes(text) ? [line.split(' ')] : []))
  return {
    cluster,
    near,
    other,
    far: cluster.nodes.at(-1)!,
    moveTo,
    /** The winner of each election so far. */
    winners: () =>
      logged(' became leader ')
        .map(([, name]) => name)
        .join(' '),
    /** The time of each transfer that was begun for a rank. */
    attemptsMs: () => logged('a voter of a lower rank can lead').map(([ms]) => Number(ms)),
    async restart(node: Node) {
      node.supervisor!.stop('gracefully')
      await cluster.until('an exit', () => !node.isUp)
      await cluster.rejoin()
      await cluster.pass(1000)
    },
    async load(seconds: number) {
      for (let i = 0; i < seconds; i++) {
        void cluster.leader?.running!.call(Put.path, Put.request.encode(put))
        await cluster.pass(1000)
      }
    },
    /** Makes `node` the leader, and asserts that it transfers after this many checks. */
    async leadsFor(node: Node, checks: number) {
      await moveTo(node)
      await cluster.pass(1000 * checks - 1200)
      assert.equal(cluster.leader?.name, node.name)
      await cluster.pass(2500)
      assert.ok(cluster.isOne() && !node.loop.isLeader)
    },
  }
}

function slowWal(node: Node, latencyMs: number): () => void {
  node.diskFault = ({ operation }) => (operation === 'datasync' ? { latencyMs } : undefined)
  return () => (node.diskFault = undefined)
}

function ignore({ loop }: Node, type: MessageType): () => void {
  const receive = loop.receive.bind(loop)
  loop.receive = (message) => (message.type === type ? undefined : receive(message))
  return () => (loop.receive = receive)
}

function setSpace({ parts }: Node, freeBytes: number): void {
  parts.disk.space = () => ({ freeBytes, totalBytes: 100 * GIB })
  parts.diskGuard.measure()
}

void test('restarting the near members in turn costs two elections, and the ranked member never leads', async (t) => {
  const world = await start(t)
  for (const node of [world.near, world.other]) await world.restart(node)
  await world.load(10)
  assert.equal(world.winners(), 'm2 m1')
})

for (const rank of [0, 3])
  void test(`if all members have rank ${rank}, those restarts leave the third one the leader, and it asks no peer`, async (t) => {
    const world = await start(t, [rank, rank, rank])
    for (const node of [world.near, world.other]) await world.restart(node)
    const winners = world.winners()
    const reports = [world.near, world.other].map(({ parts }) =>
      t.mock.method(parts.selfHealing, 'peerReport'),
    )
    await world.load(20)
    assert.match(winners, /m3$/)
    assert.equal(world.winners(), winners)
    assert.deepEqual(
      reports.map(({ mock }) => mock.callCount()),
      [0, 0],
    )
  })

void test('with three ranks, the leadership goes straight to the lowest', async (t) => {
  const world = await start(t, [0, 1, 2])
  await world.leadsFor(world.far, 5)
  await world.load(15)
  assert.equal(world.winners(), 'm3 m1')
})

for (const [ranks, successor] of [
  [[0, 0, 1], 'm2'],
  [[0, 1, 0], 'm3'],
] as const) {
  void test(`with the ranks ${ranks.join()}, a stalled leader steps aside for ${successor}`, async (t) => {
    const world = await start(t, [...ranks])
    slowWal(world.near, 20_000)
    await world.load(15)
    assert.equal(world.winners(), successor)
  })

  void test(`with the ranks ${ranks.join()}, a corrupt leader that the quorum needs transfers to ${successor}`, async (t) => {
    const { cluster, near, far, ...world } = await start(t, [...ranks, 0], ['--scrub-interval=3s'])
    cluster.end(far, 'kill')
    near.host.backend.corrupt(cluster.random, 'row')
    await cluster.until('a repair', () => !near.host.backend.isCorrupt)
    assert.equal(world.winners(), successor)
  })
}

void test('the ranked member wins if it alone has the latest entries, and then transfers', async (t) => {
  const { cluster, near, other, ...world } = await start(t)
  cluster.end(other, 'kill')
  await world.load(2)
  const { revision } = near.parts.store
  cluster.end(near, 'kill')
  cluster.start(other)
  await cluster.pass(20_000)
  assert.equal(world.winners(), 'm3 m2')
  assert.equal(other.parts.store.revision, revision)
})

type Heal = () => unknown
// prettier-ignore
const unfit: Record<string, (node: Node, cluster: OperatedCluster) => Heal | Promise<Heal>> = {
  'is down': (node, cluster) => (cluster.end(node, 'kill'), () => cluster.start(node)),
  'is frozen': ({ process }) => (process!.pause(), () => process!.resume()),
  'is behind': (node) => ignore(node, MessageType.MsgApp),
  'is stalled': (node) => slowWal(node, 8000),
  'has a full disk': (node) => (setSpace(node, GIB / 10), () => setSpace(node, 50 * GIB)),
  'reaches fewer voters'(node, { network, nodes }) {
    network.partition([node.address], [nodes[1]!.address])
    network.resetConnections(node)
    return () => network.heal()
  },
  async 'has the CORRUPT alarm'({ parts }, cluster) {
    const alarm = { memberID: parts.memberId, alarm: AlarmType.CORRUPT }
    assert.equal(await cluster.ask(Alarm, { ...alarm, action: AlarmAction.ACTIVATE }), '')
    return () => cluster.ask(Alarm, { ...alarm, action: AlarmAction.DEACTIVATE })
  },
}

for (const [name, inject] of Object.entries(unfit))
  void test(`nothing moves while the preferred voter ${name}`, async (t) => {
    const { cluster, near, far, ...world } = await start(t, [0, 1, 1])
    await world.moveTo(far)
    const heal = await inject(near, cluster)
    await world.load(20)
    assert.deepEqual([world.winners(), world.attemptsMs()], ['m3', []])
    await heal()
    await cluster.until('a transfer', () => cluster.leader === near)
    assert.deepEqual([world.winners(), world.attemptsMs().length], ['m3 m1', 1])
  })

void test('nothing moves while the preferred voter serves around a corrupt row', async (t) => {
  const { cluster, near, far, ...world } = await start(
    t,
    [0, 1, 1],
    ['--scrub-interval=1s', '--auto-repair=false'],
  )
  await world.moveTo(far)
  near.host.backend.corrupt(cluster.random, 'row')
  await cluster.pass(20_000)
  assert.deepEqual([near.phase, world.winners(), world.attemptsMs()], ['ready', 'm3', []])
})

void test('a failed transfer delays writes by an election timeout at most, and doubles the wait', async (t) => {
  const { cluster, near, far, ...world } = await start(t, [0, 1, 1])
  await world.moveTo(far)
  const heal = ignore(near, MessageType.MsgTimeoutNow)
  await cluster.until('an attempt', () => world.attemptsMs().length === 1)
  assert.equal(await cluster.ask(Put, put), '')
  assert.ok(cluster.clock.monotonicMs() - world.attemptsMs()[0]! < 1200)
  heal()
  await cluster.until('a transfer', () => cluster.leader === near)
  const [first, second] = world.attemptsMs()
  // The first attempt ends with the request timeout of 7 s.
  assert.equal(Math.round((second! - first!) / 1000), 7 + 10)
  assert.equal(world.winners(), 'm3 m1')
})

void test('the wait doubles with each transfer, and is five checks again after a restart', async (t) => {
  const { far, ...world } = await start(t, [0, 1, 1])
  for (const checks of [5, 10, 20]) await world.leadsFor(far, checks)
  await world.restart(far)
  await world.leadsFor(far, 5)
  assert.equal(world.winners(), 'm3 m1 m3 m1 m3 m1 m3 m1')
})

void test('the wait is five checks again after 600 checks as a follower', tier('long'), async (t) => {
  const { cluster, far, ...world } = await start(t)
  await world.leadsFor(far, 5)
  await cluster.pass(590_000)
  await world.leadsFor(far, 10)
  await cluster.pass(602_000)
  await world.leadsFor(far, 5)
})

void test(
  'a voter whose disk stalls whenever it leads gets the leadership back at doubling intervals, for an hour',
  tier('long'),
  async (t) => {
    const { near, ...world } = await start(t, [0, 1, 2])
    near.diskFault = ({ operation }) =>
      operation === 'datasync' && near.loop.isLeader ? { latencyMs: 4000 } : undefined
    await world.load(3600)
    const attemptsMs = world.attemptsMs()
    const waits = [10, 20, 40, 80, 160, 320, 600, 600, 600, 600]
    assert.equal(world.winners(), `m2${' m1 m2'.repeat(waits.length + 1)}`)
    for (const [i, seconds] of waits.entries())
      assert.ok(attemptsMs[i + 1]! - attemptsMs[i]! >= 1000 * seconds)
  },
)
