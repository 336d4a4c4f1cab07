// @tier ci
/**
 * Random watchers of a random history, against a list of all that happened: whatever a watcher's start, however often its
 * receiver is full, and whether or not the store is compacted or replaced meanwhile, it gets every event once, in order,
 * with all events of a revision in one batch; or it is told that a compaction has taken what it needs.
 *
 * That does not happen to a watcher that was synced, unless its receiver has been full for the whole grace period or the store
 * was replaced. Large changes are made in steps between everything else, and leave the watchers of other keys synced.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setImmediate as nextIteration } from 'node:timers/promises'
import { mvccpb } from '@etcd-ts/api'
import { importBbolt } from '@etcd-ts/backend'
import { Scheduler, type Task, runToCompletion } from '@etcd-ts/platform'
import {
  type Scope,
  SeededRandom,
  eventually,
  hasChosenSeed,
  makeTempDir,
  seeds,
  underSeed,
} from '@etcd-ts/testkit'
import type { MvccStore } from '../store.ts'
import { ColdDisk, DISK_KINDS } from '../testing/cold-disk.ts'
import {
  TestStore,
  bytes,
  deleteOp,
  deleteRequest,
  putOp,
  putRequest,
  txnRequest,
} from '../testing/test-store.ts'
import { TurnClock, eventsOf } from '../testing/watches.ts'
import { Wants, type WatchBatch } from './event.ts'
import { GRACE_MS, WatchHub } from './watch-hub.ts'
import { WatchReceiver, Watcher } from './watcher.ts'

const STEPS = 2000
/** Enough for several leaves of the key index. They lie between the few keys that change often. */
const MANY_KEYS = Array.from({ length: 270 }, (_, i) => `m${String(i).padStart(3, '0')}`)

/** How often the runs came across the rare cases. */
const counts = {
  compactedAway: 0,
  lateRows: 0,
  sentAfterCompaction: 0,
  coldLive: 0,
  coldNew: 0,
  coldCancelled: 0,
  coldAtCompaction: 0,
  pausedAtBarrier: 0,
}

/** A pair as text, without its lease. */
function pairOf({ key, value, createRevision, modRevision, version }: mvccpb.KeyValue): string {
  const text = (part: Uint8Array): string => Buffer.from(part).toString('latin1')
  return `${text(key)}=${text(value)} ${createRevision}/${modRevision}/${version}`
}

interface Event {
  readonly revision: number
  readonly deleted: boolean
  readonly key: string
  readonly kv: string
  readonly prevKv: string | undefined
}

/** Everything that happened, from the answers of the writes. */
class History {
  readonly events: Event[] = []
  readonly #pairs = new Map<string, { created: number; version: number; kv: string }>()

  put(key: string, value: string, revision: number): void {
    const before = this.#pairs.get(key)
    const created = before?.created ?? revision
    const version = (before?.version ?? 0) + 1
    const kv = `${key}=${value} ${created}/${revision}/${version}`
    this.#pairs.set(key, { created, version, kv })
    this.events.push({ revision, deleted: false, key, kv, prevKv: before?.kv })
  }

