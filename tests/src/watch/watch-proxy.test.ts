// Watchers behind the gRPC proxy share watchers at the members, and lose no guarantee by it.
import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient as LightClient, MetadataList } from '@etcd-ts/grpc'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  SeededRandom,
  ServerProcess,
  type WatchAsk,
  WatchRecorder,
  WatchTruth,
  Workload,
  askForProgress,
  count,
  eventually,
  findEtcd,
  firstSeed,
  freeAfter,
  mixedSteps,
  ourServer,
  seenRevisions,
  skipWithout,
  tier,
  underSeed,
  watchCreate,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn } from '../auth/users.ts'
import { SOON_MS } from '../common/cluster-faults.ts'
import { startGrpcProxy } from '../common/proxies.ts'
import { Compactions, MIXED_KEYS, checkTold, randomAsk, watchEverything } from './watch-run.ts'

const { AuthService, KVService, WatchService, WatchRequest, WatchResponse } = etcdserverpb

async function gauge(url: string, name: string): Promise<number> {
  const page = await (await fetch(url)).text()
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(page)?.[1])
}

function watchersAt({ clientUrl }: ServerProcess): Promise<number> {
  return gauge(`${clientUrl}/metrics`, 'etcd_debugging_mvcc_watcher_total')
}

async function put(grpc: GrpcClient, key: string, value = ''): Promise<number> {
  const request = { key: Buffer.from(key), value: Buffer.from(value) }
  return (await grpc.call(KVService.Put, request)).header!.revision
}

/** Our own gRPC client, because thousands of watchers are too slow with grpc-js. */
function clientOf(scope: Scope, address: string): LightClient {
  const [host = '', port] = address.split(':')
  const client = new LightClient({ authority: address, connect: () => connect(Number(port), host) })
  freeAfter(scope, () => client.close())
  return client
}

/** A stream that never reconnects, and keeps only the revisions of its watchers' events. */
class Stream {
  readonly revisions = new Map<bigint, number[]>()
  readonly rejections: string[] = []
  readonly progress: number[] = []
  readonly call: ReturnType<LightClient['stream']>
  end: string | undefined
  /** The number of events that came after a progress notification for their revision. */
  overtaken = 0
  fragments = 0

  constructor(client: LightClient, asks: readonly WatchAsk[], metadata: Record<string, string> = {}) {
    this.call = client.stream(WatchService.Watch.path, { metadata: MetadataList.from(metadata) })
    this.call.onEnd = ({ code, message }) => (this.end = `${code} ${message}`)
    this.call.onMessage = (bytes) => {
      const { header, watchId, created, canceled, cancelReason, fragment, events } =
        WatchResponse.decode(bytes)
      if (fragment) this.fragments++
      if (canceled) this.rejections.push(cancelReason)
      else if (created) this.revisions.set(watchId, [])
      else if (events.length === 0) this.progress.push(header!.revision)
      for (const { kv } of events) {
        this.revisions.get(watchId)!.push(kv!.modRevision)
        if (kv!.modRevision <= (this.progress.at(-1) ?? 0)) this.overtaken++
      }
    }
    for (const ask of asks) this.send(watchCreate(ask))
  }

  send(request: etcdserverpb.WatchRequestInit): void {
    this.call.write(WatchRequest.encode(request))
  }
}

/** Waits until `watchers` watchers have the last of `revisions`, and asserts that they have exactly those. */
async function assertEvents(
  streams: readonly Stream[],
  watchers: number,
  revisions: readonly number[],
): Promise<void> {
  const all = (): number[][] => streams.flatMap((stream) => [...stream.revisions.values()])
  await eventually(`${watchers} watchers with revision ${revisions.at(-1)}`, SOON_MS, () => {
    assert.equal(streams.find(({ end }) => end !== undefined)?.end, undefined)
    return all().filter((each) => each.at(-1) === revisions.at(-1)).length === watchers
  })
  assert.deepEqual(new Set(all().map(String)), new Set([String(revisions)]))
}

