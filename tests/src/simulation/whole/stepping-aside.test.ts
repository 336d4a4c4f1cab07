// One member is half alive. It must step aside, and only then.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb, healthpb, v3electionpb, v3lockpb } from '@etcd-ts/api'
import { BackendError } from '@etcd-ts/backend'
import { Code, MetadataList, type Status } from '@etcd-ts/grpc'
import { type Route, toBytes, watchCreate } from '@etcd-ts/testkit'
import { isInterrupted } from '../../common/interrupted.ts'
import { OperatedCluster } from '../operated-cluster.ts'
import type { Node } from '../sim-node.ts'
import type { WireNetwork } from '../wire-network.ts'

const { Put, Range } = etcdserverpb.KVService
const { LeaseGrant } = etcdserverpb.LeaseService
const { Watch } = etcdserverpb.WatchService
const { Check } = healthpb.HealthService
const { Lock, Unlock } = v3lockpb.LockService
const { Campaign } = v3electionpb.ElectionService

const key = toBytes('key')
const put = { key, value: new Uint8Array(4000) }
const HUNG_MS = 20_000

async function start(t: TestContext, members = 3, electionMs = 1000, flags: string[] = []) {
  const cluster = await OperatedCluster.start({
    members,
    hasWireClients: true,
    flags: ['--heartbeat-interval=100', `--election-timeout=${electionMs}`, '--pre-vote=true', ...flags],
    pendingBytesMax: 10_000,
    ports: () => ({ walSegmentBytes: 64_000_000 }),
  })
  t.after(() => cluster.close())
  const network = cluster.network
  const ended = new Map<Node, Status>()
  /** By member, the revision of the last progress notification for a key that never changes. */
  const notified = new Map<Node, number>()
  for (const node of cluster.nodes) {
    const watch = network.transportTo(node, 'root').grpc.stream(Watch.path)
    watch.write(Watch.request.encode(watchCreate({ key: 'key' })))
    watch.write(Watch.request.encode(watchCreate({ key: 'quiet' })))
    watch.onMessage = (bytes) => {
      const { watchId, created, header } = Watch.response.decode(bytes)
      if (watchId === 1n && !created) notified.set(node, header!.revision)
    }
    watch.onEnd = (status) => ended.set(node, status)
  }
  await cluster.pass(1000)
  return {
    cluster,
    network,
    ended,
    notified,
    /** Puts through `node` ten times a second, without waiting for the responses. */
    async load(node: Node, ms: number) {
      for (let passed = 0; passed < ms; passed += 100) {
        void node.running!.call(Put.path, Put.request.encode(put))
        await cluster.pass(100)
      }
    },
    /** Like `load`, with a put and a read through every member. @returns a function that waits for their errors */
    async request(ms: number) {
      const replies: ReturnType<NonNullable<Node['running']>['call']>[] = []
      for (let passed = 0; passed < ms; passed += 200) {
        for (const { running } of cluster.nodes)
          replies.push(
            running!.call(Put.path, Put.request.encode(put)),
            running!.call(Range.path, Range.request.encode({ key })),
          )
        await cluster.pass(200)
      }
      return async () =>
        (await cluster.settle('the requests', Promise.all(replies))).flatMap(
          (reply) => reply!.status.message || [],
        )
    },
    async isHealthy(node: Node) {
      const reply = await cluster.settle('a check', node.running!.call(Check.path, new Uint8Array()))
      return Check.response.decode(reply!.bytes).status === healthpb.ServingStatus.SERVING
    },
  }
}

function delay(node: Node, slow: string, latencyMs: number): () => void {
  node.diskFault = ({ operation }) => (operation === slow ? { latencyMs } : undefined)
  return () => (node.diskFault = undefined)
}

/** Holds every sync and commit that begins in the next `ms` until their end. */
function pauseDisk({ clock }: OperatedCluster, node: Node, ms: number): void {
  const endMs = clock.monotonicMs() + ms
  node.diskFault = ({ operation }) => {
    const latencyMs = endMs - clock.monotonicMs()
    return latencyMs > 0 && /sync|commit/.test(operation) ? { latencyMs } : undefined
  }
}

