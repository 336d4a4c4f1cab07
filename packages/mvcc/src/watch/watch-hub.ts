import { type Clock, Scheduler, type Task, type Timer, invariant, runToCompletion } from '@etcd-ts/platform'
import type { MovingPin } from '../read/pins.ts'
import type { Change } from '../results.ts'
import type { Cold } from '../rows/cold-rows.ts'
import type { MvccStore } from '../store.ts'
import { ColdWatchers } from './cold-watchers.ts'
import { EVENTS_PER_STEP, type Round, type WatchBatch, Wants, WatchEvent, encodeBatch } from './event.ts'
import { GatheredWatchers } from './gathered-watchers.ts'
import { HeldWatchers } from './held-watchers.ts'
import { LargeRound, batchesOf, encodeFirstBatch, revisionsIn } from './round.ts'
import { SPAN_LIMITS, Span } from './span.ts'
import { WatchIndex } from './watch-index.ts'
import {
  type BehindState,
  TRANSITIONS,
  type WatchGroup,
  type WatchReceiver,
  type Watcher,
  type WatcherQueue,
  type WatcherState,
  isBehind,
} from './watcher.ts'

export interface WatchHubOptions {
  readonly store: MvccStore
  readonly clock: Clock
  /** Default: a scheduler of the hub's own. */
  readonly scheduler?: Scheduler
  /** Called when the history cannot be read. The member must stop. */
  onFailed(error: unknown): void
}

/** The events that the key index has located for a group. Undefined if they take a span of history. */
type Lookup = (Round & { readonly kind: 'round' }) | Cold | undefined

const WATCHERS_PER_STEP = 16
const ORDERED_PER_STEP = 1024
/** An event takes memory in every range that it matches, so the matches of a delivery are bounded. */
const MATCHES_PER_DELIVERY_MAX = 2 ** 21
/**
 * The total time for which a formerly synced watcher's receiver may be full before compactions stop waiting for it.
 * It is below the 5 s timeout of `etcdctl compaction --physical`.
 */
export const GRACE_MS = 3000
/** A lookup gives way to the history after this many waits in a row. Its few rows may be evicted as fast as they are prefetched. */
const COLD_TRIES_MAX = 16

/**
 * Delivers a store's changes to watchers. Each watcher gets every event for its keys from its start revision, exactly
 * once and in order, and the events of one revision are never split across batches.
 *
 * Synced watchers get the changes of each event-loop iteration at its end. All others catch up from the store's
 * history, which is the only queue: those that start in the past, whose receiver was full, that did not fit into the
 * time slice, or whose store was replaced by a snapshot. Spans of history are read alternately for the next of them
 * and for the one furthest behind, and each serves all watchers that need it.
 *
 * A client recreates its watchers one at a time after a reconnection, so they could share few spans, and each creation would
 * wait for one. A new watcher that has missed few events therefore gets them through the store's index instead.
 *
 * A watcher whose events or `prev_kv` are not in the page cache waits for them in a task of its own (`ColdWatchers`). Synced
 * watchers then fall behind one at a time, each at its own revision, and could share no span either. So they use the index too.
 *
 * etcd queues a synced watcher's events as they happen, so a compaction cannot lose them. To match that, compactions
 * here wait for a formerly synced watcher until it has caught up, its receiver has been full for `GRACE_MS`, or
 * `WATCHER_WAIT_MS_MAX` has passed. It also keeps getting one response per revision, because some clients read only a
 * response's first event. Revisions are merged only if it stays far behind (`Watcher.keepsUp`).
 */