for (const [title, program, watchers] of [
  ['etcd-ts', ourServer(), 10_000],
  ['etcd 3.7', findEtcd('3.7')?.server, 1000 * count({ ci: 1, local: 1 })],
  ['etcd 3.4', findEtcd('3.4')?.server, 100],
] as const) {
  const skip = skipWithout(program, title)

  void test(`${watchers} watchers cost ${title} one, and outlast its crash`, { skip }, async (t) => {
    const member = await ServerProcess.start(t, { program: program! })
    const address = await startGrpcProxy(t, [member], ['--namespace=app/'])
    const [client, direct] = [clientOf(t, address), new GrpcClient(member.endpoint)]
    freeAfter(t, () => direct.close())
    const revisions = [await put(direct, 'app/key')]
    const ask = { key: 'key', startRevision: revisions[0]! }
    // Half of them are on one stream, and the rest on streams of ten.
    const asks = Array.from({ length: watchers / 2 }, (_, i) => ({ ...ask, fragment: i % 2 === 0 }))
    const many = Array.from({ length: watchers / 20 }, () => new Stream(client, asks.slice(0, 10)))
    const streams = [new Stream(client, asks), ...many]
    await assertEvents(streams, watchers, revisions)
    await eventually('one watcher', SOON_MS, async () => (await watchersAt(member)) === 1)
    const saved = await gauge(`http://${address}/proxy/metrics`, 'etcd_grpc_proxy_watchers_coalescing_total')
    assert.equal(saved, watchers - 1)

    await put(direct, 'key')
    revisions.push(await put(direct, 'app/key'))
    await member.kill()
    await member.start()
    await direct.connected()
    revisions.push(await eventually('a put', SOON_MS, () => put(direct, 'app/key')))
    await assertEvents(streams, watchers, revisions)
    await eventually('one watcher again', SOON_MS, async () => (await watchersAt(member)) === 1)

    // etcd 3.4.23 would respond at once, with the store's revision.
    const history = Array.from({ length: 50 }, () => put(direct, 'app/other'))
    const last = Math.max(...(await Promise.all(history)))
    const late = new Stream(client, [{ key: 'other', startRevision: 1 }])
    late.send(askForProgress)
    await eventually(
      'progress',
      SOON_MS,
      () => late.progress.length > 0 && late.revisions.get(0n)?.at(-1) === last,
    )
    assert.equal(late.overtaken, 0)

    // The previous values make this revision larger than a fragment.
    for (const key of ['a', 'b', 'c']) await put(direct, `app/large/${key}`, 'x'.repeat(800 * 1024))
    const large = { key: 'large/', rangeEnd: 'large0', prevKv: true }
    const both = [false, true].map((fragment) => new Stream(client, [{ ...large, fragment }]))
    await eventually('two watchers', SOON_MS, () => both.every((stream) => stream.revisions.size === 1))
    const range = { key: Buffer.from('app/large/'), rangeEnd: Buffer.from('app/large0') }
    const { revision } = (await direct.call(KVService.DeleteRange, range)).header!
    await eventually('the deletions', SOON_MS, () =>
      both.every((stream) => stream.revisions.get(0n)!.length === 3),
    )
    await assertEvents(both, 2, [revision, revision, revision])
    assert.deepEqual(
      both.map(({ fragments }) => fragments > 0),
      [false, true],
    )

    client.close()
    await eventually('no watcher', SOON_MS, async () => (await watchersAt(member)) === 0)
  })
}

void test('watchers that join or ask for progress during a burst get every event in order', async (t) => {
  const server = await ServerProcess.start(t)
  const address = await startGrpcProxy(t, [server])
  const grpc = new GrpcClient(server.endpoint)
  freeAfter(t, () => grpc.close())
  const ask = { key: 'k', startRevision: (await put(grpc, 'other')) + 1 }
  const join = (): Stream => new Stream(clientOf(t, address), [ask, ask, ask])
  const streams = Array.from({ length: 20 }, join)
  const revisions: number[] = []
  for (let round = 0; round < 10; round++) {
    const puts = Array.from({ length: 100 }, () => put(grpc, 'k', 'v'.repeat(round === 5 ? 15_000 : 100)))
    revisions.push(...(await Promise.all(puts)).toSorted((a, b) => a - b))
    streams[round]!.send({ requestUnion: { case: 'progressRequest', value: {} } })
    streams.push(join())
  }
  await assertEvents(streams, 90, revisions)
  await eventually('one watcher at the member', SOON_MS, async () => (await watchersAt(server)) === 1)
  await assertEvents(streams, 90, [...revisions, await put(grpc, 'k')])
})

