import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { type etcdserverpb as pb, etcdserverpb } from '@etcd-ts/api'
import { Code, MemoryBudget, MetadataList, type Status, type StreamCall } from '@etcd-ts/grpc'
import { MvccStore, WatchHub } from '@etcd-ts/mvcc'
import { systemClock } from '@etcd-ts/platform'
import { SeededRandom, SimBackendFile, SimClock, eventually } from '@etcd-ts/testkit'
import { Activity } from '../activity/activity.ts'
import { authParts } from '../../state-machine/auth/testing/auth-parts.ts'
import { createMetrics } from '../../common/metrics/index.ts'
import { type WatchStreamParts, WatchStream } from './watch-stream.ts'
import { WatchWriter } from './watch-writer.ts'

const BUDGET_BYTES = 1_000_000

const rethrow = (error: unknown): never => {
  throw error
}
const bytes = (text: string): Uint8Array => Buffer.from(text)
const text = (part: Uint8Array): string => Buffer.from(part).toString()

/** A stream as its service sees it; what is written is decoded, and its size kept. */
class TestCall implements StreamCall {
  readonly path = etcdserverpb.WatchService.Watch.path
  readonly metadata = MetadataList.empty
  readonly socket = undefined
  readonly bufferedBytes = 0
  readonly reader = {
    connection: this as object,
    waitingBytes: 0,
    waitingCalls: 0,
    isReading: true,
    acceptsAnySize: false,
    ended: false,
  }
  ended = false
  onCancel: StreamCall['onCancel']
  onMessage: StreamCall['onMessage']
  onHalfClose: StreamCall['onHalfClose']
  onDrain: StreamCall['onDrain']
  readonly received: pb.WatchResponse[] = []
  readonly sizes: number[] = []
  status: Status | undefined
  isPaused = false
  heldBytes = 0
  /** What `write` answers. */
  accepts = true

  remainingMs(): undefined {
    return undefined
  }

  hold(bytes: number): void {
    this.heldBytes += bytes
  }

  setHeader(): void {
    assert.fail('not used')
  }

  setTrailer(): void {
    assert.fail('not used')
  }

  pause(paused: boolean): void {
    this.isPaused = paused
  }

  write(message: Uint8Array, start = 0, end = message.length): boolean {
    assert.ok(!this.ended)
    this.received.push(etcdserverpb.WatchResponse.decode(Uint8Array.from(message.subarray(start, end))))
    this.sizes.push(end - start)
    return this.accepts
  }

  end(status?: Status): void {
    this.ended = true
    this.status = status
  }

  /** The client creates a watcher. */
  create(request: pb.WatchCreateRequestInit): void {
    this.ask({ requestUnion: { case: 'createRequest', value: request } })
  }

  ask(request: pb.WatchRequestInit): void {
    assert.ok(!this.isPaused)
    this.onMessage?.(etcdserverpb.WatchRequest.encode(request))
  }

  /** What came since the last look, without the headers. */
  take(): pb.WatchResponse[] {
    return this.received.splice(0).map((response) => ({ ...response, header: undefined }))
  }
}

class Fixture {
  readonly clock = new SimClock()
  readonly metrics = createMetrics()
  readonly store: MvccStore
  readonly hub: WatchHub
  readonly parts: WatchStreamParts

  private constructor(store: MvccStore, budgetBytes: number) {
    const { clock, metrics } = this
    this.store = store
    this.hub = new WatchHub({ store, clock, onFailed: rethrow })
    const source = { memberId: 4n, cluster: { id: 3n }, loop: { term: 5 }, store }
    const auth = authParts({ clock })
    this.parts = {
      ...auth,
      activity: new Activity({ ...auth, clock, config: { warningApplyDurationMs: 100 } }),
      watches: this.hub,
      responseBudget: new MemoryBudget(Infinity, budgetBytes).responses,
      writer: new WatchWriter(source),
      clock,
      random: new SeededRandom(1),
      metrics,
      progressIntervalMs: 1000,
      fragmentBytes: 2000,
    }
  }

