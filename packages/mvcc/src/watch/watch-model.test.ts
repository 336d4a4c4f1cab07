/**
 * Random watchers of a random history, against a list of all that happened: whatever a watcher's start, however often its
 * receiver is full, and whether or not the store is compacted or replaced meanwhile, it gets every event once, in order,
 * with all events of a revision in one batch; or it is told that a compaction has taken what it needs.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Scope, SeededRandom, makeTempDir, seeds, underSeed } from '@etcd-ts/testkit'
import { mvccpb } from '@etcd-ts/api'
import { importBbolt } from '@etcd-ts/backend'
import { test } from 'node:test'
import type { MvccStore } from '../store.ts'
import {
  TestStore,
  bytes,
  deleteOp,
  deleteRequest,
  putOp,
  putRequest,
  txnRequest,
} from '../testing/test-store.ts'
import { type WatchBatch, Wants } from './event.ts'
import { TurnClock, eventsOf } from '../testing/watches.ts'
import { WatchHub } from './watch-hub.ts'
import { WatchReceiver, Watcher } from './watcher.ts'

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

  /** Does something random to `store`. */
  write(store: MvccStore, random: SeededRandom): void {
    const key = (): string => String.fromCharCode(97 + random.below(6))
    const value = 'v'.repeat(random.below(40))
    const next = store.revision + 1
    const kind = random.below(10)
    if (kind < 6) {
      const k = key()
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

  constructor(receiver: WatchReceiver, start: number, wants: number, now: number, key: string, end: string) {
    super(receiver, start, wants)
    this.from = start === 0 ? now + 1 : start
    this.key = key
    this.end = end
  }

  isConcerned({ revision, key, deleted }: Event): boolean {
    const { end, wants } = this
    const isIn = end === '' ? key === this.key : key >= this.key && (end === '\0' || key < end)
    return isIn && revision >= this.from && (wants & (deleted ? Wants.noDelete : Wants.noPut)) === 0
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

  constructor(run: Run) {
    super()
    this.#run = run
  }

  override send(watcher: TestWatcher, batch: WatchBatch): boolean {
    assert.ok(!this.isAsleep, 'a full receiver is sent something')
    assert.equal(watcher.compactedAt, undefined)
    assert.ok(!this.isClosed)
    const { store, random } = this.#run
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
        compacted: store.compactedRevision,
      })
    }
    assert.ok(revision >= watcher.lastRevision && revision <= store.revision)
    if (random.chance(0.01)) {
      this.#run.close(this)
      return true
    }
    this.isAsleep = random.chance(0.2)
    return !this.isAsleep
  }

  override compacted(watcher: TestWatcher, revision: number): void {
    assert.equal(revision, this.#run.store.compactedRevision)
    assert.ok(Math.max(watcher.from, watcher.lastRevision + 1) < revision)
    watcher.compactedAt = revision
  }

  override overflowed(): void {
    assert.fail('nothing here is that large')
  }

  override resumed(): void {
    assert.ok(!this.isAsleep)
  }
}

class Run {
  readonly random: SeededRandom
  readonly history = new History()
  readonly clock = new TurnClock()
  readonly #scope: Scope
  readonly #opened: TestStore
  readonly #hub: WatchHub
  #receivers: TestReceiver[] = []
  installs = 0
  compactedAway = 0

  constructor(scope: Scope, opened: TestStore, random: SeededRandom) {
    this.#scope = scope
    this.#opened = opened
    this.random = random
    this.#hub = new WatchHub({
      store: opened.store,
      clock: this.clock,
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
    for (const watcher of receiver.watchers) this.#hub.remove(watcher)
    this.#receivers = this.#receivers.filter((other) => other !== receiver)
  }

  async step(): Promise<void> {
    const { random, store, history, clock } = this
    switch (random.below(20)) {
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
        if (watcher !== undefined) this.#hub.remove(watcher)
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
        if (random.chance(0.3) && store.revision > 2 && store.compactedRevision < store.revision) {
          const from = Math.max(1, store.compactedRevision + 1)
          void store.compact(BigInt(random.between(from, store.revision)))
        }
        return
      case 12:
        this.#checkCurrent()
        // Compactions go on in the background.
        await new Promise((resolve) => setImmediate(resolve))
        return
      case 13:
        clock.lookMs = random.chance(0.5) ? 0 : random.below(5)
        return
      case 14:
        if (random.chance(0.008)) await this.#install()
        return
      default:
        history.write(store, random)
    }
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
    const key = String.fromCharCode(97 + random.below(6))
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

  /** Those that are not behind have everything, whatever the moment. */
  #checkCurrent(): void {
    this.#hub.tellChanges()
    for (const receiver of this.#receivers) {
      const behind = receiver.watchers.filter(({ state }) => state === 'waiting' || state === 'held')
      assert.equal(receiver.behind, behind.length)
      for (const watcher of receiver.watchers)
        if (watcher.state === 'synced') watcher.check(this.history, this.store.revision, 'a synced watcher')
    }
  }

  /** Replaces the store by one that has gone further, as a member does that gets a snapshot. */
  async #install(): Promise<void> {
    const { random, store } = this
    this.installs++
    const carried = await carry(this.#scope, this.#opened)
    const ahead = await TestStore.openAt(this.#scope, carried)
    for (let i = random.below(30); i > 0; i--) this.history.write(ahead.store, random)
    if (random.chance(0.5) && ahead.store.compactedRevision < ahead.store.revision)
      void ahead.store.compact(BigInt(ahead.store.revision - random.below(3)))
    await store.install(await carry(this.#scope, ahead), () => this.#hub.storeReplaced())
  }

  /** Everybody reads all there is. */
  finish(): void {
    for (let isBusy = true; isBusy;) {
      isBusy = this.clock.turn()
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
          this.compactedAway++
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

let installs = 0
let compactedAway = 0
for (const seed of seeds({ ci: 4, local: 1 }, 'ETCD_TS_SEEDS')) {
  void test(`watchers get what happened, seed ${seed}`, async (context) => {
    const run = new Run(
      context,
      await TestStore.open(context, { compactionBatchRows: 10 }),
      new SeededRandom(seed),
    )
    await underSeed(seed, async () => {
      for (let i = 0; i < 3000; i++) {
        await run.step()
        run.store.checkInvariants()
      }
      run.finish()
    })
    installs += run.installs
    compactedAway += run.compactedAway
  })
}

void test('the runs had everything in them', () => {
  assert.ok(installs > 0 && compactedAway > 0, `${installs} installs, ${compactedAway} compacted away`)
})