void test('the tokens of one user share a watcher, and a member checks each of them', async (t) => {
  const member = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS] })
  const client = clientOf(t, await startGrpcProxy(t, [member]))
  const root = new GrpcClient(member.endpoint)
  freeAfter(t, () => root.close())
  await addRole(root, 'reader', [['READ', 'key']])
  for (const name of ['alice', 'bob']) await addUser(root, name, 'reader')
  await addUser(root, 'eve')
  await enableAuth(root)
  const watch = async (token?: string): Promise<Stream> => {
    const stream = new Stream(client, [{ key: 'key' }], token === undefined ? {} : { token })
    await eventually('a response', SOON_MS, () => stream.revisions.size + stream.rejections.length > 0)
    return stream
  }
  const aliceToken = await signIn(root, 'alice')
  const alice = [await watch(aliceToken), await watch(await signIn(root, 'alice'))]
  const bob = [await watch(await signIn(root, 'bob')), await watch(await signIn(root, 'bob'))]
  await eventually('one watcher for each user', SOON_MS, async () => (await watchersAt(member)) === 2)

  await root.call(AuthService.UserRevokeRole, { name: 'alice', role: 'reader' })
  const rejected = [await watch(aliceToken), await watch(await signIn(root, 'eve')), await watch()]
  await root.call(AuthService.UserChangePassword, { name: 'alice', password: 'new' })
  rejected.push(await watch(aliceToken))
  assert.deepEqual(
    rejected.map(({ rejections }) => rejections.map((reason) => reason.split(': ').at(-1))),
    [['permission denied'], ['permission denied'], ['user name is empty'], ['invalid auth token']],
  )

  // One does not read, so it falls behind. It resumes with its own token.
  bob[0]!.call.pause(true)
  const revisions = []
  while (revisions.length < 16) revisions.push(await put(root, 'key', 'x'.repeat(1024 * 1024)))
  await assertEvents([bob[1]!], 1, revisions)
  bob[0]!.call.pause(false)
  await assertEvents([bob[0]!], 1, revisions)
  for (const stream of alice) {
    await eventually('the end of the stream', SOON_MS, () => stream.end !== undefined)
    assert.match(stream.end!, /^14 cannot resume a watcher: .*(permission denied|invalid auth token)/)
    assert.deepEqual(stream.revisions.get(0n), [])
  }
  assert.deepEqual(
    rejected.flatMap((stream) => [...stream.revisions]),
    [],
  )
  await eventually('one watcher', SOON_MS, async () => (await watchersAt(member)) === 1)
})

void test('a limit on streams, a compaction and a member without a leader', async (t) => {
  const cluster = await ClusterProcess.start(t, { links: true, flags: ['--max-concurrent-streams=10'] })
  const client = clientOf(t, await startGrpcProxy(t, cluster.members))
  const [isolated, healthy] = await cluster.followers()
  const direct = new GrpcClient(healthy!.endpoint)
  freeAfter(t, () => direct.close())
  // More ranges than one connection to each member can carry.
  const watch = async (prefix: string): Promise<Stream> => {
    const asks = Array.from({ length: 40 }, (_, i) => ({ key: 'key', rangeEnd: `key${prefix}${i}` }))
    const stream = new Stream(client, asks, { hasleader: 'true' })
    await eventually(
      'the watchers',
      SOON_MS,
      () => stream.revisions.size === asks.length || stream.end !== undefined,
    )
    return stream
  }
  const streams = [await watch('a'), await watch('b')]

  // The shared watcher of this range has seen nothing since before the compaction.
  const startRevision = await put(direct, 'other')
  await direct.call(KVService.Compact, { revision: BigInt(await put(direct, 'other')), physical: true })
  await cluster.settled()
  const late = new Stream(client, [{ key: 'key', rangeEnd: 'keya0', startRevision }], { hasleader: 'true' })
  await eventually('the cancellation', SOON_MS, () => late.rejections.length > 0)
  const revisions = [await put(direct, 'key')]
  await assertEvents(streams, 80, revisions)

  cluster.isolate(isolated!)
  await eventually('the loss of the leader', SOON_MS, async () => (await isolated!.status()).leader === 0n)
  const added = await watch('c')
  revisions.push(await put(direct, 'key'))
  await assertEvents([added], 40, revisions.slice(1))
  await assertEvents(streams, 80, revisions)
})