  static async open(budgetBytes = BUDGET_BYTES): Promise<Fixture> {
    const clock = systemClock
    const backend = new SimBackendFile().open({ clock, onWriteFailed: rethrow })
    return new Fixture(
      await MvccStore.open({ backend, clock, random: new SeededRandom(1), onFailed: rethrow }),
      budgetBytes,
    )
  }

  stream(call = new TestCall()): TestCall {
    void new WatchStream(call, this.parts)
    return call
  }

  put(key: string, value = ''): void {
    this.store.put(etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(value) }))
  }

  /** All that is to be done soon is done. */
  turn(): Promise<void> {
    return this.clock.advance(0)
  }
}

const keysOf = (response: Pick<pb.WatchResponse, 'events'>): string[] =>
  response.events.map(({ kv }) => text(kv!.key))

void test('headers, and ids of any size, are those of the watcher', async () => {
  const fixture = await Fixture.open()
  const call = fixture.stream()
  const ids = [0n, 1n, 127n, 128n, 2n ** 32n, 2n ** 63n - 1n, -1n, -(2n ** 63n)]
  for (const watchId of ids) call.create({ key: bytes('a'), watchId })
  assert.deepEqual(
    call.take().map(({ watchId, created }) => ({ watchId, created })),
    ids.map((watchId) => ({ watchId, created: true })),
  )
  fixture.put('a')
  await fixture.turn()
  for (const { header } of call.received)
    assert.deepEqual(header, { clusterId: 3n, memberId: 4n, revision: 2, raftTerm: 5 })
  assert.deepEqual(new Set(call.take().map(({ watchId }) => watchId)), new Set(ids))
})

// The keys `old`, `other`, `recent` and `latest` change at the revisions 2 to 5, and the store is compacted at 4.
// prettier-ignore
for (const { name, key, options = {}, accepts = true, revisions } of [
  { name: 'whose start is compacted', key: 'quiet', revisions: [5] },
  { name: 'whose last event is compacted', key: 'old', revisions: [5] },
  { name: 'that can resume at the compaction', key: 'other', revisions: [] },
  { name: 'that can resume', key: 'recent', revisions: [] },
  { name: 'that has asked for notifications', key: 'recent', options: { progressNotify: true }, revisions: [5] },
  { name: 'that has an event of the current revision', key: 'latest', options: { progressNotify: true }, revisions: [] },
  { name: 'that starts in the future', key: 'quiet', options: { startRevision: 9n, progressNotify: true }, revisions: [] },
  { name: 'that lacks an event', key: 'recent', options: { progressNotify: true }, accepts: false, revisions: [] },
])
  void test(`a watcher ${name} gets ${revisions.length > 0 ? 'a' : 'no'} last progress notification`, async () => {
    const fixture = await Fixture.open()
    const call = Object.assign(new TestCall(), { accepts })
    const stream = new WatchStream(call, fixture.parts)
    call.create({ key: bytes(key), ...options })
    for (const each of ['old', 'other', 'recent', 'latest']) fixture.put(each)
    await fixture.turn()
    // A compaction waits for a full stream for 3 s, on the fixture's clock.
    await Promise.all([fixture.store.compact(4n), fixture.clock.advance(accepts ? 0 : 3000)])
    call.take()
    stream.sendLastProgress()
    assert.deepEqual(call.received.map(({ header }) => header!.revision), revisions)
  })

