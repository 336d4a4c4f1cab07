import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { mvccpb } from '@etcd-ts/api'
import { systemClock } from '@etcd-ts/platform'
import { type Scope, eventually } from '@etcd-ts/testkit'
import { WATCHER_WAIT_MS_MAX } from '../maintenance/compaction.ts'
import type { MvccStore } from '../store.ts'
import { TestStore, bytes, deleteRequest, putOp, putRequest, txnRequest } from '../testing/test-store.ts'
import { TurnClock, eventsOf } from '../testing/watches.ts'
import { Wants, type WatchBatch } from './event.ts'
import { GRACE_MS, WatchHub } from './watch-hub.ts'
import { WatchReceiver, Watcher } from './watcher.ts'

/** Events as `KEY@REVISION`, `-KEY@REVISION` for a deletion, with `<VALUE` for what was there before. */
function show(batch: WatchBatch): string {
  const shown = eventsOf(batch).map(({ type, kv, prevKv }) => {
    const key = Buffer.from(kv!.key).toString('latin1')
    const before = prevKv === undefined ? '' : `<${Buffer.from(prevKv.value).toString('latin1')}`
    return `${type === mvccpb.EventType.DELETE ? '-' : ''}${key}@${kv!.modRevision}${before}`
  })
  return shown.join(' ')
}

class Receiver extends WatchReceiver {
  readonly got: string[] = []
  readonly batches: WatchBatch[] = []
  /** It is full after so many batches. */
  room = Infinity
  resumes = 0

  override send(_watcher: Watcher, batch: WatchBatch): boolean {
    this.batches.push(batch)
    if (batch.count < 10) this.got.push(show(batch))
    return --this.room > 0
  }

  override compacted(_watcher: Watcher, revision: number): void {
    this.got.push(`compacted ${revision}`)
  }

  override overflowed(): void {
    assert.fail('nothing here is that large')
  }

  override resumed(): void {
    this.resumes++
  }
}

interface Fixture {
  readonly store: MvccStore
  readonly hub: WatchHub
  readonly clock: TurnClock
  readonly receiver: Receiver
  readonly watch: (
    key: string,
    options?: { end?: string; start?: number; wants?: number; to?: Receiver },
  ) => Watcher
  readonly put: (...keys: string[]) => void
}

async function open(scope: Scope): Promise<Fixture> {
  const clock = new TurnClock()
  const { store } = await TestStore.open(scope, {
    clock: { ...systemClock, monotonicMs: () => clock.nowMs, setTimer: clock.setTimer.bind(clock) },
  })
  const onFailed = (error: unknown): never => {
    throw error
  }
  const hub = new WatchHub({ store, clock, onFailed })
  const receiver = new Receiver()
  return {
    store,
    hub,
    clock,
    receiver,
    watch(key, { end = '', start = 0, wants = 0, to = receiver } = {}) {
      const watcher = new Watcher(to, start, wants)
      hub.add(watcher, bytes(key), bytes(end))
      return watcher
    },
    put(...keys) {
      for (const key of keys) store.put(putRequest(key, `${key}${store.revision + 1}`))
    },
  }
}