function route(network: WireNetwork, node: Node, others: Node[], fault: Route): () => void {
  const undos = others.flatMap(({ name }) => [
    network.setRoute(node.name, name, fault),
    network.setRoute(name, node.name, fault),
  ])
  return () => undos.forEach((undo) => undo())
}

const faults: [string, RegExp, (node: Node, network: WireNetwork, others: Node[]) => () => void][] = [
  ['WAL hangs', /sync the WAL/, (node) => delay(node, 'datasync', HUNG_MS)],
  ['WAL is slow', /sync the WAL/, (node) => delay(node, 'datasync', 5000)],
  ['database hangs', /commit the database/, (node) => delay(node, 'commit', HUNG_MS)],
  [
    'large packets are lost',
    /entries|leader/,
    (node, network, others) => route(network, node, others, { bytesMax: 1400 }),
  ],
]

for (const [name, cause, inject] of faults)
  for (const role of ['leader', 'follower'] as const)
    void test(`a ${role} whose ${name} advises, refuses after the request timeout, and returns`, async (t) => {
      const world = await start(t)
      const { cluster, network, ended } = world
      const node = cluster[role]!
      const others = cluster.nodes.filter((other) => other !== node)
      const { term } = node.loop
      const heal = inject(node, network, others)
      await world.load(cluster.leader!, 4000)
      assert.ok(others.includes(cluster.leader!))
      assert.equal(await world.isHealthy(node), false)
      await world.load(cluster.leader!, 2800)
      assert.deepEqual([node.parts.selfHealing.condition.is, ended.size], ['advising', 0])
      // A lost packet blocks the stream from the new leader, so the old one learns what is committed only after reconnecting.
      await world.load(cluster.leader!, role === 'leader' && name === 'large packets are lost' ? 8000 : 1500)
      assert.deepEqual(
        [...ended.keys()].map((each) => each.name),
        [node.name],
      )
      assert.equal(ended.get(node)!.code, Code.Unavailable)
      for (let round = 0; round < 3; round++) {
        assert.ok(others.includes(cluster.leader!))
        assert.equal(await world.isHealthy(node), false)
        assert.match(await cluster.ask(Put, put, node), cause)
        assert.match(await cluster.ask(Range, { key }, node), cause)
        assert.equal(await cluster.ask(Range, { key, serializable: true }, node), '')
        for (const other of others) assert.equal(await cluster.ask(Put, put, other), '')
        await world.load(others[0]!, 2000)
      }
      const metadata = MetadataList.from({ 'client-api-version': '3.7' })
      const fromGo = network.transportTo(node, 'root').unary(Put.path, Put.request.encode(put), { metadata })
      await cluster.settle(
        'a rejection',
        assert.rejects(fromGo, { message: 'there is no connection available' }),
      )
      heal()
      await cluster.until('its return', () => node.parts.selfHealing.condition.stall === undefined)
      assert.equal(await cluster.ask(Put, put, node), '')
      assert.equal(node.loop.term, term + Number(role === 'leader'))
      assert.equal(ended.size, 1)
    })

for (const role of ['leader', 'follower'] as const)
  for (const pauseMs of [500, 1900, 4000, 6800])
    void test(`recurring pauses of ${pauseMs} ms of a ${role}'s disk fail no request and end no stream`, async (t) => {
      const world = await start(t)
      const { cluster } = world
      const node = cluster[role]!
      const { term } = node.loop
      const rounds = []
      for (let round = 0; round < 2; round++) {
        pauseDisk(cluster, node, pauseMs)
        rounds.push(await world.request(pauseMs + 600))
      }
      for (const errors of rounds) assert.deepEqual(await errors(), [])
      assert.deepEqual([world.ended.size, await world.isHealthy(node)], [0, true])
      assert.equal(node.loop.term, term + Number(role === 'leader' && pauseMs > 2000))
    })

void test('a disk that is slow, but within the request timeout, fails only the health checks', async (t) => {
  const world = await start(t)
  const node = world.cluster.follower
  delay(node, 'datasync', 3000)
  const errors = await world.request(12_000)
  assert.equal(await world.isHealthy(node), false)
  assert.deepEqual([await errors(), world.ended.size], [[], 0])
})