  deleteRange(key: string, end: string, revision: number): void {
    const keys = [...this.#pairs.keys()].filter((k) => (end === '' ? k === key : k >= key && k < end)).sort()
    for (const k of keys) {
      const prevKv = this.#pairs.get(k)!.kv
      this.#pairs.delete(k)
      this.events.push({ revision, deleted: true, key: k, kv: `${k}= 0/${revision}/0`, prevKv })
    }
  }

  /** Changes many keys in one revision: by a transaction, by deleting a range, or as the revocation of a lease does. */
  *writeMany(store: MvccStore, random: SeededRandom): Task<void> {
    const next = store.revision + 1
    const live = MANY_KEYS.filter((key) => this.#pairs.has(key))
    if (live.length < MANY_KEYS.length / 2) {
      const keys = MANY_KEYS.filter(() => random.chance(0.98))
      yield* store.txnInSteps(txnRequest(keys.map((key) => putOp(putRequest(key, 'many')))))
      for (const key of keys) this.put(key, 'many', next)
    } else if (random.chance(0.7)) {
      const [from, to] = [random.pick(['f', 'm', 'm020']), random.pick(['m260', 'n', 'y'])]
      yield* store.deleteRangeInSteps(deleteRequest(from, to))
      this.deleteRange(from, to, next)
    } else {
      const keys = ['a', ...live.filter(() => random.chance(0.6)), 'y']
      yield* store.deleteKeysInSteps(keys.map(bytes))
      for (const key of keys) this.deleteRange(key, '', next)
    }
  }

  /** Does something random to `store`. */
  write(store: MvccStore, random: SeededRandom): void {
    const key = (): string => String.fromCharCode(97 + random.below(6))
    const value = 'v'.repeat(random.below(40))
    const next = store.revision + 1
    const kind = random.below(10)
    if (kind < 6) {
      const k = random.chance(0.1) ? random.pick(MANY_KEYS) : key()
      store.put(putRequest(k, value))
      this.put(k, value, next)
    } else if (kind < 8) {
      const [from, to] = [key(), random.chance(0.5) ? '' : key()]
      store.deleteRange(deleteRequest(from, to))
      this.deleteRange(from, to, next)
    } else {
      store.txn(
        txnRequest([
          putOp(putRequest('x', value)),
          putOp(putRequest('y', value)),
          deleteOp(deleteRequest('a', 'c')),
        ]),
      )
      this.put('x', value, next)
      this.put('y', value, next)
      this.deleteRange('a', 'c', next)
    }
  }
}

class TestWatcher extends Watcher {
  readonly from: number
  readonly key: string
  readonly end: string
  readonly got: (Omit<Event, 'key'> & { readonly compacted: number })[] = []
  #eventsChecked = 0
  lastRevision = 0
  compactedAt: number | undefined
  /** `fullMs` of its receiver when it was last seen synced, unless the store has been replaced since. */
  syncedAtFullMs: number | undefined

  constructor(receiver: WatchReceiver, start: number, wants: number, now: number, key: string, end: string) {
    super(receiver, start, wants)
    this.from = start === 0 ? now + 1 : start
    this.key = key
    this.end = end
  }

  covers(key: string): boolean {
    const { end } = this
    return end === '' ? key === this.key : key >= this.key && (end === '\0' || key < end)
  }

  isConcerned({ revision, key, deleted }: Event): boolean {
    return (
      this.covers(key) &&
      revision >= this.from &&
      (this.wants & (deleted ? Wants.noDelete : Wants.noPut)) === 0
    )
  }

  /** Compares what it got since the last check. @param until all events up to this revision must be there */
  check(history: History, until: number, label: string): void {
    const { events } = history
    for (; this.#eventsChecked < events.length; this.#eventsChecked++) {
      const event = events[this.#eventsChecked]!
      if (event.revision > until) break
      if (!this.isConcerned(event)) continue
      const got = this.got.shift()
      assert.ok(got !== undefined, `${label} lacks revision ${event.revision}`)
      const isPrevKvWanted = (this.wants & Wants.prevKv) !== 0
      // What it replaced may have been compacted away by the time of sending.
      const isPrevKvGone = got.prevKv === undefined && event.revision - 1 < got.compacted
      const prevKv = isPrevKvWanted && !isPrevKvGone ? event.prevKv : undefined
      const { revision, deleted, kv } = event
      assert.deepEqual(got, { revision, deleted, kv, prevKv, compacted: got.compacted }, label)
    }
    assert.deepEqual(this.got, [], `${label} has more`)
  }
}

class TestReceiver extends WatchReceiver {
  readonly #run: Run
  readonly watchers: TestWatcher[] = []
  isAsleep = false
  isClosed = false
  /** How long it has been full in all, rounded up; without the time since `#fullSinceMs`. */
  fullMs = 0
  #fullSinceMs: number | undefined

  constructor(run: Run) {
    super()
    this.#run = run
  }

  /** Whether compactions must not take anything from a watcher. */
  #isInGrace({ syncedAtFullMs }: TestWatcher): boolean {
    return syncedAtFullMs !== undefined && this.fullMs + this.#fullNowMs() - syncedAtFullMs < GRACE_MS
  }

  #fullNowMs(): number {
    return this.#fullSinceMs === undefined ? 0 : Math.ceil(this.#run.clock.nowMs - this.#fullSinceMs)
  }

  override send(watcher: TestWatcher, batch: WatchBatch): boolean {
    assert.ok(!this.isAsleep, 'a full receiver is sent something')
    assert.equal(watcher.compactedAt, undefined)
    assert.ok(!this.isClosed)
    const { store, random, clock, history } = this.#run
    const isInGrace = this.#isInGrace(watcher)
    const { revision, count } = batch
    const events = eventsOf(batch)
    assert.equal(events.length, count)
    assert.ok(count > 0)
    assert.ok(events[0]!.kv!.modRevision > watcher.lastRevision, 'a revision is split')
    for (const { type, kv, prevKv } of events) {
      assert.ok(kv!.modRevision >= watcher.lastRevision)
      watcher.lastRevision = kv!.modRevision
      watcher.got.push({
        revision: kv!.modRevision,
        deleted: type === mvccpb.EventType.DELETE,
        kv: pairOf(kv!),
        prevKv: prevKv === undefined ? undefined : pairOf(prevKv),
        compacted: isInGrace ? -1 : store.compactedRevision,
      })
    }
    assert.ok(watcher.lastRevision <= this.barrier, 'an event has passed the barrier')
    assert.ok(revision >= watcher.lastRevision && revision <= store.revision)
    assert.ok(batch.isCatchUp || revision === watcher.lastRevision)
    watcher.check(history, watcher.lastRevision, 'up to the last event')
    if (isInGrace && events[0]!.kv!.modRevision < store.compactedRevision) counts.sentAfterCompaction++
    if (random.chance(0.01)) {
      this.#run.close(this)
      return true
    }
    this.isAsleep = random.chance(0.2)
    if (this.isAsleep) this.#fullSinceMs = clock.nowMs
    return !this.isAsleep
  }

  override compacted(watcher: TestWatcher, revision: number): void {
    assert.equal(revision, this.#run.store.compactedRevision)
    assert.ok(Math.max(watcher.from, watcher.lastRevision + 1) < revision)
    assert.ok(!this.#isInGrace(watcher), 'a compaction has ended a watcher that was synced')
    watcher.compactedAt = revision
  }

  override overflowed(): void {
    assert.fail('nothing here is that large')
  }

  override resumed(): void {
    assert.ok(!this.isAsleep)
    this.fullMs += this.#fullNowMs()
    this.#fullSinceMs = undefined
  }
}

class Run {
  readonly random: SeededRandom
  readonly history = new History()
  readonly clock: TurnClock
  readonly #scope: Scope
  readonly #opened: TestStore
  readonly #hub: WatchHub
  #receivers: TestReceiver[] = []
  /** The large change that is under way. Nothing else writes meanwhile. */
  #largeChange: Task<void> | undefined
  #compacting = 0

  constructor(scope: Scope, opened: TestStore, clock: TurnClock, random: SeededRandom, rowsPerStep: number) {
    this.clock = clock
    this.#scope = scope
    this.#opened = opened
    this.random = random
    this.#hub = new WatchHub({
      store: opened.store,
      clock: this.clock,
      scheduler: new Scheduler(this.clock, { rowsPerStep }),
      onFailed: (error) => {
        throw error
      },
    })
  }

  get store(): MvccStore {
    return this.#opened.store
  }

  close(receiver: TestReceiver): void {
    receiver.isClosed = true
    for (const watcher of receiver.watchers) this.#cancel(watcher)
    this.#hub.liftBarrier(receiver)
    this.#receivers = this.#receivers.filter((other) => other !== receiver)
  }

  #cancel(watcher: TestWatcher): void {
    if (watcher.coldTasks > 0) counts.coldCancelled++
    this.#hub.remove(watcher)
  }