void describe('synced watchers', () => {
  void test('get the changes of a turn in one batch, which those of one key share', async (context) => {
    const { hub, clock, receiver, watch, put } = await open(context)
    put('a')
    for (let i = 0; i < 3; i++) watch('a')
    put('a', 'b', 'a')
    assert.deepEqual(receiver.got, [])
    clock.turn()
    assert.deepEqual(receiver.got, ['a@3 a@5', 'a@3 a@5', 'a@3 a@5'])
    assert.ok(receiver.batches.every((batch) => batch === receiver.batches[0]))
    assert.equal(receiver.batches[0]!.revision, 5)
    assert.equal(hub.sent, 6)
    assert.equal(clock.turn(), false)
  })

  void test('of ranges get what is in their range', async (context) => {
    const { clock, watch, put } = await open(context)
    const [all, from, part] = [new Receiver(), new Receiver(), new Receiver()]
    watch('\0', { end: '\0', to: all })
    watch('b', { end: '\0', to: from })
    watch('b', { end: 'c', to: part })
    put('a', 'b', 'bz', 'c', '\xff\xff')
    clock.turn()
    assert.deepEqual(all.got, ['a@2 b@3 bz@4 c@5 \xff\xff@6'])
    assert.deepEqual(from.got, ['b@3 bz@4 c@5 \xff\xff@6'])
    assert.deepEqual(part.got, ['b@3 bz@4'])
  })

  void test('get what they want of it, and the pair before where they want that', async (context) => {
    const { store, clock, watch, put } = await open(context)
    const receivers = [0, Wants.noPut, Wants.noDelete, Wants.prevKv, Wants.noPut | Wants.noDelete].map(
      (wants) => {
        const to = new Receiver()
        watch('a', { wants, to })
        return to
      },
    )
    put('a', 'a')
    store.deleteRange(deleteRequest('a'))
    put('a')
    clock.turn()
    assert.deepEqual(
      receivers.map(({ got }) => got),
      [['a@2 a@3 -a@4 a@5'], ['-a@4'], ['a@2 a@3 a@5'], ['a@2 a@3<a2 -a@4<a3 a@5'], []],
    )
  })

  void test('with a start that is to come get nothing before it', async (context) => {
    const { clock, receiver, watch, put } = await open(context)
    watch('a', { start: 4 })
    put('a')
    clock.turn()
    put('a', 'a', 'a')
    clock.turn()
    assert.deepEqual(receiver.got, ['a@4 a@5'])
  })

  void test('a turn of much is told in batches that end between revisions', async (context) => {
    const { store, clock, receiver, watch } = await open(context)
    const sent = (): unknown[] =>
      receiver.batches.splice(0).map(({ count, revision }) => ({ count, revision }))
    const watcher = watch('a', { end: '\0', wants: Wants.prevKv })
    const value = 'x'.repeat(100_000)
    const three = txnRequest(['a', 'b', 'c'].map((key) => putOp(putRequest(key, value))))
    for (let i = 0; i < 3; i++) store.txn(three)
    store.put(putRequest('a'))
    store.put(putRequest('b'))
    clock.turn()
    assert.deepEqual(sent(), [
      { count: 3, revision: 2 },
      { count: 3, revision: 3 },
      { count: 3, revision: 4 },
      { count: 1, revision: 5 },
      { count: 1, revision: 6 },
    ])
    // What was there before is large, too, and a receiver may be full after each.
    for (const key of ['c', 'a', 'b']) store.put(putRequest(key, value))
    clock.turn()
    receiver.batches.length = 0
    for (let i = 0; i < 2; i++) for (const key of ['a', 'b', 'c']) store.put(putRequest(key))
    receiver.room = 1
    clock.turn()
    assert.deepEqual(sent(), [{ count: 1, revision: 10 }])
    assert.deepEqual([watcher.state, watcher.next], ['held', 11])
  })

  void test('may end while others are told', async (context) => {
    const { store, hub, clock, receiver, watch } = await open(context)
    const closing = new Receiver()
    const ended = [watch('a', { to: closing })]
    watch('a')
    ended.push(watch('a', { to: closing }), watch('a', { to: closing }))
    watch('a')
    let sent = 0
    closing.send = () => {
      sent++
      for (const watcher of ended) hub.remove(watcher)
      return true
    }
    // Of what takes two batches they get one.
    for (let i = 0; i < 2; i++) store.put(putRequest('a', 'x'.repeat(300_000)))
    clock.turn()
    assert.deepEqual(receiver.got, ['a@2', 'a@3', 'a@2', 'a@3'])
    assert.equal(sent, 1)
    assert.equal(hub.watchers, 2)
  })

  void test('that there is no time for are told in later turns', async (context) => {
    const { hub, clock, watch, put } = await open(context)
    const receivers = Array.from({ length: 500 }, () => new Receiver())
    for (const to of receivers) watch('a', { to })
    clock.lookMs = 1
    put('a', 'a')
    let turns = 0
    while (clock.turn()) {
      turns++
      // Four milliseconds of sixteen batches each, of which steps through history have as many again.
      assert.ok(receivers.filter(({ got }) => got.length > 0).length <= turns * 2 * 5 * 16)
    }
    assert.ok(turns > 3 && turns < 20, `${turns} turns`)
    for (const { got } of receivers) assert.deepEqual(got, ['a@2 a@3'])
    assert.equal(hub.behind, 0)
  })
})