void test('a silent peer does not keep a follower with slow syncs from stepping aside', async (t) => {
  const world = await start(t, 5)
  const { cluster } = world
  const node = cluster.follower
  const silent = cluster.nodes.find((other) => other !== node && other !== cluster.leader)!
  // The sync is over before the request to the silent peer times out.
  pauseDisk(cluster, node, 2800)
  await world.load(cluster.leader!, 1500)
  silent.process!.pause()
  await world.load(cluster.leader!, 1200)
  assert.equal(await world.isHealthy(node), false)
  silent.process!.resume()
})

void test('a stalled leader yields to a voter that reaches the member that it does not', async (t) => {
  const { cluster, network } = await start(t)
  const { leader, follower: bridge } = cluster
  const cutOff = cluster.nodes.find((node) => node !== leader && node !== bridge)!
  const reportOf = ({ parts }: Node) => parts.selfHealing.stepAside.report()
  network.partition([leader!.address], [cutOff.address])
  await cluster.until('the timeout of the connections', () => reportOf(leader!).connected === 1)

  // Nothing commits without the leader's disk, so its only peer does not serve either. Heartbeats prevent an election.
  delay(leader!, 'datasync', HUNG_MS)
  void leader!.running!.call(Put.path, Put.request.encode(put))
  await cluster.pass(1800)
  const { isServing, connected } = reportOf(bridge)
  assert.deepEqual([leader!.loop.isLeader, isServing, connected], [true, false, 2])

  await cluster.until('the leadership transfer', () => bridge.loop.isLeader, 3000)
  for (const node of [bridge, cutOff]) assert.equal(await cluster.ask(Put, put, node), '')
})

void test('a leader with a stalled disk steps down if its transfer fails', async (t) => {
  const { cluster, network } = await start(t)
  const leader = cluster.leader!
  // A transfer waits for the successor to get the large entry. Heartbeats prevent an election.
  route(network, leader, cluster.nodes, { bytesMax: 1400 })
  delay(leader, 'datasync', HUNG_MS)
  void leader.running!.call(Put.path, Put.request.encode(put))
  await cluster.pass(3500)
  assert.deepEqual([leader.loop.isLeader, leader.parts.selfHealing.condition.is], [true, 'advising'])
  assert.match(leader.parts.selfHealing.condition.stall!, /sync the WAL/)

  await cluster.until('a successor', () => (cluster.leader ?? leader) !== leader, 2000)
  assert.equal(await cluster.ask(Put, put), '')
})

void test('a follower without a stream, whose large proposals are lost, is not ready', async (t) => {
  const { cluster, network } = await start(t)
  const { leader, follower } = cluster
  const isReady = () => cluster.settle('/readyz', network.probes.isReady(follower))
  // The receiver dials a stream. If it cannot resolve the follower's name, the follower sends each message in a POST.
  network.tcp.names.set(follower.name, { delayMs: Infinity, host: undefined })
  network.resetConnections(follower)
  await cluster.pass(10_000)
  network.setRoute(follower.name, leader!.name, { bytesMax: 1400 })
  assert.equal(await isReady(), true)

  void follower.running!.call(Put.path, Put.request.encode(put))
  await cluster.pass(1000)
  // In a stream, this would wait behind the large proposal, and so would the follower's probes.
  assert.equal(await cluster.ask(Put, { key }, follower), '')
  assert.equal(follower.parts.proposals.size, 1)

  await cluster.pass(2000)
  assert.equal(await isReady(), false, 'the follower is ready, although its proposal does not arrive')
  assert.match(follower.parts.selfHealing.condition.stall!, /waiting for a response from the leader/)
})

void test('a database that falls behind by the request timeout refuses, although no commit takes long', async (t) => {
  const world = await start(t)
  const { leader, follower } = world.cluster
  delay(follower, 'commit', 900)
  for (let second = 0; second < 30 && world.ended.size === 0; second++) await world.request(1000)
  assert.match(world.ended.get(follower)!.message, /commit the database/)
  assert.deepEqual([world.ended.size, leader!.loop.isLeader], [1, true])
})