export class WatchHub {
  readonly #store: MvccStore
  readonly #clock: Clock
  readonly #scheduler: Scheduler
  readonly #watchersPerStep: number
  readonly #onFailed: (error: unknown) => void
  readonly #index = new WatchIndex()
  /** Scratch space for index lookups. */
  readonly #found: WatchGroup[] = []
  /** Changes not yet delivered to synced watchers. */
  #changes: WatchEvent[] = []
  /** The next synced watcher to deliver to. It is a field because a callback may remove that watcher. */
  #nextRecipient: Watcher | undefined
  /** The latest revision that the hub has been notified of. */
  #seen = 0
  #hasFailed = false
  /** Set while the catch-up task runs, and aborts it. */
  #history: AbortController | undefined
  /** The sequence number of the latest span of history. */
  #span = 0
  /** They stay here between spans: moving them would keep reallocating the set. */
  readonly #waiting = new Set<Watcher>()
  readonly #lookups = new Set<Watcher>()
  readonly #gathered: GatheredWatchers
  readonly #held: HeldWatchers
  /** The receivers that have a barrier. */
  readonly #barred = new Set<WatchReceiver>()
  readonly #queues: Readonly<Record<BehindState, WatcherQueue>>
  readonly #cold: ColdWatchers
  readonly #pin: MovingPin
  /** Wakes a waiting compaction when a grace period ends. */
  #graceTimer: Timer | undefined
  /** Set when the current delivery to synced watchers has used up its slice. */
  #isOutOfTime = false
  /** Set from the arrival of a watcher that starts in the past until all lookups have been tried. */
  #hasArrivals = false
  #resumed: WatchReceiver[] = []
  #scheduled = false
  #stopped = false
  /** The number of watchers, and of unsynced ones. */
  watchers = 0
  behind = 0
  sent = 0