void describe('what is too much', () => {
  void test('a watcher and its keys are charged to the call until it is cancelled', async () => {
    const call = (await Fixture.open()).stream()
    call.create({ key: Buffer.alloc(100_000, 'a'), rangeEnd: Buffer.alloc(100_000, 'b') })
    assert.ok(call.heldBytes > 200_000)
    call.ask({ requestUnion: { case: 'cancelRequest', value: { watchId: 0n } } })
    assert.equal(call.heldBytes, 0)
  })

  void test('the id of a compacted watcher is charged until it is cancelled', async () => {
    const fixture = await Fixture.open()
    for (const value of ['1', '2']) fixture.put('a', value)
    await fixture.store.compact(3n)
    const call = fixture.stream()
    call.create({ key: bytes('a'), startRevision: 1n })
    await fixture.clock.advance(1000)
    assert.ok(call.take().at(-1)!.canceled && call.heldBytes > 0)
    call.ask({ requestUnion: { case: 'cancelRequest', value: { watchId: 0n } } })
    assert.equal(call.heldBytes, 0)
  })

  void test('a client that does not read is not listened to, and gets what it missed when it does', async () => {
    const fixture = await Fixture.open()
    const [slow, other] = [fixture.stream(), fixture.stream()]
    for (const call of [slow, other]) {
      call.create({ key: bytes('a') })
      call.take()
    }
    slow.accepts = false
    for (const value of ['1', '2', '3']) {
      fixture.put('a', value)
      await fixture.turn()
    }
    const values = (call: TestCall): string[][] =>
      call.take().map(({ events }) => events.map(({ kv }) => text(kv!.value)))
    assert.deepEqual(values(slow), [['1']])
    assert.deepEqual(values(other), [['1'], ['2'], ['3']])
    assert.ok(slow.isPaused && !other.isPaused)
    assert.equal(fixture.hub.behind, 1)
    slow.accepts = true
    slow.onDrain?.()
    await fixture.turn()
    assert.ok(!slow.isPaused)
    assert.deepEqual(values(slow), [['2'], ['3']])
    assert.equal(fixture.hub.behind, 0)
  })

  void test('a full stream takes a large batch for all its watchers, and then nothing', async () => {
    const fixture = await Fixture.open()
    const call = fixture.stream()
    for (let i = 0; i < 3; i++) call.create({ key: bytes('k') })
    call.take()
    call.accepts = false
    for (const responses of [3, 0]) {
      fixture.put('k', 'v'.repeat(100_000))
      await fixture.turn()
      assert.equal(call.take().length, responses)
    }
  })

  for (const keys of [2, 1500]) {
    void test(`a large response with ${keys} events waits while unread responses take up the budget`, async () => {
      const fixture = await Fixture.open()
      const { responseBudget } = fixture.parts
      const all = { key: bytes('k'), rangeEnd: bytes('l') }
      for (let i = 0; i < keys; i++) fixture.put(`k${i}`, 'v'.repeat(1_500_000 / keys))
      const unread = { heldBytes: 0 }
      responseBudget.unsent.count(unread, BUDGET_BYTES)
      const { revision } = fixture.store.deleteRange(etcdserverpb.DeleteRangeRequest.create(all))
      const [large, small] = [true, false].map((prevKv) => {
        const call = fixture.stream()
        call.create({ ...all, prevKv, startRevision: BigInt(revision) })
        call.take()
        return call.received
      })
      const received = (responses: pb.WatchResponse[]): Promise<number> =>
        eventually('a response', 60_000, () => fixture.turn().then(() => responses[0]?.events.length))
      assert.equal(await received(small!), keys)
      assert.deepEqual([large!.length, responseBudget.isContended], [0, true])
      responseBudget.unsent.count(unread, -BUDGET_BYTES)
      assert.equal(await received(large!), keys)
      assert.equal(responseBudget.unsent.totalBytes, 0)
    })
  }

  void test('nor is one whose answers to requests wait', async () => {
    const fixture = await Fixture.open()
    const call = fixture.stream()
    call.accepts = false
    call.create({ key: bytes('a') })
    assert.ok(call.isPaused)
    fixture.put('a')
    await fixture.turn()
    assert.deepEqual(
      call.take().map(({ created }) => created),
      [true],
    )
    call.onDrain?.()
    await fixture.turn()
    assert.deepEqual(call.take().map(keysOf), [['a']])
  })

  for (const fragment of [true, false]) {
    void test(`a large response is ${fragment ? 'split for who wants that' : 'sent whole'}`, async () => {
      const fixture = await Fixture.open()
      const call = fixture.stream()
      call.create({ key: bytes('k'), rangeEnd: bytes('l'), fragment, watchId: -1n })
      call.received.length = call.sizes.length = 0
      const sizes = [10, 700, 700, 700, 3000, 10, 10, 1900, 1900]
      const success = sizes.map((size, i): pb.RequestOp => {
        const put = etcdserverpb.PutRequest.create({ key: bytes(`k${i}`), value: new Uint8Array(size) })
        return { request: { case: 'requestPut', value: put } }
      })
      fixture.store.txn(etcdserverpb.TxnRequest.create({ success }))
      await fixture.turn()
      assert.deepEqual(new Set(call.received.map(({ watchId, header }) => `${watchId} ${header?.revision}`)), new Set(['-1 2'])) // prettier-ignore
      assert.deepEqual(
        call.received.map(keysOf),
        fragment
          ? [['k0', 'k1', 'k2'], ['k3'], ['k4'], ['k5', 'k6'], ['k7'], ['k8']]
          : [['k0', 'k1', 'k2', 'k3', 'k4', 'k5', 'k6', 'k7', 'k8']],
      )
      const more = call.received.map((response) => response.fragment)
      assert.deepEqual(more, fragment ? [true, true, true, true, true, false] : [false])
      if (fragment) {
        for (const [i, { events }] of call.received.entries())
          assert.ok(call.sizes[i]! < 2000 || events.length === 1)
        fixture.put('k', 'x'.repeat(3000))
        await fixture.turn()
        assert.equal(call.received.at(-1)?.fragment, false)
      }
    })
  }
})