void test('with --auto-step-aside=false, a leader whose WAL hangs only reports it', async (t) => {
  const world = await start(t, 3, 1000, ['--auto-step-aside=false'])
  const { cluster } = world
  const { leader, follower } = cluster
  delay(leader!, 'datasync', HUNG_MS)
  await world.load(follower, 9000)
  const { Status } = etcdserverpb.MaintenanceService
  const reply = await cluster.settle('the status', leader!.running!.call(Status.path, new Uint8Array()))
  assert.match(Status.response.decode(reply!.bytes).errors.join(), /stalled for \ds: .* sync the WAL/)
  assert.deepEqual([leader!.loop.isLeader, await world.isHealthy(leader!), world.ended.size], [true, true, 0])
  assert.equal(await cluster.ask(Put, put, follower), '')
  assert.match(await cluster.ask(Put, put, leader), /request timed out/)
})

void test('with --auto-repair=false, a leader with a corrupt row only reports it', async (t) => {
  const { cluster, ended } = await start(t, 3, 1000, ['--auto-repair=false'])
  const { parts } = cluster.leader!
  await parts.selfHealing.rowRepair.run(new BackendError('corruptFile', 'a row'))
  await cluster.pass(5000)
  assert.deepEqual([parts.selfHealing.repairState, parts.loop.isLeader, ended.size], ['corrupt', true, 0])
  assert.equal(await cluster.ask(Put, put), '')
})

for (const role of ['leader', 'follower'] as const)
  void test(`a ${role} with a corrupt row stays in the quorum while a peer has stalled`, async (t) => {
    const world = await start(t)
    const { cluster } = world
    const node = cluster[role]!
    const stalled = cluster.nodes.find((other) => other !== node && other !== cluster.leader)!
    delay(stalled, 'datasync', HUNG_MS)
    await world.load(node, 1000)
    const { selfHealing, tasks } = node.parts
    await cluster.settle('the repair', selfHealing.rowRepair.run(new BackendError('corruptFile', 'a row')))
    assert.deepEqual(
      [tasks.isStopped, selfHealing.repairState, stalled.loop.isLeader],
      [false, undefined, false],
    )
    assert.equal(await cluster.ask(Put, put, node), '')
  })

void test('if all serving members are corrupt, one stops for its repair although a peer has stalled', async (t) => {
  const world = await start(t)
  const { cluster } = world
  const stalled = cluster.follower
  const corrupt = cluster.nodes.filter((node) => node !== stalled).map(({ parts }) => parts)
  delay(stalled, 'datasync', HUNG_MS)
  await world.load(cluster.leader!, 1000)
  const repairs = corrupt.map(({ selfHealing }) =>
    selfHealing.rowRepair.run(new BackendError('corruptFile', 'a row')),
  )
  await cluster.settle('the first repair', Promise.race(repairs))
  assert.equal(corrupt.filter(({ tasks }) => tasks.isStopped).length, 1)
  assert.notEqual(stalled.loop.syncStalledMs, 0)
})

for (const [reason, end] of Object.entries<(node: Node) => unknown>({
  'a hung disk': (node) => delay(node, 'datasync', HUNG_MS),
  'a shutdown': (node) => node.running!.member.endStreams(),
  'a repair': ({ parts }) => parts.selfHealing.foundCorrupt(new BackendError('corruptFile', 'a page')),
}))
  void test(`a quiet watch is told the current revision before ${reason} ends it`, async (t) => {
    const { cluster, ended, notified } = await start(t)
    const node = cluster.follower
    await cluster.ask(Put, put, node)
    const { revision } = node.parts.store
    await cluster.ask(etcdserverpb.KVService.Compact, { revision: BigInt(revision) }, node)
    end(node)
    await cluster.ask(Put, put)
    await cluster.until('the end of the watch', () => ended.has(node))
    assert.equal(notified.get(node), revision)
  })