  constructor(options: WatchHubOptions) {
    this.#store = options.store
    this.#clock = options.clock
    this.#scheduler = options.scheduler ?? new Scheduler(options.clock)
    // At least two, so that even the finest slicing serves a synced watcher directly.
    this.#watchersPerStep = Math.min(WATCHERS_PER_STEP, 2 * this.#scheduler.limits.rowsPerStep)
    this.#onFailed = (error) => options.onFailed(error)
    this.#gathered = new GatheredWatchers({
      clock: options.clock,
      isReadingHistory: () => this.#history !== undefined,
      release: (watcher) => this.#move(watcher, 'waiting'),
    })
    this.#held = new HeldWatchers(options.clock)
    this.#queues = {
      lookup: this.#lookups,
      gathered: this.#gathered,
      waiting: this.#waiting,
      held: this.#held,
      paused: {
        add: (watcher) => watcher.receiver.paused.add(watcher),
        delete: (watcher) => watcher.receiver.paused.delete(watcher),
      },
    }
    this.#cold = new ColdWatchers(this.#scheduler, (error) => {
      if (error !== undefined) this.#fail(error)
      this.#pin.moved()
      this.#schedule()
    })
    this.#pin = options.store.pinMoving((revision) => this.#readsBelow(revision))
  }

  /**
   * Adds `watcher`, which gets events from its start revision, or from now on. Nothing is delivered during this call.
   *
   * @param rangeEnd exclusive; empty for the single key, a single zero byte for no upper bound
   */
  add(watcher: Watcher, key: Uint8Array, rangeEnd: Uint8Array): void {
    const { revision } = this.#store
    if (this.watchers++ === 0) {
      this.#seen = revision
      this.#store.setChangeListener(this.#changed, {
        made: this.#changedUnlisted,
        readable: () => this.#schedule(),
      })
    }
    const group = this.#index.join(key, rangeEnd)
    watcher.group = group
    const isPast = watcher.start > 0 && watcher.start <= revision
    // Watchers that arrive together count as one, because they share a pass over the history without waiting.
    if (isPast && !this.#hasArrivals) this.#gathered.noteArrival()
    if (!isPast || this.#hasMissedNothing(watcher.start, group)) {
      watcher.next = Math.max(watcher.start, revision + 1)
      this.#move(watcher, 'synced')
    } else {
      watcher.next = watcher.start
      this.#hasArrivals = true
      this.#move(watcher, 'lookup')
    }
  }

  #hasMissedNothing(start: number, group: WatchGroup): boolean {
    return start >= this.#store.compactedRevision && !this.#store.mayHaveChanged(group.range, start)
  }

  /** Removes a watcher. It is idempotent. */
  remove(watcher: Watcher): void {
    const { group } = watcher
    if (group === undefined) return
    this.#move(watcher, 'gone')
    watcher.group = undefined
    this.#index.leave(group)
    if (--this.watchers > 0) return
    this.#store.setChangeListener(undefined)
    this.#changes = []
    this.#pin.moved()
  }

  resume(receiver: WatchReceiver): void {
    this.#resumed.push(receiver)
    this.#schedule()
  }

  /**
   * Sends a receiver no event after the current revision until `liftBarrier`. Once it `isCaughtUp`, all its watchers are at
   * exactly that revision, which may otherwise never happen while they take turns at falling behind.
   *
   * The hub lifts the barrier itself before it sends merged revisions, because a receiver may collect those until a later one.
   */
  setBarrier(receiver: WatchReceiver): void {
    this.liftBarrier(receiver)
    receiver.barrier = this.#store.revision
    this.#barred.add(receiver)
  }

  liftBarrier(receiver: WatchReceiver): void {
    if (!this.#barred.delete(receiver)) return
    receiver.barrier = Infinity
    for (const watcher of receiver.paused) this.#queue(watcher)
  }

  get revision(): number {
    return this.#store.revision
  }

  get compactedRevision(): number {
    return this.#store.compactedRevision
  }

  /** The revision up to which every synced watcher has all its events, even after `stop`. Undefined if a delivery has failed. */
  get deliveredRevision(): number | undefined {
    if (this.#hasFailed) return undefined
    return this.#changes.length > 0 ? this.#changes[0]!.revision - 1 : this.#seen
  }

  /** Delivers the pending changes now, so that every synced watcher has all events up to `revision`. */
  deliverPending(): void {
    this.#guarded(() => this.#deliverPending())
  }

  /** Must be called when a snapshot has replaced the store's rows. Watchers then catch up from the new history. */
  storeReplaced(): void {
    this.#history?.abort() // it was reading the old rows
    this.#history = undefined
    this.#cold.abort()
    this.#changedUnlisted()
    this.#schedule()
  }

  /** Handles new revisions whose changes were not listed. */
  readonly #changedUnlisted = (): void => {
    this.#guarded(() => {
      this.#deliverPending()
      this.#unsyncChanged(this.#seen + 1)
      this.#seen = this.#store.revision
    })
  }

  stop(): void {
    this.#stopped = true
    this.#history?.abort()
    this.#cold.abort()
    this.#store.setChangeListener(undefined)
    this.#graceTimer?.cancel()
    this.#gathered.stop()
    this.#pin.release()
  }

  /**
   * Whether a watcher that is synced, within its grace period or in a span that waits for the disk still needs history below `revision`.
   * The event at `revision` itself counts, because its `prev_kv` is older. As in etcd, a new watcher that starts in the past does not count.
   */
  #readsBelow(revision: number): boolean {
    if (revision <= this.#store.retainedRevision) return false
    if ((this.#changes[0]?.revision ?? Infinity) <= revision) return true
    for (const { graceMs, next } of this.#lookups) if (graceMs > 0 && next <= revision) return true
    for (const { graceMs, coldTasks, next } of this.#waiting)
      if ((graceMs > 0 || coldTasks > 0) && next <= revision) return true
    for (const { paused, isFull, isCaughtUp } of this.#barred) {
      if (isFull && !isCaughtUp) continue // the grace period of the held watchers applies
      for (const { graceMs, next } of paused) if (graceMs > 0 && next <= revision) return true
    }
    const graceMs = this.#held.graceLeftMs(revision)
    this.#graceTimer?.cancel()
    if (graceMs > 0) this.#graceTimer = this.#clock.setTimer(graceMs, () => this.#pin.moved())
    return graceMs > 0
  }

  readonly #changed = (revision: number, changes: readonly Change[]): void => {
    this.#seen = revision
    for (let i = 0; i < changes.length; i++) this.#changes.push(new WatchEvent(revision, changes[i]!))
    this.#schedule()
  }

  #schedule(): void {
    if (this.#scheduled || this.#stopped) return
    this.#scheduled = true
    this.#scheduler.beforeSlice('watch', () => {
      this.#scheduled = false
      this.#guarded(() => {
        this.#deliverPending()
        this.#resumeReceivers()
        if (this.#lookups.size > 0 && this.#scheduler.runSlice(this.#serveLookups()) === undefined)
          this.#schedule()
        this.#catchUp()
      })
    })
  }

  #guarded(work: () => void): void {
    if (this.#stopped) return
    try {
      work()
    } catch (error) {
      this.#fail(error)
    }
  }

  #fail(error: unknown): void {
    this.#hasFailed = true
    this.stop()
    this.#onFailed(error)
  }

  // ---- synced watchers

  /** Delivers the pending changes for at most one slice. The watchers that are left then read them from the history. */
  #deliverPending(): void {
    const changes = this.#changes
    if (changes.length === 0) return
    this.#changes = []
    this.#pin.moved()
    this.#isOutOfTime = false
    const delivery = this.#deliver(changes)
    if (this.#scheduler.runSlice(delivery) !== undefined) return
    this.#isOutOfTime = true
    runToCompletion(delivery)
  }

  /** Nothing else runs between its steps: a yield only lets the scheduler check the time. */
  *#deliver(changes: readonly WatchEvent[]): Task<void> {
    const last = changes[changes.length - 1]!.revision
    let served = 0
    const touched = this.#match(changes)
    if (touched === undefined) {
      this.#unsyncChanged(changes[0]!.revision)
      return
    }
    for (const group of touched) {
      const first = group.events[0]!.revision
      this.#nextRecipient = group.synced
      while (this.#nextRecipient !== undefined) {
        const watcher = this.#nextRecipient
        this.#nextRecipient = watcher.older
        if (watcher.next > last) continue
        if (!this.#isOutOfTime && ++served % this.#watchersPerStep === 0) yield
        if (this.#isOutOfTime) {
          this.#unsync(watcher, Math.max(watcher.next, first))
          continue
        }
        const left = this.#send(watcher, group, group, undefined)
        if (left === undefined) watcher.next = last + 1
        else this.#unsync(watcher, left, watcher.receiver.isFull)
      }
      group.endRound()
    }
  }

  /** Unsyncs the watchers whose keys may have changed at or after `since`. All others stay synced. */
  #unsyncChanged(since: number): void {
    for (const group of this.#index.groups()) {
      if (group.synced === undefined || !this.#store.mayHaveChanged(group.range, since)) continue
      for (let watcher: Watcher | undefined = group.synced; watcher !== undefined; watcher = group.synced)
        this.#unsync(watcher, Math.max(watcher.next, since))
    }
  }

  // ---- watchers that read history

  #resumeReceivers(): void {
    const receivers = this.#resumed
    this.#resumed = []
    for (const receiver of receivers) {
      receiver.isFull = false
      for (const watcher of this.#held.charge(receiver)) this.#queue(watcher)
      receiver.resumed()
    }
  }

  /** Nothing else runs between its steps, and it may be abandoned after any of them. */
  *#serveLookups(): Task<void> {
    const { revision } = this.#store
    const reads = new Map<WatchGroup, { readonly from: number; readonly round: Lookup }>()
    let served = 0
    for (const watcher of this.#lookups) {
      if (watcher.coldTasks > 0) continue
      const group = watcher.group!
      const { next, receiver } = watcher
      if (watcher.graceMs === 0 && next <= this.#store.compactedRevision) {
        this.#queueForHistory(watcher)
        continue
      }
      let read = reads.get(group)
      if (served++ > 0 && (read?.from !== next || served % this.#watchersPerStep === 0)) yield
      if (read?.from !== next) {
        if (receiver.isFull && watcher.busyAt === next) {
          this.#move(watcher, 'held')
          continue
        }
        reads.set(group, (read = { from: next, round: this.#readFew(group, next) }))
      }
      const { round } = read
      let left: number | undefined = next
      if (round?.kind === 'cold') this.#cold.add(round, watcher, round.wait)
      else if (round?.events.length === 0) left = undefined
      else if (round !== undefined)
        left = this.#send(watcher, group, round, watcher.keepsUp ? undefined : revision)
      // A resync can lower the store's revision.
      if (!advance(watcher, left ?? Math.max(next, revision + 1))) continue
      if (watcher.next > next) {
        watcher.coldTries = 0
        this.#pin.moved()
      }
      if (watcher.coldTasks > 0 && ++watcher.coldTries < COLD_TRIES_MAX) continue
      if (left === undefined) this.#move(watcher, 'synced')
      else if (!this.#suspend(watcher, round !== undefined && receiver.isFull)) this.#queueForHistory(watcher)
    }
    this.#hasArrivals = false
  }

  /** For a watcher that the index cannot serve. */
  #queueForHistory(watcher: Watcher): void {
    const gathers = watcher.graceMs === 0 && watcher.coldTasks === 0 && this.#gathered.isBurst
    this.#move(watcher, gathers ? 'gathered' : 'waiting')
  }

  #readFew(group: WatchGroup, from: number): Lookup {
    const limits = { changesMax: this.#scheduler.limits.largeRows / 4, bytesMax: SPAN_LIMITS.bytesMax }
    const few = this.#store.readFewChanges(group.range, from, limits)
    if (few?.kind !== 'changes') return few
    return {
      kind: 'round',
      events: few.changes.map((change) => new WatchEvent(change.revision, change)),
      batches: [],
    }
  }

  /** Starts the catch-up task: its first step runs now, and the rest in the scheduler. */
  #catchUp(): void {
    if (this.#history !== undefined || this.#waiting.size === 0) return
    this.#history = new AbortController()
    const { signal } = this.#history
    const task = this.#readHistory()
    if (task.next().done === true) return
    this.#scheduler.run(task, { priority: 'watch', signal }).catch((error: unknown) => {
      if (error !== signal.reason) this.#fail(error)
    })
  }

  *#readHistory(): Task<void> {
    let from = this.#nextWanted(false)
    for (let spans = 1; from !== undefined; spans++) {
      const ready = [...this.#waiting].filter((watcher) => this.#cold.isReady(watcher))
      const span = new Span(this.#index, ready, from, this.#store.readableUntil(from))
      this.#span++
      yield* this.#cold.untilCold(span, this.#readSpan(span))
      // A compaction may run during the yield, so choose the next revision only after it.
      if (this.#waiting.size > 0) yield
      from = this.#nextWanted(spans % 2 === 0)
    }
    this.#history = undefined
  }

  /** Reads a span of history, and delivers it to those of its watchers whose next revision is in it. */
  *#readSpan(span: Span): Task<void> {
    const { revision } = this.#store
    const found: { readonly at: number; readonly made: readonly Change[] }[] = []
    let large: LargeRound | undefined
    const visit = (at: number, made: readonly Change[]): unknown => found.push({ at, made })
    const to = yield* this.#store.readChanges(span.from, SPAN_LIMITS, span.isWanted, visit, {
      changesMax: this.#scheduler.limits.largeRows / 2, // an event may carry two key-value pairs
      take: (at, made) => this.#addPart(span, made, (large ??= new LargeRound(at, span.watchers, revision))),
    })
    const rounds = new Map<WatchGroup, Round>()
    for (const { at, made } of found) yield* span.match(at, made, rounds)
    let served = 0
    for (const watcher of yield* byReceiver([...span.watchers], to)) {
      const { group } = watcher
      if (!span.serves(watcher) || group === undefined) continue
      if (++served % this.#watchersPerStep === 0) yield
      const round = rounds.get(group)
      let header: number | undefined
      if (round !== undefined) {
        if (watcher.keepsUp && to <= revision) {
          watcher.lateRevisions += revisionsIn(round, Math.max(watcher.next, watcher.lateUntil))
          watcher.lateUntil = Math.max(to, watcher.lateUntil)
        }
        if (!watcher.keepsUp) header = revision
        yield* encodeFirstBatch(round, watcher, header, this.#store)
      }
      // The only possible changes during the yields are that the watcher was removed, or left to another span.
      if (!span.serves(watcher)) continue
      span.watchers.delete(watcher)
      let left: number | undefined
      if (large !== undefined) left = this.#sendLarge(watcher, group, large)
      else if (round !== undefined) left = this.#send(watcher, group, round, header)
      if (!advance(watcher, left ?? to)) continue
      if (round !== undefined && round.events.length >= EVENTS_PER_STEP) watcher.busyAt = to
      watcher.waitsSinceSpan = this.#span
      this.#pin.moved()
      if (watcher.next > this.#store.revision) this.#move(watcher, 'synced')
      else this.#suspend(watcher, left !== undefined && watcher.receiver.isFull)
    }
  }

  *#addPart(span: Span, changes: readonly Change[], large: LargeRound): Task<void> {
    const rounds = new Map<WatchGroup, Round>()
    yield* span.match(large.revision, changes, rounds)
    yield* large.add(rounds, this.#store)
  }

  /** Like `#send`, for a large revision. */
  #sendLarge(watcher: Watcher, group: WatchGroup, large: LargeRound): number | undefined {
    if (watcher.next > large.revision) return undefined
    const batch = large.batchOf(group, watcher)
    if (batch?.isCatchUp === true) this.liftBarrier(watcher.receiver)
    if (large.revision > watcher.receiver.barrier) return large.revision
    if (batch === undefined || (batch.count > 0 && watcher.receiver.isFull)) return large.revision
    if (!isReadyFor(watcher.receiver, batch)) return large.revision
    this.#sendBatch(watcher, batch.isTooLarge ? undefined : batch)
    return undefined
  }

  /**
   * Returns the next revision of the watcher that has waited longest and can make progress. Along the way, it cancels
   * watchers whose history is compacted, syncs those that have caught up, and holds those that a read could not help.
   *
   * @param isOldest selects the watcher that is furthest behind instead. It overtakes the others and takes them along,
   *   whereas watchers that only take turns keep their distance, and each reads the same history again
   */
  #nextWanted(isOldest: boolean): number | undefined {
    const { revision, compactedRevision, retainedRevision } = this.#store
    let wanted: number | undefined
    let rankMin = Infinity
    for (const watcher of this.#waiting) {
      if (watcher.coldTasks > 0) continue
      if (watcher.next < (watcher.graceMs > 0 ? retainedRevision : compactedRevision)) {
        this.remove(watcher)
        watcher.receiver.compacted(watcher, compactedRevision)
      } else if (watcher.next > revision) {
        if (advance(watcher, watcher.next)) this.#move(watcher, 'synced')
      } else if (watcher.receiver.isFull && watcher.busyAt === watcher.next) {
        this.#move(watcher, 'held')
      } else if (this.#cold.isReady(watcher)) {
        const rank = isOldest ? watcher.next : watcher.waitsSinceSpan
        if (rank >= rankMin || watcher.next > this.#store.readableUntil(watcher.next)) continue
        rankMin = rank
        wanted = watcher.next
      }
    }
    return wanted
  }

  // ---- both

  /**
   * Adds each change to the matching groups that have synced watchers.
   *
   * @returns those groups, or undefined if there are too many matches, in which case no group is changed
   */
  #match(changes: readonly WatchEvent[]): WatchGroup[] | undefined {
    const touched: WatchGroup[] = []
    const found = this.#found
    let matches = 0
    for (let i = 0; i < changes.length; i++) {
      const change = changes[i]!
      found.length = 0
      this.#index.find(change.key, found)
      matches += found.length
      if (matches > MATCHES_PER_DELIVERY_MAX) {
        for (const group of touched) group.endRound()
        return undefined
      }
      for (let k = 0; k < found.length; k++) {
        const group = found[k]!
        if (!group.isTouched) {
          if (group.synced === undefined) continue
          group.touch()
          touched.push(group)
        }
        group.events.push(change)
      }
    }
    return touched
  }

  /**
   * Sends a watcher its outstanding events of the round, until it is removed, or meets a full receiver, a barrier or a cold `prev_kv`.
   *
   * @param revision see `encodeBatchInSteps`
   * @returns the revision of the first unsent event, if any
   */
  #send(watcher: Watcher, group: WatchGroup, round: Round, revision: number | undefined): number | undefined {
    const { events } = round
    const { next, wants, receiver } = watcher
    if (revision !== undefined) this.liftBarrier(receiver)
    if (events[events.length - 1]!.revision > receiver.barrier)
      return this.#sendUntilBarrier(watcher, group, round)
    const batches = batchesOf(round, watcher)
    let from = next <= events[0]!.revision ? 0 : events.findIndex((event) => event.revision >= next)
    for (let i = 0; from >= 0 && from < events.length && watcher.group === group; i++) {
      if (receiver.isFull && (batches[i] === undefined || receiver.takesAgain?.(batches[i]!) !== true))
        return events[from]!.revision
      if (batches[i] === undefined) {
        const encoded = encodeBatch(events, from, wants, revision, this.#store)
        if (encoded.kind === 'cold') {
          this.#cold.add(events[from]!, watcher, encoded.wait)
          return events[from]!.revision
        }
        batches[i] = encoded.batch
      }
      const batch = batches[i]
      if (batch !== undefined && !isReadyFor(receiver, batch)) return events[from]!.revision
      this.#sendBatch(watcher, batch)
      if (batch === undefined) break
      from = batch.to
    }
    return undefined
  }

  /** Like `#send`, for a round that extends beyond the barrier. Its shared batches may do so too, and are not used. */
  #sendUntilBarrier(watcher: Watcher, group: WatchGroup, { events }: Round): number | undefined {
    const { barrier } = watcher.receiver
    const end = events.findIndex(({ revision }) => revision > barrier)
    const left =
      end > 0
        ? this.#send(watcher, group, { events: events.slice(0, end), batches: [] }, undefined)
        : undefined
    return watcher.group === group ? (left ?? Math.max(watcher.next, events[end]!.revision)) : undefined
  }

  /** @param batch undefined if it is too large to be sent */
  #sendBatch(watcher: Watcher, batch: WatchBatch | undefined): void {
    const { receiver } = watcher
    if (batch === undefined) receiver.overflowed(watcher)
    else if (batch.count > 0) {
      watcher.isQuiet = false
      this.sent += batch.count
      if (!receiver.send(watcher, batch)) receiver.isFull = true
    }
  }

  // ---- states

  /** The only place where a watcher changes its state. */
  #move(watcher: Watcher, to: WatcherState): void {
    const { state: from, receiver } = watcher
    const group = watcher.group!
    if (!TRANSITIONS[from].includes(to)) invariant(false, `a watcher that is ${from} does not become ${to}`)
    if (from === 'synced') {
      if (this.#nextRecipient === watcher) this.#nextRecipient = watcher.older
      group.removeSynced(watcher)
    } else if (isBehind(from)) {
      invariant(this.#queues[from].delete(watcher), 'a watcher is in the queue of its state')
      this.behind--
      receiver.behind--
      this.#pin.moved()
    }
    watcher.state = to
    if (isBehind(to)) {
      this.#queues[to].add(watcher)
      this.behind++
      receiver.behind++
      watcher.waitsSinceSpan = this.#span
      if (to === 'lookup' || to === 'waiting') this.#schedule()
    } else {
      watcher.graceMs = 0
      if (to === 'synced') group.addSynced(watcher)
    }
    if (isBehind(from) && from !== 'paused' && receiver.isCaughtUp) receiver.caughtUp?.()
  }

  /** Starts the grace period of a synced watcher that has not been sent the events from revision `next` on. */
  #unsync(watcher: Watcher, next: number, isHeld = false): void {
    watcher.next = next
    watcher.graceMs = GRACE_MS
    watcher.lateRevisions = 0
    if (!this.#suspend(watcher, isHeld)) this.#queue(watcher)
  }

  /**
   * Sets aside a watcher that cannot go on. The barrier comes first: a held watcher keeps the history for the paused ones of its
   * receiver (`#readsBelow`), so it must be behind them.
   *
   * @returns whether it has
   */
  #suspend(watcher: Watcher, isHeld: boolean): boolean {
    const isPaused = watcher.next > watcher.receiver.barrier
    if (isPaused || isHeld) this.#move(watcher, isPaused ? 'paused' : 'held')
    return isPaused || isHeld
  }

  /** Queues a watcher to catch up, as far as it may. */
  #queue(watcher: Watcher): void {
    if (this.#suspend(watcher, false)) return
    const isLiveWithPrevKv = watcher.graceMs > 0 && (watcher.wants & Wants.prevKv) !== 0
    watcher.coldTries = 0
    this.#move(watcher, isLiveWithPrevKv && this.#store.areColdRowsLikely ? 'lookup' : 'waiting')
  }
}

/**
 * Returns the watchers that need revisions before `to`, with those of a receiver next to each other, so that one write
 * to its socket carries all their events.
 */
function* byReceiver(watchers: readonly Watcher[], to: number): Task<Watcher[]> {
  const lists = new Map<WatchReceiver, Watcher[]>()
  for (let i = 0; i < watchers.length; i++) {
    const watcher = watchers[i]!
    if ((i + 1) % ORDERED_PER_STEP === 0) yield
    if (watcher.next >= to) continue
    const list = lists.get(watcher.receiver)
    if (list === undefined) lists.set(watcher.receiver, [watcher])
    else list.push(watcher)
  }
  return [...lists.values()].flat()
}

/** @returns false if the watcher's receiver has removed it, now or when it was sent its events */
function advance(watcher: Watcher, next: number): boolean {
  invariant(next >= watcher.next, 'a watcher never goes back in the history', next)
  watcher.next = next
  if (watcher.group !== undefined) watcher.receiver.advanced?.(watcher)
  return watcher.group !== undefined
}

function isReadyFor(receiver: WatchReceiver, batch: WatchBatch): boolean {
  if (receiver.isReadyFor?.(batch) !== false) return true
  receiver.isFull = true
  return false
}