void describe('a watcher that catches up', () => {
  const MIB = 1024 * 1024
  const replay = { key: bytes('k'), startRevision: 1n }
  const sizesOf = (call: TestCall): number[] =>
    call.received.flatMap(({ events }) => (events.length > 0 ? [events.length] : []))

  /** Each revision has a value of 100,000 bytes. */
  async function withHistory(revisions: number, budgetMebibytes = 256): Promise<Fixture> {
    const fixture = await Fixture.open(budgetMebibytes * MIB)
    for (let i = 0; i < revisions; i++) fixture.put('k', 'v'.repeat(100_000))
    return fixture
  }

  function takeMemory({ parts }: Fixture, mebibytes: number): void {
    for (let i = 0; i < 2 * mebibytes; i++) parts.responseBudget.unsent.count({ heldBytes: 0 }, MIB / 2)
  }

  /** Leaves a response that is not complete on a full stream. */
  async function stalled(fixture: Fixture): Promise<TestCall> {
    const call = fixture.stream()
    call.create(replay)
    call.accepts = false
    await fixture.turn()
    assert.deepEqual(sizesOf(call), [41])
    assert.ok(fixture.parts.responseBudget.unsent.totalBytes > 0)
    call.accepts = true
    return call
  }

  for (const [prevKv, sizes] of [
    [false, [41, 41, 18]],
    [true, [21, 20, 20, 20, 19]],
  ] as const) {
    void test(`gets responses below 4 MiB ${prevKv ? 'with' : 'without'} the previous values`, async () => {
      const fixture = await withHistory(100)
      const call = fixture.stream()
      call.create({ ...replay, prevKv })
      await fixture.turn()
      assert.deepEqual(sizesOf(call), sizes)
      assert.deepEqual(new Set(call.received.map(({ header }) => header!.revision)), new Set([101]))
      assert.equal(fixture.parts.responseBudget.unsent.totalBytes, 0)
    })
  }

  void test('gets a response of exactly the size that clients accept, and no larger one', async () => {
    for (const [extraBytes, sizes] of [
      [0, [2]],
      [200, [1, 1]],
    ] as const) {
      const fixture = await withHistory(0)
      fixture.put('k', 'v'.repeat(2 * MIB - 150))
      fixture.put('k', 'v'.repeat(2 * MIB + extraBytes))
      const call = fixture.stream()
      call.create({ ...replay, watchId: -2n })
      await fixture.turn()
      assert.deepEqual(sizesOf(call), sizes)
      assert.ok(Math.max(...call.sizes) <= 4 * MIB)
    }
  })

  void test('is charged for all that has been collected for it', async () => {
    const fixture = await withHistory(30)
    const call = fixture.stream()
    const write = call.write.bind(call)
    call.create(replay)
    let chargedBytes = 0
    call.write = (...message) => {
      chargedBytes = fixture.parts.responseBudget.unsent.totalBytes
      return write(...message)
    }
    await fixture.turn()
    assert.deepEqual(sizesOf(call), [30])
    // The last batch, with three revisions, is sent as soon as it is read.
    assert.ok(chargedBytes > 27 * 100_000)
    assert.equal(fixture.parts.responseBudget.unsent.totalBytes, 0)
  })

  void test('gets no copy of a small response once a quarter of the room is taken', async () => {
    const fixture = await withHistory(0)
    for (let i = 0; i < 600; i++) fixture.put('k', 'v'.repeat(50))
    for (let i = 0; i < 5000; i++) fixture.put('other')
    takeMemory(fixture, 64)
    let shared = 0
    const writeChunks = (): boolean => {
      shared++
      return false
    }
    const call = Object.assign(new TestCall(), { writeChunks })
    fixture.stream(call)
    for (let i = 0; i < 20; i++) call.create(replay)
    while (fixture.hub.behind > 0) await fixture.clock.advance(10)
    assert.deepEqual([sizesOf(call), shared], [[], 20])
  })

  for (const { mebibytes, watchers, sizes } of [
    { mebibytes: 256, watchers: 1, sizes: [100] },
    { mebibytes: 256, watchers: 8, sizes: [100] },
    { mebibytes: 16, watchers: 1, sizes: [83, 17] },
    { mebibytes: 4, watchers: 1, sizes: [41, 41, 18] },
  ]) {
    void test(`in JSON, as one of ${watchers}, gets ${sizes.length} responses with room for ${mebibytes} MiB`, async () => {
      const fixture = await withHistory(100, mebibytes)
      const call = new TestCall()
      call.reader.acceptsAnySize = true
      fixture.stream(call)
      for (let i = 0; i < watchers; i++) call.create(replay)
      await fixture.turn()
      assert.deepEqual(sizesOf(call), Array.from({ length: watchers }, () => sizes).flat())
    })
  }

  void test('in JSON, shares half of the room with the other watchers of its stream', async () => {
    const fixture = await withHistory(100, 16)
    const call = new TestCall()
    call.reader.acceptsAnySize = true
    fixture.stream(call)
    for (let i = 0; i < 8; i++) call.create(replay)
    await fixture.turn()
    const first = sizesOf(call)[0]!
    assert.ok(first < 20, `${first} events`)
  })

  void test('gets smaller responses while memory is short', async () => {
    const fixture = await withHistory(12)
    takeMemory(fixture, 128)
    const call = fixture.stream()
    call.create(replay)
    await fixture.turn()
    assert.deepEqual(sizesOf(call), [3, 3, 3, 3])
  })

  void test('gets what was collected for it if it has to wait for memory', async () => {
    const fixture = await withHistory(60)
    const call = await stalled(fixture)
    takeMemory(fixture, 512)
    call.onDrain!()
    await fixture.turn()
    assert.deepEqual(sizesOf(call), [41, 1])
    assert.equal(fixture.parts.responseBudget.unsent.totalBytes, 512 * MIB)
  })

  void test('gets its history although new revisions keep it behind', async () => {
    const fixture = await withHistory(45)
    const call = await stalled(fixture)
    for (let i = 0; i < 9; i++) fixture.put('k', 'v'.repeat(100_000))
    call.onDrain!()
    await fixture.turn()
    assert.deepEqual(
      call.received.slice(1).map(({ header, events }) => [header!.revision, events.length]),
      [
        [46, 41],
        [46, 4],
        [55, 9],
      ],
    )
  })

  for (const [name, end] of Object.entries({
    'is cancelled': (call) => call.ask({ requestUnion: { case: 'cancelRequest', value: { watchId: 0n } } }),
    'loses its stream': (call) => call.onCancel!('disconnected'),
    'is compacted': (_, { store }) => void store.compact(61n),
  } satisfies Record<string, (call: TestCall, fixture: Fixture) => void>)) {
    void test(`holds no memory once it ${name}`, async () => {
      const fixture = await withHistory(60)
      const call = await stalled(fixture)
      call.isPaused = false
      end(call, fixture)
      call.onDrain!()
      await fixture.turn()
      assert.deepEqual(sizesOf(call), [41])
      assert.equal(fixture.parts.responseBudget.unsent.totalBytes, 0)
    })
  }

  for (const [name, connection, isSplit] of [
    ['one connection', () => replay, true],
    ['their own connections', () => ({}), false],
  ] as const) {
    void test(`beside 31 others on ${name} ${isSplit ? 'gets' : 'does not get'} smaller responses`, async () => {
      const fixture = await withHistory(30)
      const calls = Array.from({ length: 32 }, () => new TestCall())
      for (const call of calls) {
        call.reader.connection = connection()
        fixture.stream(call).create(replay)
      }
      await fixture.turn()
      assert.equal(calls.flatMap(sizesOf).length > 32, isSplit)
    })
  }

  void test('shares 64 MiB with the others of its stream', async () => {
    const fixture = await withHistory(30)
    const call = fixture.stream()
    for (let i = 0; i < 32; i++) call.create(replay)
    await fixture.turn()
    assert.ok(sizesOf(call).length > 32)
    for (let id = 0n; id < 32n; id++) {
      const events = call.received.flatMap((response) => (response.watchId === id ? response.events : []))
      assert.deepEqual(
        events.map(({ kv }) => kv!.modRevision),
        Array.from({ length: 30 }, (_, i) => i + 2),
      )
    }
  })
})