for (const operation of ['datasync', 'commit'])
  void test(`disks that all take two seconds for a ${operation} cause no alarm`, async (t) => {
    const world = await start(t)
    const { cluster } = world
    const { term } = cluster.leader!.loop
    for (const [at, node] of cluster.nodes.entries()) delay(node, operation, 1700 + 300 * at)
    for (let second = 0; second < 15; second++) {
      await world.load(cluster.follower, 1000)
      for (const node of cluster.nodes)
        assert.ok(await world.isHealthy(node), node.parts.selfHealing.condition.stall)
    }
    assert.deepEqual([cluster.leader!.loop.term, world.ended.size], [term, 0])
  })

for (const role of ['leader', 'follower'] as const)
  void test(`a ${role} that the quorum needs fails readiness, but keeps its clients`, async (t) => {
    const world = await start(t)
    const { cluster } = world
    cluster.end(cluster.follower, 'kill')
    // One kill in five leaves half-open connections. Until they time out, a peer seems able to form another quorum.
    while (cluster.serving.some(({ parts }) => parts.selfHealing.stepAside.report().connected > 1))
      await cluster.pass(100)
    const node = cluster[role]!
    const { term } = node.loop
    const heal = delay(node, 'datasync', 5000)
    const written = node.running!.call(Put.path, Put.request.encode(put))
    await cluster.pass(4000)
    heal()
    assert.equal(await world.isHealthy(node), false)
    assert.equal((await cluster.settle('the put', written))!.status.code, Code.Ok)
    assert.deepEqual([node.loop.term, cluster.serving.some((each) => world.ended.has(each))], [term, false])
  })

void test('the only member fails readiness while its WAL hangs', async (t) => {
  const world = await start(t, 1)
  const node = world.cluster.leader!
  const heal = delay(node, 'datasync', 5000)
  await world.load(node, 4000)
  heal()
  assert.match(
    node.parts.selfHealing.condition.stall!,
    /^stalled for 3s: waiting for the disk to sync the WAL$/,
  )
  await world.cluster.pass(1500)
  assert.deepEqual([await world.isHealthy(node), world.ended.size], [true, 0])
})

void test('a pause of the only member is not charged to its leases', async (t) => {
  const { cluster } = await start(t, 1)
  const { parts, process } = cluster.leader!
  await cluster.ask(LeaseGrant, { ID: 7n, TTL: 3n })
  process!.pause()
  await cluster.pass(8000)
  process!.resume()
  await cluster.pass(2000)
  assert.ok(parts.lessor.has(7n))
  await cluster.pass(1600)
  assert.ok(!parts.lessor.has(7n))
})

for (const role of ['leader', 'follower'] as const)
  for (const pauseMs of [3000, 6000])
    void test(`the writes that wait during a pause of ${pauseMs} ms of a ${role}'s process succeed`, async (t) => {
      const { cluster, network } = await start(t)
      const { process } = cluster[role]!
      const clients = cluster.nodes.map((node) => network.transportTo(node, 'root').grpc)
      const putAll = () =>
        Promise.allSettled(clients.map((grpc) => grpc.unary(Put.path, Put.request.encode({ key }))))
      await cluster.settle('the connections', putAll())
      process!.pause()
      await cluster.pass(500)
      const puts = putAll()
      await cluster.pass(pauseMs - 500)
      process!.resume()
      for (const result of await cluster.settle('the puts', puts))
        if (result.status === 'rejected') throw result.reason
    })

void test('a forwarded write survives when its leader pauses again before it has found its successor', async (t) => {
  const { cluster, network } = await start(t)
  for (const node of cluster.nodes) route(network, node, cluster.nodes, { delayMinMs: 50, delayMaxMs: 50 })
  const { process } = cluster.leader!
  const reply = cluster.follower.running!.call(Put.path, Put.request.encode({ key }))
  for (let pauses = 0; pauses < 2; pauses++) {
    process!.pause()
    await cluster.pass(2500)
    process!.resume()
    await cluster.pass(20)
  }
  assert.equal((await cluster.settle('the put', reply))!.status.message, '')
})