  /** @param installs whether the store is replaced in this step */
  async step(installs: boolean): Promise<void> {
    await (installs ? this.#install() : this.#doSomething())
    this.store.checkInvariants()
    // Only committed rows can be cold.
    if (this.#opened.isCold && this.random.chance(0.3)) await this.#opened.backend.commit()
    for (const { watchers, fullMs } of this.#receivers) {
      for (const watcher of watchers) {
        if (watcher.state === 'synced') watcher.syncedAtFullMs = fullMs
        if (watcher.coldTasks === 0) continue
        if (watcher.graceMs > 0) counts.coldLive++
        if (watcher.coldTries > 0) counts.coldNew++
        if (this.#compacting > 0) counts.coldAtCompaction++
      }
    }
  }

  async #doSomething(): Promise<void> {
    const { random, store, history, clock } = this
    const kind = random.below(20)
    if (this.#largeChange !== undefined && (kind === 11 || kind >= 14)) {
      this.#continueLargeChange(this.#largeChange)
      return
    }
    switch (kind) {
      case 0:
      case 1:
        this.#watch()
        return
      case 2:
        this.#receivers.push(new TestReceiver(this))
        return
      case 3: {
        const receiver = this.#someReceiver()
        const [watcher] = receiver?.watchers.splice(random.below(receiver.watchers.length), 1) ?? []
        if (watcher !== undefined) this.#cancel(watcher)
        return
      }
      case 4:
      case 5:
      case 6:
      case 7:
        clock.turn()
        return
      case 8:
      case 9:
      case 10:
        this.#wake(this.#someReceiver())
        return
      case 11:
        if (random.chance(0.3)) this.#compact()
        return
      case 12:
        this.#checkCurrent()
        this.#useBarrier(this.#someReceiver())
        // Compactions go on in the background.
        await nextIteration()
        return
      case 13:
        clock.lookMs = random.chance(0.5) ? 0 : random.below(5)
        if (random.chance(0.03)) clock.advance(random.below(2 * GRACE_MS))
        return
      case 14:
        if (random.chance(0.08)) this.#largeChange = history.writeMany(store, random)
        return
      default:
        history.write(store, random)
    }
  }

  #compact(): void {
    const { random, store } = this
    const { revision, compactedRevision } = store
    if (revision <= 2 || compactedRevision === revision) return
    const at = random.chance(0.3) ? revision : random.between(Math.max(1, compactedRevision + 1), revision)
    this.#compacting++
    const ended = (): unknown => this.#compacting--
    store.compact(BigInt(at)).then(ended, ended)
  }

  /** Does some steps. After the last one, the watchers that it does not concern must still be synced. */
  #continueLargeChange(steps: Task<void>): void {
    const { random, store, history } = this
    const isChecked = random.chance(0.7)
    if (isChecked) this.#hub.deliverPending() // that may let watchers fall behind, too
    const synced = this.#receivers.flatMap(({ watchers }) =>
      watchers.filter(({ state }) => state === 'synced'),
    )
    const eventsBefore = history.events.length
    for (let i = random.below(100); steps.next().done !== true; i--) if (i === 0) return
    this.#largeChange = undefined
    if (store.readableUntil(0) < store.revision) counts.lateRows++
    const events = history.events.slice(eventsBefore)
    for (const watcher of isChecked ? synced : []) {
      if (!events.some(({ key }) => watcher.covers(key)))
        assert.equal(watcher.state, 'synced', 'a large change has made a watcher of other keys fall behind')
    }
    if (random.chance(0.5)) history.write(store, random)
    if (random.chance(0.5)) this.#compact()
  }

  #endLargeChange(): void {
    while (this.#largeChange !== undefined) this.#continueLargeChange(this.#largeChange)
  }

  #someReceiver(): TestReceiver | undefined {
    return this.#receivers[this.random.below(this.#receivers.length)]
  }

  #wake(receiver: TestReceiver | undefined): void {
    if (receiver?.isAsleep !== true) return
    receiver.isAsleep = false
    this.#hub.resume(receiver)
  }

  #watch(): void {
    const { random, store } = this
    const receiver = this.#someReceiver()
    if (receiver === undefined) return
    const key = random.chance(0.2)
      ? random.pick(['m', 'm1', 'm130', 'm265', 'x'])
      : String.fromCharCode(97 + random.below(6))
    const start = this.#someStart()
    const end = random.chance(0.5)
      ? ''
      : random.chance(0.3)
        ? '\0'
        : `${key}${random.below(2) === 0 ? '\0' : 'z'}`
    for (let i = random.chance(0.1) ? 40 : 1; i > 0; i--) {
      const watcher = new TestWatcher(receiver, start, random.below(8), store.revision, key, end)
      receiver.watchers.push(watcher)
      this.#hub.add(watcher, bytes(key), bytes(end))
    }
  }

  #someStart(): number {
    const { random, store } = this
    const { revision, compactedRevision } = store
    switch (random.below(4)) {
      case 0:
        return 0
      case 1:
        return random.between(1, revision)
      case 2:
        return Math.max(1, compactedRevision + random.between(-1, 1))
      default:
        return Math.max(1, revision + random.between(-2, 5))
    }
  }

  /** Sets a barrier, or lifts one that has been reached. */
  #useBarrier(receiver: TestReceiver | undefined): void {
    if (receiver === undefined) return
    if (receiver.barrier === Infinity) return this.#hub.setBarrier(receiver)
    if (!receiver.isCaughtUp) return
    counts.pausedAtBarrier += receiver.paused.size
    for (const watcher of receiver.watchers)
      if (watcher.state !== 'gone') watcher.check(this.history, receiver.barrier, 'at the barrier')
    this.#hub.liftBarrier(receiver)
  }

  /** Those that are not behind have everything, whatever the moment. */
  #checkCurrent(): void {
    this.#hub.deliverPending()
    for (const receiver of this.#receivers) {
      const behind = receiver.watchers.filter(({ state }) => state !== 'synced' && state !== 'gone')
      assert.equal(receiver.behind, behind.length)
      for (const watcher of receiver.watchers)
        if (watcher.state === 'synced') watcher.check(this.history, this.store.revision, 'a synced watcher')
    }
  }

  /** Replaces the store by one that has gone further, as a member does that gets a snapshot. */
  async #install(): Promise<void> {
    const { random, store } = this
    this.#endLargeChange()
    for (const { watchers } of this.#receivers)
      for (const watcher of watchers) watcher.syncedAtFullMs = undefined
    const carried = await carry(this.#scope, this.#opened)
    const ahead = await TestStore.openAt(this.#scope, carried)
    for (let i = random.below(30); i > 0; i--) this.history.write(ahead.store, random)
    if (random.chance(0.3)) runToCompletion(this.history.writeMany(ahead.store, random))
    if (random.chance(0.5) && ahead.store.compactedRevision < ahead.store.revision)
      void ahead.store.compact(BigInt(ahead.store.revision - random.below(3)))
    await store.install(await carry(this.#scope, ahead), () => this.#hub.storeReplaced())
  }

  /** Runs an iteration, after the promise callbacks of the one before. @returns whether there was anything to run */
  async #turn(): Promise<boolean> {
    await nextIteration()
    return this.clock.turn()
  }

  /** Compactions end, whoever does not read. Then everybody reads all there is. */
  async finish(): Promise<void> {
    this.#endLargeChange()
    for (const receiver of this.#receivers) this.#hub.liftBarrier(receiver)
    await this.#opened.backend.commit() // the rows of large deletions
    await eventually('the end of the compactions', 60_000, async () => {
      while (await this.#turn());
      this.clock.advance(GRACE_MS)
      return this.#compacting === 0 || undefined
    })
    for (let isBusy = true; isBusy;) {
      isBusy = await this.#turn()
      for (const receiver of this.#receivers) {
        isBusy ||= receiver.isAsleep
        this.#wake(receiver)
      }
    }
    const { revision } = this.store
    let watchers = 0
    for (const receiver of this.#receivers) {
      for (const watcher of receiver.watchers) {
        if (watcher.compactedAt === undefined) {
          watchers++
          assert.equal(watcher.state, 'synced')
          watcher.check(this.history, revision, 'at the end')
        } else {
          counts.compactedAway++
          assert.equal(watcher.state, 'gone')
          watcher.check(this.history, watcher.lastRevision, 'before a compaction')
        }
      }
      assert.equal(receiver.behind, 0)
    }
    assert.equal(this.#hub.watchers, watchers)
    assert.equal(this.#hub.behind, 0)
  }
}

async function carry(scope: Scope, from: TestStore): Promise<string> {
  const file = await from.backend.exportBbolt()
  const chunks: Uint8Array[] = []
  for await (const chunk of file.chunks()) chunks.push(chunk)
  const folder = makeTempDir(scope, 'carried')
  const source = join(folder, 'received')
  writeFileSync(source, Buffer.concat(chunks))
  const target = join(folder, 'db')
  await importBbolt({ source, target })
  return target
}

for (const seed of seeds({ ci: 2, local: 2 })) {
  for (const kind of DISK_KINDS) {
    void test(`watchers get what happened, with ${kind} rows, seed ${seed}`, async (context) => {
      const clock = new TurnClock()
      const disk = ColdDisk.of(kind, seed, () => new Promise<void>((resolve) => clock.soon(resolve)))
      const rowsPerStep = seed % 2 === 0 ? 1 : 6
      const opened = await TestStore.open(context, { compactionBatchRows: 100, rowsPerStep, disk })
      const run = new Run(context, opened, clock, new SeededRandom(seed), rowsPerStep)
      await underSeed(seed, async () => {
        const installAt = run.random.below(STEPS)
        for (let i = 0; i < STEPS; i++) await run.step(i === installAt)
        await run.finish()
        disk?.checkUsed()
      })
    })
  }
}

void test('the runs had everything in them', { skip: hasChosenSeed }, () => {
  assert.ok(
    Object.values(counts).every((count) => count > 0),
    JSON.stringify(counts),
  )
})