void test(
  `random watchers keep their guarantees while members are killed and compact (seed ${firstSeed})`,
  tier('long'),
  async (t) => {
    await underSeed(firstSeed, async () => {
      const random = new SeededRandom(firstSeed)
      const programs = [ourServer(), ourServer(), findEtcd('3.7')?.server ?? ourServer()]
      const flags = ['--watch-progress-notify-interval=300ms']
      const cluster = await ClusterProcess.start(t, { programs, flags })
      const address = await startGrpcProxy(t, cluster.members)
      const full = await watchEverything(t, cluster.members)
      const workload = Workload.start(t, {
        endpoints: () => cluster.members.filter(({ isUp }) => isUp).map(({ endpoint }) => endpoint),
        step: mixedSteps({ valueBytes: 200 }),
        clients: 4,
        seed: firstSeed,
      })
      await workload.acknowledged(20, SOON_MS)
      const compactions = new Compactions(t, full, { random: random.fork(), periodMs: 300, behindMax: 50 })

      // Few topics, so that most watchers have one to share.
      const topics = Array.from({ length: 4 }, () => randomAsk(random, 1, MIXED_KEYS))
      const recorders = Array.from({ length: 8 }, () => new WatchRecorder(t, { endpoints: () => [address] }))
      let begun = 0
      const begin = (recorder: WatchRecorder): void => {
        const now = full[0]!.watch.nextRevision
        const startRevision = random.chance(0.4) ? 0 : Math.max(1, now + random.between(-40, 10))
        const own = { startRevision, fragment: random.chance(0.5), progressNotify: random.chance(0.5) }
        recorder.watch(`watch ${begun++}`, { ...random.pick(topics), ...own })
      }
      for (const recorder of recorders) for (let i = 0; i < 4; i++) begin(recorder)
      const disturbing = setInterval(() => {
        const recorder = random.pick(recorders)
        if (random.chance(0.6)) return recorder.askForProgress()
        recorder.cancel(random.pick(recorder.watches.filter(({ isOver }) => !isOver)))
        begin(recorder)
      }, 10)
      t.after(() => clearInterval(disturbing))

      for (let round = 0; round < count({ ci: 1, local: 1 }); round++) {
        await workload.acknowledged(30, SOON_MS)
        const victim = random.pick(cluster.members)
        await victim.kill()
        await workload.acknowledged(30, SOON_MS)
        await victim.start()
      }
      await compactions.stop()
      await workload.stop()
      clearInterval(disturbing)

      const { revision: last } = await cluster.assertEqualHashes()
      const { recorder, watch } = full[0]!
      await recorder.until(`revision ${last}`, () => watch.nextRevision > last)
      const report = await checkTold(
        recorders,
        new WatchTruth(seenRevisions(watch.answers)),
        compactions.asked,
      )
      t.diagnostic(`${last} revisions; ${JSON.stringify(report)}`)
      assert.ok(report.events > 0 && report.progress > 0)
      assert.deepEqual(new Set(recorders.map(({ breaks }) => breaks)), new Set([0]))
      const atMembers = async (): Promise<number> =>
        (await Promise.all(cluster.members.map(({ server }) => watchersAt(server)))).reduce((a, b) => a + b)
      await eventually(
        'one watcher per topic',
        SOON_MS,
        async () => (await atMembers()) <= full.length + topics.length,
      )

      // A stream that requires a leader ends without one, and the others stay open.
      const client = clientOf(t, address)
      const strict = new Stream(client, [{ ...topics[0]!, startRevision: 0 }], { hasleader: 'true' })
      await eventually('the watcher', SOON_MS, () => strict.revisions.size === 1)
      await Promise.all(cluster.members.slice(1).map((member) => member.kill()))
      await eventually('the end of the stream', SOON_MS, () => strict.end !== undefined)
      assert.equal(strict.end, '14 etcdserver: no leader')
      assert.deepEqual(new Set(recorders.map(({ breaks }) => breaks)), new Set([0]))
    })
  },
)