for (const [paused, through] of [
  ['leader', 'follower'],
  ['leader', 'leader'],
  ['follower', 'follower'],
] as const)
  void test(`a write through a ${through} that failed during a long pause of a ${paused} does not overwrite a later one`, async (t) => {
    const { cluster, network } = await start(t)
    const node = cluster[paused]!
    const other = cluster.nodes.find((each) => each !== node)!
    const { grpc } = network.transportTo(cluster[through]!, 'root')
    const putOf = (value: string) => Put.request.encode({ key, value: toBytes(value) })
    await cluster.settle('the connection', grpc.unary(Put.path, putOf('first')))
    node.process!.pause()
    const abort = new AbortController()
    const failure = assert.rejects(
      grpc.unary(Put.path, putOf('old'), { signal: abort.signal }),
      isInterrupted,
    )
    await cluster.pass(8000)
    abort.abort()
    await cluster.settle('the failure', failure)
    await cluster.settle('the later put', other.running!.call(Put.path, putOf('new')))
    node.process!.resume()
    await cluster.pass(3000)
    const response = await cluster.settle('the read', grpc.unary(Range.path, Range.request.encode({ key })))
    const { kvs } = Range.response.decode(response)
    assert.equal(Buffer.from(kvs[0]!.value).toString(), 'new')
  })

void test('a leadership transfer between distant members fails no write', async (t) => {
  const { cluster, network } = await start(t, 3, 5000)
  for (const node of cluster.nodes) route(network, node, cluster.nodes, { delayMinMs: 350, delayMaxMs: 350 })
  const { leader, follower } = cluster
  leader!.loop.transferLeader(follower.running!.member.id)
  const puts = []
  for (let round = 0; round < 30; round++) {
    for (const node of cluster.nodes) puts.push(node.running!.call(Put.path, Put.request.encode({ key })))
    await cluster.pass(100)
  }
  for (const reply of await cluster.settle('the puts', Promise.all(puts)))
    assert.equal(reply!.status.message, '')
  assert.ok(follower.loop.isLeader)
})

for (const { path, request } of [Lock, Campaign])
  void test(`${path} keeps waiting on a member that steps aside, which could not delete its key`, async (t) => {
    const { cluster, network, ended } = await start(t)
    const { leader, follower } = cluster
    for (const ID of [1n, 2n]) await cluster.ask(LeaseGrant, { ID, TTL: 600n })
    await cluster.ask(Lock, { name: key, lease: 1n })
    const waiting = network
      .transportTo(follower, 'root')
      .grpc.unary(path, request.encode({ name: key, lease: 2n }))
    await cluster.pass(3000)
    const heal = network.setRoute(follower.name, leader!.name, { lossProbability: 1 })
    await cluster.until('the end of its watches', () => ended.has(follower))
    await cluster.pass(3000)
    heal()
    await cluster.until('its return', () => cluster.isOne())
    await cluster.ask(Unlock, { key: toBytes('key/1') })
    await cluster.settle('its turn', waiting)
  })

void test('a renewal that was forwarded to a leader that is cut off goes to its successor', async (t) => {
  const { cluster, network } = await start(t)
  const { leader, follower } = cluster
  await cluster.ask(LeaseGrant, { ID: 7n, TTL: 5n })
  route(network, leader!, cluster.nodes, { lossProbability: 1 })
  await cluster.pass(800)
  const { leaseRouter, loop, clock } = follower.parts
  const ttl = new Promise((renewed, failed) =>
    leaseRouter.renew(7n, { deadlineMs: loop.deadlineMs(), ended: false, renewed, failed }),
  )
  assert.equal(await cluster.settle('the renewal', ttl), 5)
  assert.ok(clock.monotonicMs() - loop.leaderSinceMs < 400)
})

void test("a nearly full member sends the Go client's puts elsewhere, unless all are full", async (t) => {
  const { cluster, network, ended } = await start(t)
  const client = network.transportTo(cluster.follower, 'root')
  const metadata = MetadataList.from({ 'client-api-version': '3.7' })
  for (const [full, message] of [
    [[cluster.follower], /no connection available/],
    [cluster.nodes, /is full/],
  ] as const) {
    for (const { parts } of full) parts.disk.space = () => ({ freeBytes: 1000, totalBytes: 1e11 })
    await cluster.pass(3000)
    await cluster.settle(
      'a put',
      assert.rejects(client.unary(Put.path, Put.request.encode(put), { metadata }), message),
    )
    await cluster.settle('a read', client.unary(Range.path, Range.request.encode({ key }), { metadata }))
  }
  assert.equal(ended.size, 0)
})