function eventsPerResponse({ isCatchUp, parts, count }: WatchBatch): number[] {
  return isCatchUp || parts === undefined ? [count] : parts.map((part) => part.count)
}

void describe('watchers that are behind', () => {
  void test('read history, all of those in one place at once', async (context) => {
    const { store, hub, clock, watch, put } = await open(context)
    for (let i = 0; i < 2500; i++) put('a')
    let reads = 0
    const readChanges = store.readChanges.bind(store)
    store.readChanges = (...parameters) => {
      reads++
      return readChanges(...parameters)
    }
    const receivers = Array.from({ length: 50 }, () => new Receiver())
    for (const [i, to] of receivers.entries()) watch('a', { start: 1 + (i % 3), to })
    assert.equal(hub.behind, 50)
    while (clock.turn());
    assert.equal(reads, 3)
    for (const { batches } of receivers) {
      assert.deepEqual(
        batches.map(({ count, revision }) => ({ count, revision })).slice(1),
        [1000, 500].map((count) => ({ count, revision: 2501 })),
      )
    }
    assert.equal(hub.behind, 0)
    put('a')
    clock.turn()
    assert.deepEqual(receivers[0]!.got, ['a@2502'])
  })

  void test('by few events of their own do not read the history of other keys', async (context) => {
    const { store, hub, clock, receiver, watch, put } = await open(context)
    put('quiet', 'p/b', 'p/a', 'other', 'p/b')
    store.deleteRange(deleteRequest('p/a'))
    const reads = context.mock.method(store, 'readChanges').mock
    watch('quiet', { start: 3 })
    watch('q', { end: 'r', start: 3 })
    assert.equal(hub.behind, 0)
    watch('p/b', { start: 4, wants: Wants.prevKv })
    watch('p/', { end: 'p0', start: 3 })
    put('p/c')
    clock.turn()
    assert.deepEqual(receiver.got, ['p/b@6<p/b3', 'p/b@3 p/a@4 p/b@6 -p/a@7 p/c@8'])
    assert.equal(hub.behind, 0)
    assert.equal(reads.callCount(), 0)
  })

  void test('by many events share their reads even if they are created one at a time', async (context) => {
    const { store, hub, clock, receiver, watch, put } = await open(context)
    for (let i = 0; i < 600; i++) put('a')
    const reads = context.mock.method(store, 'readChanges').mock
    for (let i = 0; i < 300; i++) {
      const watcher = watch('a', { start: 2 })
      while (clock.turn());
      if (i === 0) assert.equal(hub.behind, 0)
      if (i === 50) hub.remove(watcher)
      assert.ok(hub.behind <= 110)
      clock.advance(1)
    }
    for (let i = 0; i < 20; i++) clock.advance(1)
    while (clock.turn());
    assert.equal(hub.behind, 0)
    assert.deepEqual(
      receiver.batches.map(({ count }) => count),
      Array(299).fill(600),
    )
    assert.ok(reads.callCount() < 40, `${reads.callCount()} reads`)
  })

  void test('are served one receiver after the other', async (context) => {
    const { clock, watch, put } = await open(context)
    for (let i = 0; i < 1000; i++) put('a', 'b')
    const order: number[] = []
    const receivers = [new Receiver(), new Receiver()]
    for (const [i, to] of receivers.entries()) context.mock.method(to, 'send', () => order.push(i) > 0)
    for (const key of ['a', 'b']) for (const to of receivers) watch(key, { start: 1, to })
    while (clock.turn());
    assert.deepEqual(order, [0, 0, 1, 1, 0, 0, 1, 1])
  })

  void test('at many different revisions share their reads of the history', async (context) => {
    const { store, hub, clock, watch, put } = await open(context)
    const spans = 60
    // A span ends after 256 KiB, so each of these revisions is one.
    for (let i = 0; i < spans; i++) store.put(putRequest('a', 'v'.repeat(256 * 1024)))
    put('b')
    const reads = context.mock.method(store, 'readChanges')
    for (let start = spans; start > 0; start -= 2) watch('a', { start, to: new Receiver() })
    while (clock.turn());
    assert.equal(hub.behind, 0)
    assert.ok(reads.mock.callCount() <= 2 * (spans + 1), `${reads.mock.callCount()} reads`)
  })

  void test('near the present do not wait for those that are far behind', async (context) => {
    const { store, hub, clock, receiver, watch } = await open(context)
    for (let i = 0; i < 20; i++) store.put(putRequest('a', 'v'.repeat(256 * 1024)))
    store.put(putRequest('b', 'v'.repeat(256 * 1024)))
    const far = new Receiver()
    for (let i = 0; i < 10; i++) watch('a', { start: 2, to: far })
    watch('b', { start: store.revision })
    clock.lookMs = 1
    while (receiver.got.length === 0) assert.ok(clock.turn())
    assert.ok(far.batches.length <= 3 * 10)
    assert.ok(hub.behind >= 10)
  })

  void test('are not displaced by thousands of ranges that are less far behind', async (context) => {
    const { store, hub, clock, watch, put } = await open(context)
    // A span ends after 3,000 rows.
    put(...Array.from({ length: 7000 }, () => 'z'))
    for (const key of ['x', 'y']) store.put(putRequest(key, 'v'.repeat(256 * 1024)))
    for (let i = 0; i < 2100; i++) watch('x', { end: `x${i}`, start: 6500, wants: Wants.noPut })
    for (let i = 0; i < 2100; i++) watch('y', { end: `y${i}`, start: 2, wants: Wants.noPut })
    const reads = context.mock.method(store, 'readChanges')
    clock.turn()
    clock.lookMs = 1
    while (clock.turn()) assert.ok(reads.mock.callCount() < 30)
    assert.equal(hub.behind, 0)
  })

  void test('read all of it, wherever a step ends', async (context) => {
    for (const count of [999, 1000, 1001, 1002]) {
      const { clock, receiver, watch, put } = await open(context)
      for (let i = 0; i < count; i++) put('a')
      watch('a', { start: 1 })
      while (clock.turn());
      put('a')
      while (clock.turn());
      assert.equal(
        receiver.batches.reduce((sum, batch) => sum + batch.count, 0),
        count + 1,
      )
    }
  })

  void test('because their receiver was full go on when it is not', async (context) => {
    const { hub, clock, receiver, watch, put } = await open(context)
    const other = new Receiver()
    watch('a')
    watch('a', { to: other })
    receiver.room = 1
    put('a')
    clock.turn()
    assert.equal(hub.behind, 0)
    put('a')
    clock.turn()
    put('a')
    clock.turn()
    assert.equal(hub.behind, 1)
    assert.equal(receiver.behind, 1)
    assert.deepEqual(receiver.got, ['a@2'])
    receiver.room = Infinity
    hub.resume(receiver)
    clock.turn()
    assert.equal(receiver.resumes, 1)
    assert.deepEqual(receiver.got, ['a@2', 'a@3 a@4'])
    assert.deepEqual(other.got, ['a@2', 'a@3', 'a@4'])
    assert.equal(receiver.behind, 0)
  })

  for (const { name, revisions, valueBytes, isMerged } of [
    {
      name: 'by less than a span still get a response per revision',
      revisions: 900,
      valueBytes: 0,
      isMerged: false,
    },
    {
      name: 'by a few large values still get a response per revision',
      revisions: 20,
      valueBytes: 50_000,
      isMerged: false,
    },
    {
      name: 'by more than a span get merged revisions',
      revisions: 2500,
      valueBytes: 0,
      isMerged: true,
    },
  ])
    void test(name, async (context) => {
      const { store, hub, clock, receiver, watch, put } = await open(context)
      watch('a')
      receiver.room = 1
      put('a')
      clock.turn()
      for (let i = 0; i < revisions; i++) store.put(putRequest('a', 'x'.repeat(valueBytes)))
      clock.turn()
      receiver.batches.length = 0
      receiver.room = Infinity
      hub.resume(receiver)
      while (clock.turn());
      const counts = receiver.batches.flatMap(eventsPerResponse)
      assert.equal(
        counts.reduce((sum, count) => sum + count),
        revisions,
      )
      assert.equal(counts.length < revisions, isMerged)
    })

  void test('by a few spans still get a response per revision if the receiver keeps filling up', async (context) => {
    const { store, hub, clock, receiver, watch } = await open(context)
    watch('a')
    receiver.isFull = true
    for (let i = 0; i < 100; i++) store.put(putRequest('a', 'x'.repeat(i % 10 === 0 ? 50_000 : 0)))
    clock.turn()
    while (receiver.isFull) {
      receiver.room = 1
      hub.resume(receiver)
      while (clock.turn());
    }
    assert.deepEqual(receiver.batches.flatMap(eventsPerResponse), Array<number>(100).fill(1))
  })

  void test('by many spans get merged revisions, although each span has few of theirs', async (context) => {
    const { hub, clock, receiver, watch, put } = await open(context)
    const keys = Array.from({ length: 20 }, (_, i) => `key${i}`)
    for (const key of keys) watch(key)
    receiver.isFull = true
    for (let i = 0; i < 500; i++) put(...keys)
    clock.turn()
    hub.resume(receiver)
    while (clock.turn());
    const responses = receiver.batches.flatMap(eventsPerResponse)
    assert.equal(
      responses.reduce((sum, count) => sum + count, 0),
      20 * 500,
    )
    assert.ok(responses.length < 20 * 150, `${responses.length} responses`)
  })

  void test('end when a compaction takes what they need, and not sooner', async (context) => {
    const { store, hub, clock, receiver, watch, put } = await open(context)
    put('a', 'a', 'a')
    await store.compact(3n)
    watch('a', { start: 2 })
    watch('a', { start: 3 })
    const held = new Receiver()
    held.room = 1
    watch('a', { to: held })
    put('a')
    while (clock.turn());
    assert.deepEqual(receiver.got.sort(), ['a@3 a@4 a@5', 'compacted 3'])
    put('a', 'a')
    clock.turn()
    clock.advance(GRACE_MS)
    await store.compact(6n)
    hub.resume(held)
    held.room = Infinity
    while (clock.turn());
    assert.deepEqual(held.got, ['a@5', 'a@6 a@7'])
    held.isFull = true
    put('a')
    clock.turn()
    put('a')
    clock.turn()
    clock.advance(GRACE_MS)
    await store.compact(9n)
    hub.resume(held)
    clock.turn()
    assert.deepEqual(held.got.slice(2), ['compacted 9'])
    assert.equal(hub.watchers, 1)
  })
})