void describe('a revision with thousands of events', () => {
  const names = Array.from({ length: 3000 }, (_, i) => `k${String(i).padStart(4, '0')}`)
  const all = { key: bytes('k'), rangeEnd: bytes('l') }

  /** A store with a put before the large revision, and one behind it. */
  async function deleted(): Promise<{ fixture: Fixture; startRevision: bigint }> {
    const fixture = await Fixture.open()
    for (const [i, name] of names.entries()) fixture.put(name, 'v'.repeat(i === 1500 ? 3000 : i % 50))
    const startRevision = BigInt(fixture.store.revision)
    fixture.store.deleteRange(etcdserverpb.DeleteRangeRequest.create(all))
    fixture.put('k0001')
    await fixture.store.hashKv(0n) // waits for the rows of the deletion
    return { fixture, startRevision }
  }

  async function caughtUp(fixture: Fixture): Promise<void> {
    while (fixture.hub.behind > 0) await fixture.turn()
  }

  void test('comes in one response, in its place, with what each watcher wants of it', async () => {
    const { fixture, startRevision } = await deleted()
    const told = [
      { ...all, startRevision },
      { ...all, startRevision, prevKv: true },
      { ...all, startRevision, filters: [etcdserverpb.FilterType.NODELETE] },
      { ...all, startRevision: startRevision + 2n },
      { key: bytes('k0001'), startRevision },
    ].map((request) => {
      const call = fixture.stream()
      call.create(request)
      call.take()
      return call.received
    })
    await caughtUp(fixture)
    const whole = [['k2999', ...names, 'k0001']]
    assert.deepEqual(
      told.map((responses) => responses.map(keysOf)),
      [whole, whole, [['k2999', 'k0001']], [['k0001']], [['k0001', 'k0001']]],
    )
    assert.ok(told[0]![0]!.events.every(({ prevKv }) => prevKv === undefined))
    assert.deepEqual(
      told[1]![0]!.events.slice(1, -1).map(({ prevKv }) => text(prevKv!.key)),
      names,
    )
  })

  void test('comes before the progress that names it, and has its own revision in the header', async () => {
    const fixture = await Fixture.open()
    for (const name of names) fixture.put(name)
    const [inside, outside, past] = [fixture.stream(), fixture.stream(), fixture.stream()]
    inside.create({ ...all, progressNotify: true })
    outside.create({ key: bytes('a') })
    const { revision } = fixture.store.deleteRange(etcdserverpb.DeleteRangeRequest.create(all))
    fixture.put('z')
    past.create({ ...all, startRevision: BigInt(revision) })
    for (const call of [inside, inside, outside, past])
      call.ask({ requestUnion: { case: 'progressRequest', value: {} } })
    /** `ID:EVENTS@REVISION`, counted from the deletion. */
    const shown = ({ received }: TestCall): string[] =>
      received
        .slice(1)
        .map(({ watchId, events, header }) => `${watchId}:${events.length}@${header!.revision - revision}`)
    assert.deepEqual([inside, outside, past].map(shown), [[], ['-1:0@1'], []])
    await fixture.store.hashKv(0n)
    await caughtUp(fixture)
    await fixture.turn()
    assert.deepEqual([inside, past].map(shown), [['0:3000@0', '-1:0@1'], ['0:3000@1']])
  })

  void test('waits for a client that does not read', async () => {
    const { fixture, startRevision } = await deleted()
    const call = fixture.stream()
    for (const watchId of [1n, 2n]) call.create({ ...all, watchId, startRevision: startRevision + 1n })
    call.take()
    call.accepts = false
    while (call.received.length === 0) await fixture.turn()
    assert.deepEqual(call.take().map(keysOf), [[...names, 'k0001']])
    call.accepts = true
    call.onDrain?.()
    await caughtUp(fixture)
    assert.deepEqual(call.received.filter(({ watchId }) => watchId === 2n).map(keysOf), [[...names, 'k0001']])
  })

  void test('comes in fragments that are as full as they may be', async () => {
    const { fixture, startRevision } = await deleted()
    const call = fixture.stream()
    call.create({ ...all, startRevision: startRevision + 1n, prevKv: true, fragment: true })
    call.received.length = call.sizes.length = 0
    await caughtUp(fixture)
    const fragments = call.received
    assert.deepEqual(fragments.flatMap(keysOf), [...names, 'k0001'])
    for (const [i, { events, fragment }] of fragments.entries()) {
      assert.equal(fragment, i < fragments.length - 1)
      assert.ok(call.sizes[i]! < 2000 || events.length === 1)
      const isCut = !fragment || keysOf(fragments[i + 1]!)[0] === 'k1500'
      assert.ok(call.sizes[i]! > 1800 || isCut)
    }
  })
})