void test('a leader that is heard, but hears nobody, is replaced as soon as it steps down', async () => {
  const cluster = await OperatedCluster.start({ flags: ['--election-timeout=1000'] })
  const deaf = cluster.leader!
  for (const { address } of cluster.nodes) cluster.network.cut(address, deaf.address)
  await cluster.until('the end of its term', () => !deaf.loop.isLeader)
  await cluster.until('a successor', () => cluster.leader !== undefined, 500)
})

void test('the removal of the only peer is neither acknowledged nor listed before its commit index is durable', async (t) => {
  const { cluster } = await start(t, 2)
  await cluster.pass(5000)
  const node = cluster.leader!
  let syncs = 0
  node.diskFault = ({ operation }) =>
    operation === 'datasync' && ++syncs === 2 ? { latencyMs: HUNG_MS } : undefined
  const ID = cluster.follower.parts.memberId
  assert.match(await cluster.ask(etcdserverpb.ClusterService.MemberRemove, { ID }, node), /timed out/)
  assert.ok(node.parts.cluster.member(ID))
  await cluster.until('the removal', () => node.parts.cluster.isRemoved(ID))
})

void test('nor is the removal of the last peer, on a member that has not applied the one before', async (t) => {
  const started = await start(t)
  const { cluster } = started
  const { leader, follower: node } = cluster
  const other = cluster.nodes.find((each) => each !== leader && each !== node)!
  const { MemberRemove } = etcdserverpb.ClusterService
  const ids = [other, leader!].map(({ parts }) => parts.memberId)
  delay(node, 'commit', 1500)
  await started.load(leader!, 700)
  assert.equal(await cluster.ask(MemberRemove, { ID: ids[0]! }, leader), '')
  await cluster.pass(100)
  let syncs = 0
  node.diskFault = ({ operation }) =>
    operation === 'datasync' && ++syncs === 2 ? { latencyMs: HUNG_MS } : undefined
  void leader!.running!.call(MemberRemove.path, MemberRemove.request.encode({ ID: ids[1]! }))
  await cluster.pass(100)
  assert.equal(node.parts.cluster.members().length, 3)
  await cluster.pass(3000)
  // Both removals are in one batch, which waits as a whole.
  assert.equal(node.parts.cluster.members().length, 3)
  await cluster.until('the removal', () => node.parts.cluster.isRemoved(ids[1]!))
})

void test("a renewal waits for the leader's slow WAL only if that holds its revocation", async (t) => {
  const { cluster } = await start(t)
  const { leader, follower } = cluster
  for (const ID of [7n, 8n]) await cluster.ask(LeaseGrant, { ID, TTL: 5n })
  delay(leader!, 'datasync', 800)
  await cluster.ask(etcdserverpb.LeaseService.LeaseRevoke, { ID: 8n }, follower)
  const { leaseRouter, loop } = follower.parts
  const renew = (id: bigint) =>
    new Promise((renewed, failed) =>
      leaseRouter.renew(id, { deadlineMs: loop.deadlineMs(), ended: false, renewed, failed }),
    )
  assert.equal(await cluster.settle('a renewal', renew(7n)), 5)
  assert.ok(leader!.loop.appliedIndex < loop.appliedIndex)
  assert.equal(await cluster.settle('a renewal', renew(8n)), 0)
})

void test('a leader waits for followers that run etcd, which are silent during a sync, as long as its own takes', async (t) => {
  const { cluster } = await start(t)
  const leader = cluster.leader!
  const followers = cluster.nodes.filter((node) => node !== leader)
  const { term } = leader.loop
  for (const { parts, process } of followers) {
    leader.parts.peerReleases.connected(parts.memberId, { version: '3.7.0', isEtcdTs: false })
    process!.pause()
  }
  delay(leader, 'datasync', 3000)
  void leader.running!.call(Put.path, Put.request.encode(put))
  await cluster.pass(2900)
  assert.ok(leader.loop.leadsIn(term))
  await cluster.until('the end of its term', () => !leader.loop.isLeader, 3000)
})