void describe('a compaction', () => {
  /** A watcher that is held, and lacks revisions 3 and 4. */
  async function held(scope: Scope): Promise<Fixture> {
    const fixture = await open(scope)
    const { clock, receiver, watch, put } = fixture
    watch('a', { wants: Wants.prevKv })
    receiver.room = 1
    for (let i = 0; i < 3; i++) {
      put('a')
      clock.turn()
    }
    return fixture
  }

  void test('waits for a watcher at the barrier, although a later one has filled the receiver', async (context) => {
    const { store, hub, clock, receiver, watch, put } = await open(context)
    for (const key of ['a', 'b']) watch(key)
    receiver.room = 1
    for (let i = 0; i < 2; i++) {
      put('a')
      clock.turn()
    }
    receiver.room = 1
    hub.resume(receiver)
    hub.setBarrier(receiver)
    for (const key of ['b', 'other', 'other']) put(key)
    const compacted = store.compact(6n)
    put('a')
    while (clock.turn());
    await store.hashKv(0n) // time for it to begin
    receiver.room = Infinity
    hub.resume(receiver)
    hub.liftBarrier(receiver)
    while (clock.turn());
    await compacted
    assert.deepEqual(receiver.got.toSorted(), ['a@2', 'a@3', 'a@7', 'b@4'])
  })

  void test('in the turn of a change leaves its previous pair to synced watchers', async (context) => {
    const { store, clock, receiver, watch, put } = await open(context)
    put('a')
    watch('a', { wants: Wants.prevKv })
    put('a')
    const compacted = store.compact(3n)
    await store.hashKv(0n) // time for it to begin
    clock.turn()
    await compacted
    assert.deepEqual(receiver.got, ['a@3<a2'])
  })

  void test('waits for a client that reads again within the grace period, and for no new watcher', async (context) => {
    const { store, hub, clock, receiver, watch } = await held(context)
    clock.advance(GRACE_MS - 1)
    const compacted = store.compact(4n)
    await store.hashKv(0n)
    const late = new Receiver()
    watch('a', { start: 3, to: late })
    receiver.room = Infinity
    hub.resume(receiver)
    while (clock.turn());
    await compacted
    assert.deepEqual([receiver.got, late.got], [['a@2', 'a@3<a2 a@4<a3'], ['compacted 4']])
  })

  void test('does not wait longer, even if the client reads now and then', async (context) => {
    const { store, hub, clock, receiver } = await held(context)
    const compacted = store.compact(4n)
    for (let i = 0; i < 2; i++) {
      clock.advance(GRACE_MS / 2)
      receiver.resumed = () => (receiver.isFull = true) // another watcher has filled it
      hub.resume(receiver)
      while (clock.turn());
      assert.deepEqual(receiver.got, i === 0 ? ['a@2'] : ['a@2', 'compacted 4'])
    }
    await compacted
  })

  void test('waits for a limited time for a watcher that cannot keep up with the writes', async (context) => {
    const { store, hub, clock, receiver, watch, put } = await open(context)
    watch('a')
    receiver.room = 1
    for (let i = 0; i < 20_000; i++) {
      put('a')
      if (i === 0) clock.turn()
    }
    clock.turn()
    receiver.room = Infinity
    hub.resume(receiver)
    clock.turn()
    const { revision } = store
    const compacted = store.compact(BigInt(revision))
    await store.hashKv(0n)
    assert.equal(store.retainedRevision, -1)
    clock.advance(WATCHER_WAIT_MS_MAX)
    await eventually(
      'the end of the wait',
      10_000,
      async () => store.retainedRevision === revision || undefined,
    )
    while (clock.turn());
    await compacted
    assert.equal(receiver.got.at(-1), `compacted ${revision}`)
  })
})