void test('progress is told now and then to those who want it and have heard nothing', async () => {
  const fixture = await Fixture.open()
  const { clock } = fixture
  const call = fixture.stream()
  call.create({ key: bytes('a'), progressNotify: true })
  call.create({ key: bytes('b'), progressNotify: true })
  call.create({ key: bytes('c') })
  call.create({ key: bytes('d'), progressNotify: true, startRevision: 3n })
  call.create({ key: bytes('d'), progressNotify: true, startRevision: 4n })
  call.take()
  /** Of those who are told nothing else: `ID@REVISION`. */
  const told = (): string[] =>
    call.received.splice(0).flatMap(({ header, watchId, events }) => {
      return events.length > 0 ? [] : [`${watchId}@${header?.revision}`]
    })
  await clock.advance(999)
  assert.deepEqual(told(), [])
  fixture.put('a')
  await clock.advance(101) // the interval may be longer by a tenth
  assert.deepEqual(told(), ['1@2', '3@2'])
  await clock.advance(899)
  assert.deepEqual(told(), [])
  fixture.put('x')
  await clock.advance(201)
  assert.deepEqual(told(), ['0@3', '1@3', '3@3', '4@3'])
  // Nobody is told of progress before what is still to be told.
  fixture.put('a')
  await clock.advance(1100)
  assert.deepEqual(told(), ['1@4', '3@4', '4@4'])
  call.onCancel?.('cancelled')
  await clock.advance(10_000)
  assert.deepEqual(told(), [])
  assert.equal(clock.untilNextMs(), undefined)
})

