// When members disarm NOSPACE and defragment by themselves, and when they must not. Minutes of simulated time.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Codec, etcdserverpb } from '@etcd-ts/api'
import { toBytes } from '@etcd-ts/testkit'
import { type ClusterOptions, SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const { Compact, DeleteRange, Put } = etcdserverpb.KVService
const { Alarm, Defragment, MoveLeader } = etcdserverpb.MaintenanceService
const { MemberAdd, MemberRemove } = etcdserverpb.ClusterService
const { AlarmAction, AlarmType } = etcdserverpb

const QUOTA = 400_000
const CHECK_MS = 100
/** Several times as long as the disarming of an alarm takes. */
const LONG_MS = 20 * CHECK_MS
const ORIGINS_FILE = '/data/member/quota-alarms.json'

class SpaceCluster extends SimCluster {
  #keys = 0

  static async start(options: ClusterOptions = {}): Promise<SpaceCluster> {
    const cluster = new SpaceCluster(1, {
      members: 3,
      time: { speed: 1, wallOffsetMs: 0 },
      ...options,
      ports: (node, process) => ({ spaceCheckMs: CHECK_MS, ...options.ports?.(node, process) }),
      flags: [
        `--quota-backend-bytes=${QUOTA}`,
        '--snapshot-count=10',
        '--snapshot-catchup-entries=2',
        '--compaction-batch-limit=1000',
        '--strict-reconfig-check=false',
        ...(options.flags ?? []),
      ],
    })
    cluster.found()
    await cluster.rejoin()
    return cluster
  }

  get follower(): Node {
    return this.serving.find((node) => node !== this.leader)!
  }

  get hasAlarm(): boolean {
    return this.serving.some(({ parts }) => parts.alarms.noSpace)
  }

  /** @returns the error message, which is empty on success */
  async ask<Message, Init>(
    method: { readonly path: string; readonly request: Codec<Message, Init> },
    request: Init,
    node = this.leader!,
  ): Promise<string> {
    const reply = await this.settle(
      method.path,
      node.running!.call(method.path, method.request.encode(request)),
    )
    return reply!.status.message
  }

  put(bytes: number, node?: Node): Promise<string> {
    const key = toBytes(String(this.#keys++).padStart(4, '0'))
    return this.ask(Put, { key, value: new Uint8Array(bytes) }, node)
  }

  async fill(): Promise<void> {
    // Slowly, because a burst would pass the quota.
    while ((await this.put(10_000)) === '') await this.pass(1100)
    await this.until('an alarm', () => this.hasAlarm && this.isOne())
  }

  /** Deletes the keys before `end`, and compacts. */
  async free(end = '9999'): Promise<void> {
    await this.ask(DeleteRange, { key: toBytes('0'), rangeEnd: toBytes(end) })
    await this.ask(Compact, { revision: BigInt(this.leader!.parts.store.revision), physical: true })
  }

  /** Has `node` alone raise the alarm, although all members have room. */
  async raiseAt(node: Node): Promise<void> {
    assert.match(await this.put(QUOTA, node), /database space exceeded/)
    await this.until('an alarm', () => this.serving.every(({ parts }) => parts.alarms.noSpace))
  }

  raiseAsOperator(memberID: bigint): Promise<string> {
    return this.ask(Alarm, { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID })
  }

  async stays(reason: RegExp): Promise<void> {
    await this.pass(LONG_MS)
    assert.ok(this.serving.every(({ parts }) => parts.alarms.noSpace))
    assert.match(this.lines(/the NOSPACE alarm stays/).at(-1) ?? '', reason)
  }

  async clears(): Promise<void> {
    await this.until('the end of the alarm', () => !this.hasAlarm, 2 * LONG_MS)
    assert.equal(await this.put(10), '')
  }

  lines(pattern: RegExp): string[] {
    return this.journal.filter((line) => pattern.test(line))
  }

  async restartAll(): Promise<void> {
    await this.pass(CHECK_MS)
    for (const node of this.nodes) this.end(node, 'kill')
    await this.rejoin()
  }
}

void test('a full cluster warns once, and keeps its alarm until a tenth of the keys is gone', async () => {
  const cluster = await SpaceCluster.start()
  await cluster.fill()
  await cluster.stays(/too little room/)
  for (const percent of [80, 90])
    assert.equal(cluster.lines(RegExp(`m1 .* ${percent}% of its quota, mostly with live keys`)).length, 1)
  await cluster.restartAll()
  await cluster.stays(/too little room/)
  assert.ok(
    cluster.serving.every(({ parts }) =>
      parts.alarms.list().every(({ memberID }) => parts.selfHealing.willDisarm(memberID)),
    ),
  )
  await cluster.free('0005')
  await cluster.clears()
})

void test('the warning names history, and the compaction that discards it', async () => {
  const cluster = await SpaceCluster.start({ members: 1 })
  for (let i = 0; i < 33; i++) await cluster.ask(Put, { key: toBytes('a'), value: new Uint8Array(10_000) })
  await cluster.pass(2 * CHECK_MS)
  assert.match(
    cluster.lines(/of its quota/).join(),
    /80% of its quota, mostly with history.*etcdctl compaction 3\d/,
  )
})

void test('each feature has a flag that turns it off', async () => {
  const flags = ['--auto-disarm-nospace=false', '--auto-defrag=false', '--quota-warnings=false']
  const cluster = await SpaceCluster.start({ members: 1, flags })
  await cluster.fill()
  await cluster.free()
  await cluster.pass(3 * LONG_MS)
  assert.ok(cluster.hasAlarm)
  assert.ok(cluster.leader!.parts.quota.fileBytes > QUOTA / 2)
  assert.deepEqual(cluster.lines(/of its quota/), [])
})

void test('the alarm for a write that can never fit stays only while it is retried', async () => {
  const cluster = await SpaceCluster.start()
  const node = cluster.follower
  for (let ms = 0; ms < LONG_MS; ms += CHECK_MS / 2) {
    await cluster.raiseAt(node)
    await cluster.pass(CHECK_MS / 2)
  }
  assert.deepEqual(cluster.lines(/alarm disarmed/), [])
  await cluster.clears()
})

for (const order of ['before', 'after'])
  void test(`an alarm that an operator raises ${order} the quota stays, across restarts`, async () => {
    const cluster = await SpaceCluster.start()
    const node = cluster.follower
    const { memberId } = node.parts
    if (order === 'before') await cluster.raiseAsOperator(memberId)
    await cluster.raiseAt(node)
    if (order === 'after') await cluster.raiseAsOperator(memberId)
    await cluster.stays(/an operator/)
    assert.ok(!node.parts.selfHealing.willDisarm(memberId))
    await cluster.restartAll()
    await cluster.stays(/an operator/)
  })

void test("an operator's alarm stays, however closely it precedes the decision to disarm", async () => {
  const cluster = await SpaceCluster.start()
  cluster.network.setLinks({ delayMinMs: 20, delayMaxMs: 20 })
  for (let delayMs = 4 * CHECK_MS; delayMs < 12 * CHECK_MS; delayMs += 30) {
    const { memberId: memberID } = cluster.leader!.parts
    await cluster.raiseAt(cluster.leader!)
    await cluster.pass(delayMs - 2 * CHECK_MS)
    await cluster.raiseAsOperator(memberID)
    await cluster.pass(2 * CHECK_MS)
    assert.ok(cluster.leader!.parts.alarms.noSpace, `after ${delayMs} ms`)
    await cluster.ask(Alarm, { action: AlarmAction.DEACTIVATE, alarm: AlarmType.NOSPACE, memberID })
    await cluster.until('no alarm', () => !cluster.hasAlarm)
  }
})

void test("the quota's alarm for one member ends beside an operator's for another", async () => {
  const cluster = await SpaceCluster.start()
  await cluster.raiseAsOperator(7n)
  await cluster.raiseAt(cluster.follower)
  const alarms = (): number => cluster.leader!.parts.alarms.list().length
  await cluster.until('the second alarm', () => alarms() === 2)
  await cluster.until('its end', () => alarms() === 1, 2 * LONG_MS)
  await cluster.stays(/an operator/)
  assert.deepEqual(cluster.leader!.parts.alarms.list(), [{ memberID: 7n, alarm: AlarmType.NOSPACE }])
})

for (const isOperators of [false, true])
  void test(`a leader that got its state as a snapshot ${isOperators ? "keeps an operator's" : "disarms the quota's"} alarm`, async () => {
    const cluster = await SpaceCluster.start()
    const node = cluster.follower
    const { memberId } = node.parts
    await cluster.fill()
    await cluster.pass(CHECK_MS)
    const { lastIndex } = cluster.leader!.parts.loop
    cluster.end(node, 'kill')
    if (isOperators)
      for (const { memberID } of cluster.leader!.parts.alarms.list()) await cluster.raiseAsOperator(memberID)
    while (cluster.leader!.parts.log.firstIndex <= lastIndex + 1)
      await cluster.ask(DeleteRange, { key: toBytes('none') })
    await cluster.rejoin()
    assert.ok(node.snapshotSteps > 0)
    await cluster.ask(MoveLeader, { targetID: memberId })
    await cluster.free()
    await (isOperators ? cluster.stays(/an operator/) : cluster.clears())
  })

void test('a file of origins that is older than the database is ignored', async () => {
  const cluster = await SpaceCluster.start({ members: 1 })
  const node = cluster.leader!
  await cluster.fill()
  await cluster.pass(2 * CHECK_MS)
  const stale = node.parts.disk.readFile(ORIGINS_FILE)
  await cluster.raiseAsOperator(node.parts.memberId)
  await cluster.free()
  node.parts.disk.writeFile(ORIGINS_FILE, stale)
  await cluster.restartAll()
  await cluster.stays(/origin is unknown/)
})

void test('the alarm of a member that is down stays until that member is removed', async () => {
  const cluster = await SpaceCluster.start()
  const node = cluster.follower
  const { memberId } = node.parts
  await cluster.raiseAt(node)
  cluster.end(node, 'kill')
  await cluster.stays(/unreachable/)
  assert.equal(await cluster.ask(MemberRemove, { ID: memberId }), '')
  await cluster.clears()
})

void test('a learner must have room too', async () => {
  const cluster = await SpaceCluster.start()
  await cluster.ask(MemberAdd, { peerURLs: [cluster.addNode().peerUrl], isLearner: true })
  await cluster.raiseAt(cluster.leader!)
  await cluster.stays(/unreachable/)
  await cluster.rejoin()
  await cluster.clears()
})

/** A cluster whose defragmentations take `CHECK_MS` times five, with much to gain on every member. */
async function fragmented(options: ClusterOptions = {}) {
  const runs = { started: 0, active: 0, activeMax: 0, fails: false }
  const cluster: SpaceCluster = await SpaceCluster.start({
    ...options,
    plant: {
      backend: (backend) => {
        const defragment = backend.defragment.bind(backend)
        backend.defragment = async () => {
          runs.started++
          if (runs.fails) throw new Error('EIO')
          runs.activeMax = Math.max(runs.activeMax, ++runs.active)
          await cluster.clock.sleep(5 * CHECK_MS)
          await defragment()
          runs.active--
        }
      },
    },
  })
  for (let i = 0; i < 6; i++) await cluster.put(50_000)
  await cluster.pass(2 * CHECK_MS)
  await cluster.free()
  const isShrunk = (): boolean => cluster.serving.every(({ parts }) => parts.quota.fileBytes < QUOTA / 4)
  return { cluster, runs, isShrunk }
}

void test('members defragment one at a time, beside a manual run and a change of leader', async () => {
  const { cluster, runs, isShrunk } = await fragmented({ members: 5 })
  await cluster.pass(27 * CHECK_MS)
  assert.equal(runs.started, 0, "a script's own defragmentation comes first")
  assert.equal(await cluster.ask(Defragment, {}, cluster.follower), '')
  await cluster.until('an automatic run', () => runs.active > 0)
  await cluster.ask(MoveLeader, { targetID: cluster.follower.parts.memberId })
  await cluster.until('small files', isShrunk)
  assert.deepEqual([runs.started, runs.activeMax], [5, 1])
})

void test('no member defragments while another is unreachable, or without room on its disk', async () => {
  const { cluster, runs, isShrunk } = await fragmented()
  const [first, second, third] = cluster.nodes as [Node, Node, Node]
  first.parts.disk.space = () => ({ freeBytes: 10_000, totalBytes: 1_000_000 })
  cluster.network.partition([third.address], [first.address, second.address])
  await cluster.pass(3 * LONG_MS)
  assert.equal(runs.started, 0)
  assert.equal(cluster.lines(/m1 postponed automatic defragmentation.*disk has no room/).length, 1)
  assert.equal(cluster.lines(/m2 postponed automatic defragmentation.*unreachable/).length, 1)
  first.parts.disk.space = () => ({ freeBytes: Infinity, totalBytes: Infinity })
  cluster.network.heal()
  await cluster.until('small files', isShrunk)
})

void test('a voter that postpones its defragmentation still gets the leadership from a higher rank', async () => {
  const { cluster, runs } = await fragmented({
    flagsAtStart: ({ name }) => [`--leader-rank=${name === 'm3' ? 1 : 0}`],
  })
  const [silent, near, far] = cluster.nodes as [Node, Node, Node]
  await cluster.ask(MoveLeader, { targetID: near.parts.memberId })
  silent.process!.pause()
  await cluster.until(
    'a postponement',
    () => cluster.lines(/m2 postponed automatic defragmentation/).length > 0,
  )
  assert.equal(await cluster.ask(MoveLeader, { targetID: far.parts.memberId }), '')
  await cluster.pass(10_000)
  assert.deepEqual([cluster.leader?.name, runs.started], ['m2', 0])
})

void test('failed defragmentations are retried at growing intervals', async () => {
  const { cluster, runs, isShrunk } = await fragmented({ members: 1 })
  runs.fails = true
  await cluster.pass(400 * CHECK_MS)
  assert.equal(runs.started, 2)
  assert.equal(cluster.lines(/failed automatic defragmentation/).length, 2)
  runs.fails = false
  await cluster.until('a small file', isShrunk)
})