void describe('during a large deletion', () => {
  const KEYS = 5000

  async function filled(scope: Scope): Promise<Fixture> {
    const fixture = await open(scope)
    for (let i = 0; i < KEYS; i++) fixture.put(`k${i}`)
    return fixture
  }

  void test('watchers of other keys do not wait for its rows, whenever they start', async (context) => {
    const { store, hub, clock, receiver, watch, put } = await filled(context)
    watch('a')
    watch('k1x')
    watch('k1x', { end: 'k1y' })
    watch('k', { end: 'l', to: new Receiver() })
    const { revision } = store.deleteRange(deleteRequest('k', 'l'))
    watch('a', { start: revision })
    assert.equal(hub.behind, 1)
    put('a')
    watch('a', { start: revision + 1 })
    while (clock.turn());
    assert.equal(store.readableUntil(0), revision - 1)
    assert.deepEqual(receiver.got, Array(3).fill(`a@${revision + 1}`))
  })

  void test('overlapping ranges take turns when their events do not fit into memory together', async (context) => {
    const { store, clock, watch } = await open(context)
    for (let i = 0; i < 1100; i++) store.put(putRequest(`k${i}`, 'v'.repeat(10_000)))
    const { revision } = store.deleteRange(deleteRequest('k', 'l'))
    const reads = context.mock.method(store, 'readChanges').mock
    const receivers = Array.from({ length: 8 }, () => new Receiver())
    for (const [i, to] of receivers.entries())
      watch('k', { end: `l${i}`, start: revision, wants: Wants.prevKv, to })
    while (clock.turn());
    assert.equal(reads.callCount(), 2)
    for (const { batches } of receivers)
      assert.deepEqual(
        batches.map(({ count }) => count),
        [1100],
      )
  })
})