void test('a full stream is not told of progress before what it has missed', async () => {
  const fixture = await Fixture.open()
  const call = fixture.stream()
  call.create({ key: bytes('a'), progressNotify: true })
  call.accepts = false
  for (let i = 0; i < 3; i++) {
    fixture.put('a')
    await fixture.turn()
  }
  await fixture.clock.advance(5000)
  assert.deepEqual(
    call.take().map(({ events }) => events.length),
    [0, 1],
  )
})

void test('progress notifications do not pile up for a client that does not read', async () => {
  const fixture = await Fixture.open()
  const call = fixture.stream()
  call.create({ key: bytes('a'), progressNotify: true })
  call.take()
  call.accepts = false
  await fixture.clock.advance(10_000)
  assert.equal(call.take().length, 1)
  call.onDrain?.()
  await fixture.clock.advance(1100)
  assert.equal(call.take().length, 1)
})

void test('the send metrics show how long a response waited for its client', async () => {
  const fixture = await Fixture.open()
  const call = fixture.stream()
  call.create({ key: bytes('a'), progressNotify: true })
  call.accepts = false
  fixture.put('a')
  fixture.put('a')
  await fixture.turn()
  await fixture.clock.advance(1500)
  call.accepts = true
  call.onDrain?.()
  fixture.put('a')
  await fixture.turn()
  const { eventsSeconds, perEventSeconds, controlSeconds, progressSeconds } = fixture.metrics.watchSends
  assert.deepEqual(
    [eventsSeconds, perEventSeconds, controlSeconds, progressSeconds].map(({ counts, sum }) => ({
      count: counts.reduce((all, count) => all + count),
      sum,
    })),
    [
      { count: 3, sum: 1.5 },
      { count: 3, sum: 1.5 },
      { count: 1, sum: 0 },
      { count: 1, sum: 0 },
    ],
  )
})

void test('a stream ends with its client, or with a message that is none', async () => {
  const fixture = await Fixture.open()
  const { mvcc } = fixture.metrics
  fixture.put('a')
  const [first, second] = [fixture.stream(), fixture.stream()]
  for (const call of [first, second]) {
    for (let i = 0; i < 3; i++) call.create({ key: bytes('a'), rangeEnd: bytes('b'), startRevision: 1n })
    call.take()
  }
  assert.deepEqual([mvcc.watchStreams, fixture.hub.watchers, fixture.hub.behind], [2, 6, 6])
  first.onCancel?.('disconnected')
  assert.deepEqual([mvcc.watchStreams, fixture.hub.watchers, fixture.hub.behind], [1, 3, 3])
  second.onMessage?.(Uint8Array.of(0xff))
  assert.equal(second.status?.code, Code.Internal)
  assert.deepEqual([mvcc.watchStreams, fixture.hub.watchers, fixture.hub.behind], [0, 0, 0])
  fixture.put('a')
  await fixture.turn()
  assert.deepEqual([...first.take(), ...second.take()], [])
  const third = new TestCall()
  const stream = new WatchStream(third, fixture.parts)
  third.create({ key: bytes('a') })
  stream.overflowed()
  assert.equal(third.status?.code, Code.ResourceExhausted)
  assert.deepEqual([mvcc.watchStreams, fixture.hub.watchers], [0, 0])
})