void test('thousands of overlapping ranges get a busy turn from the history, some at a time', async (context) => {
  const { store, hub, clock, receiver, watch, put } = await open(context)
  const counts = new Map<Watcher, number>()
  receiver.send = (watcher, { count }) => Boolean(counts.set(watcher, (counts.get(watcher) ?? 0) + count))
  for (let i = 0; i < 2100; i++) watch('a', { end: `b${i}`, wants: Wants.noPut })
  for (let i = 0; i < 999; i++) put('a')
  store.deleteRange(deleteRequest('a'))
  const reads = context.mock.method(store, 'readChanges').mock
  hub.deliverPending()
  assert.equal(hub.behind, 2100)
  while (clock.turn());
  assert.equal(reads.callCount(), 2)
  assert.deepEqual([...counts.values()], Array(2100).fill(1))
})

void test('a revision that is too large for a message ends its watchers, and no others', async (context) => {
  const { store, hub, clock, receiver, watch, put } = await open(context)
  const overflowing = new Receiver()
  const watcher = watch('a', { to: overflowing, wants: Wants.prevKv })
  overflowing.overflowed = () => {
    overflowing.got.push('overflowed')
    hub.remove(watcher)
  }
  watch('a')
  put('a', 'a')
  // Only its length is looked at.
  store.pairBefore = () => Object.defineProperty(new Uint8Array(0), 'length', { value: 2 ** 31 })
  clock.turn()
  put('a')
  clock.turn()
  assert.deepEqual(overflowing.got, ['overflowed'])
  assert.deepEqual(receiver.got, ['a@2 a@3', 'a@4'])
})

void test('the store is not asked for changes when nobody watches', async (context) => {
  const { store, hub, clock, watch, put } = await open(context)
  const asked: boolean[] = []
  const setChangeListener = store.setChangeListener.bind(store)
  store.setChangeListener = (listener) => {
    asked.push(listener !== undefined)
    setChangeListener(listener)
  }
  const first = watch('a')
  const second = watch('b', { start: 1 })
  hub.remove(first)
  hub.remove(second)
  hub.remove(second)
  assert.deepEqual(asked, [true, false])
  put('a')
  while (clock.turn());
  assert.equal(hub.behind, 0)
})

void test('history that cannot be read is the end', async (context) => {
  const { store } = await TestStore.open(context)
  store.put(putRequest('a'))
  store.put(putRequest('a', 'v'.repeat(256 * 1024)))
  const clock = new TurnClock()
  const errors: unknown[] = []
  const hub = new WatchHub({ store, clock, onFailed: (error) => errors.push(error) })
  const broken = new Error('damaged')
  store.readChanges = () => {
    throw broken
  }
  hub.add(new Watcher(new Receiver(), 1, 0), bytes('a'), bytes(''))
  clock.turn()
  assert.deepEqual(errors, [broken])
  clock.turn() // it was scheduled before the failure
  assert.deepEqual(errors, [broken])
  assert.equal(clock.turn(), false)
})
