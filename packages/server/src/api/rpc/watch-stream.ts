import { ApiError, etcdserverpb, type etcdts, isOpenEnd } from '@etcd-ts/api'
import { type ResponseBudget, Code, type Status, type StreamCall } from '@etcd-ts/grpc'
import { type WatchBatch, type WatchHub, WatchReceiver, Watcher, Wants } from '@etcd-ts/mvcc'
import type { Clock, Random, Timer } from '@etcd-ts/platform'
import type { ActiveWatchStream, Activity } from '../activity/activity.ts'
import { KEY_BYTES_MAX as SHOWN_KEY_BYTES_MAX } from '../activity/prefix-counts.ts'
import type { Counters } from '../../common/metrics/index.ts'
import { statusOf } from './respond.ts'
import { type GuardedStream, WatchAccess, type WatchAccessParts } from './watch-access.ts'
import { CatchUpResponses } from './watch-catch-up.ts'
import { COMPACTION_TRAILER, SHARING_METADATA, denialStatus, endsOtherWatchers } from './watch-denial.ts'
import { type WatchEvents, type WatchId, type WatchWriter, sharedEvents, watchIdOf } from './watch-writer.ts'

export interface WatchStreamParts extends WatchAccessParts {
  readonly watches: WatchHub
  readonly responseBudget: ResponseBudget
  readonly writer: WatchWriter
  readonly clock: Clock
  readonly random: Random
  readonly progressIntervalMs: number
  /** Larger responses are split for watchers that ask for fragments. */
  readonly fragmentBytes: number
  readonly metrics: Counters
  readonly activity: Activity
}

/** The memory of a watcher beyond its keys. */
const WATCHER_BYTES = 512
/** The memory of the id of a compacted watcher, which stays taken until the client cancels it. */
const COMPACTED_BYTES = 64
/**
 * How much a stream may queue by repeating one batch for its watchers. The repetitions share their memory, so the
 * response budget does not stop them, but every later response on the stream has to wait behind them.
 */
const REPEATED_BYTES_MAX = 16 * 1024 * 1024
/** The id in responses that belong to no watcher. */
const NO_WATCHER = -1n
const FROM_ZERO = Uint8Array.of(0)

const { FilterType } = etcdserverpb

class StreamWatcher extends Watcher {
  readonly id: WatchId
  readonly fragment: boolean
  readonly progressNotify: boolean
  readonly heldBytes: number
  /** Where its client would resume: after the last event, or else at the start or, like etcd's Go client, at the creation. */
  resumeRevision = 0

  constructor(stream: WatchStream, id: WatchId, request: etcdserverpb.WatchCreateRequest) {
    super(stream, toStart(request.startRevision), wantsOf(request))
    this.id = id
    this.heldBytes = WATCHER_BYTES + request.key.length + request.rangeEnd.length
    this.fragment = request.fragment
    this.progressNotify = request.progressNotify
  }
}

function isLagging({ state, graceMs }: Watcher): boolean {
  return state !== 'synced' && graceMs === 0
}

function toStart(revision: bigint): number {
  return revision > Number.MAX_SAFE_INTEGER ? Infinity : Number(revision)
}

function wantsOf({ prevKv, filters }: etcdserverpb.WatchCreateRequest): number {
  return (
    (prevKv ? Wants.prevKv : 0) |
    (filters.includes(FilterType.NOPUT) ? Wants.noPut : 0) |
    (filters.includes(FilterType.NODELETE) ? Wants.noDelete : 0)
  )
}

export class WatchStream extends WatchReceiver implements ActiveWatchStream, GuardedStream<StreamWatcher> {
  readonly #call: StreamCall
  readonly #parts: WatchStreamParts
  readonly client: etcdts.ClientIdentity
  readonly #watchers = new Map<WatchId, StreamWatcher>()
  #nextId = 0
  /** Watchers that a compaction has cancelled. Their ids stay taken until the client cancels them too. */
  readonly #compacted = new Set<WatchId>()
  #progressTimer: Timer | undefined
  /** The store's revision at the latest progress request that waits for watchers that are behind. One response may serve several. */
  #owedProgress: number | undefined
  /** The watchers that may hold back a progress response, so that a request need not visit all: see `#isHeldBack`. */
  readonly #unstarted = new Set<StreamWatcher>()
  #lagging: StreamWatcher | undefined
  readonly #access: WatchAccess<StreamWatcher>
  #isClosed = false
  /** The response that filled the stream, until the stream drains. */
  #blocked: { readonly eventCount: number; readonly sinceMs: number } | undefined
  /** The batch of that response, if the stream refers to its buffer. */
  #queued: WatchBatch | undefined
  readonly #catchUps: CatchUpResponses<StreamWatcher>

  constructor(call: StreamCall, parts: WatchStreamParts) {
    super()
    this.#call = call
    this.#parts = parts
    this.#catchUps = new CatchUpResponses(parts.responseBudget, call.reader, this.#respond.bind(this))
    this.#access = new WatchAccess(call, parts, this)
    this.client = parts.activity.identityOf(call)
    parts.activity.watchStreams.add(this)
    parts.metrics.mvcc.watchStreams++
    call.onMessage = (bytes) => this.#guard(() => this.#receive(etcdserverpb.WatchRequest.decode(bytes)))
    call.onDrain = () => this.#drained()
    call.onCancel = () => this.#close()
  }

  get watcherCount(): number {
    return this.#watchers.size
  }

  describe(): etcdts.WatchStreamActivity {
    const { revision } = this.#parts.watches
    const lagOf = ({ state, next }: Watcher): number =>
      state === 'synced' ? 0 : Math.max(0, revision + 1 - next)
    let worst = this.#watchers.values().next().value!
    if (this.behind > 0)
      for (const watcher of this.#watchers.values()) if (lagOf(watcher) > lagOf(worst)) worst = watcher
    const { key, end } = worst.group!
    return {
      client: this.client,
      watchers: this.#watchers.size,
      laggingWatchers: this.behind,
      key: Buffer.from(key.slice(0, SHOWN_KEY_BYTES_MAX), 'latin1'),
      isRange: end !== '',
      revisionsBehind: lagOf(worst),
    }
  }

  #drained(): void {
    const { watches, clock, metrics } = this.#parts
    const blocked = this.#blocked
    this.#blocked = undefined
    this.#queued = undefined
    if (blocked !== undefined)
      metrics.watchSends.observe(blocked.eventCount, (clock.monotonicMs() - blocked.sinceMs) / 1000)
    watches.resume(this)
  }

  #end(status: Status): void {
    this.#call.end(status)
    this.#close()
  }

  /** Runs a callback of the hub or the clock. An exception ends this stream, and not the delivery to others. */
  #guard(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.fail(error)
    }
  }

  #close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#parts.activity.watchStreams.delete(this)
    this.#parts.metrics.mvcc.watchStreams--
    this.#progressTimer?.cancel()
    for (const watcher of this.#watchers.values()) this.#parts.watches.remove(watcher)
    this.#watchers.clear()
    this.#parts.watches.liftBarrier(this)
    this.#catchUps.clear()
    this.#access.close()
  }

  #receive({ requestUnion: request }: etcdserverpb.WatchRequest): void {
    switch (request?.case) {
      case 'createRequest':
        this.#create(request.value)
        break
      case 'cancelRequest':
        this.#cancel(request.value.watchId)
        break
      case 'progressRequest':
        this.#requestProgress()
    }
  }

  // ---- requests

  #create(request: etcdserverpb.WatchCreateRequest): void {
    this.#parts.activity.countRequest(this.#call)
    const rejection = this.#rejection(request)
    if (rejection !== undefined) {
      this.#write({ watchId: NO_WATCHER, created: true, canceled: true, cancelReason: rejection })
      return
    }
    const watcher = new StreamWatcher(this, this.#takeId(request.watchId), request)
    this.#written(this.#parts.writer.created(this.#call, watcher.id))
    if (this.#isClosed) return
    watcher.resumeRevision = watcher.start > 0 ? watcher.start : this.#parts.watches.revision
    this.#watchers.set(watcher.id, watcher)
    if (watcher.start > this.#parts.watches.revision) this.#unstarted.add(watcher)
    this.#call.hold(watcher.heldBytes)
    const key = request.key.length === 0 ? FROM_ZERO : request.key
    this.#parts.watches.add(watcher, key, request.rangeEnd)
    // Its client must not be told of a revision before its creation or its start. Nor may the others wait for its replay.
    if (watcher.state !== 'synced' || watcher.start > this.#parts.watches.revision + 1)
      this.#parts.watches.liftBarrier(this)
    else if (this.barrier < Infinity) this.#parts.watches.setBarrier(this)
    if (watcher.progressNotify) this.#startProgress()
  }

  /** Returns etcd's cancel reason if the watcher cannot be created. */
  #rejection({ key, rangeEnd, watchId, startRevision }: etcdserverpb.WatchCreateRequest): string | undefined {
    const first = key.length === 0 ? FROM_ZERO : key
    const denial = this.#access.denialOfNew({ key: first, rangeEnd })
    if (denial !== undefined) return denial
    if (startRevision < 0n) return new ApiError('compacted').message
    if (rangeEnd.length > 0 && !isOpenEnd(rangeEnd) && Buffer.compare(first, rangeEnd) >= 0)
      return 'mvcc: watcher range is empty'
    if (watchId !== 0n && this.#isTaken(watchIdOf(watchId)))
      return 'mvcc: duplicate watch ID provided on the WatchStream'
    return undefined
  }

  #isTaken(id: WatchId): boolean {
    return this.#watchers.has(id) || this.#compacted.has(id)
  }

  /** Returns the requested id, or the next free one on this stream. */
  #takeId(requested: bigint): WatchId {
    if (requested !== 0n) return watchIdOf(requested)
    while (this.#isTaken(this.#nextId)) this.#nextId++
    return this.#nextId++
  }

  #forget(watcher: StreamWatcher): void {
    this.#watchers.delete(watcher.id)
    this.#unstarted.delete(watcher)
    this.#catchUps.discard(watcher)
    if (this.#lagging === watcher) this.#lagging = undefined
    this.#call.hold(-watcher.heldBytes)
  }

  #cancel(watchId: bigint): void {
    const id = watchIdOf(watchId)
    const watcher = this.#watchers.get(id)
    if (watcher !== undefined) {
      this.#parts.watches.remove(watcher)
      this.#forget(watcher)
    } else if (this.#compacted.delete(id)) {
      this.#call.hold(-COMPACTED_BYTES)
    } else {
      return
    }
    this.#write({ watchId, canceled: true })
  }

  /**
   * Like etcd, ignores the request unless all watchers have started and are synced. A watcher in its grace period
   * would be synced in etcd, so the response waits until it has caught up.
   */
  #requestProgress(): void {
    const { watches } = this.#parts
    watches.deliverPending()
    const isWaiting = this.barrier < Infinity
    if (!isWaiting && this.#isHeldBack()) return
    this.#owedProgress = watches.revision
    if (!isWaiting) this.#sendOwedProgress()
  }

  /**
   * Clients resume all watchers after the response's revision, so each must have had all events up to it, and none after it.
   * Later events therefore wait behind a barrier, as they wait in the queue of etcd's stream.
   */
  #sendOwedProgress(): void {
    const { watches } = this.#parts
    const { barrier } = this
    if (!this.isCaughtUp) return watches.setBarrier(this)
    if (this.#owedProgress! <= barrier) this.#owedProgress = undefined
    this.#write({ watchId: NO_WATCHER }, this.#progressRevision)
    watches.liftBarrier(this)
    this.#resumeProgress()
  }

  #resumeProgress(): void {
    if (this.#owedProgress === undefined) return
    const { watches } = this.#parts
    watches.deliverPending()
    if (this.barrier < Infinity && !this.isCaughtUp) return
    if (!this.#isHeldBack()) return this.#sendOwedProgress()
    this.#owedProgress = undefined
    watches.liftBarrier(this)
  }

  get #progressRevision(): number {
    return Math.min(this.barrier, this.#parts.watches.revision)
  }

  /** Whether there is no watcher, or one is compacted, starts in the future, or lags. Repeating the question takes constant time. */
  #isHeldBack(): boolean {
    if (this.#watchers.size === 0 || this.#compacted.size > 0) return true
    for (const watcher of this.#unstarted) {
      if (watcher.start > this.#parts.watches.revision) return true
      this.#unstarted.delete(watcher)
    }
    if (this.behind === 0) return false
    if (this.#lagging === undefined || !isLagging(this.#lagging))
      this.#lagging = [...this.#watchers.values()].find(isLagging)
    return this.#lagging !== undefined
  }

  // ---- callbacks from `WatchAccess`

  watchers(): Iterable<StreamWatcher> {
    return this.#watchers.values()
  }

  deny(watchers: readonly StreamWatcher[], cancelReason: string): void {
    const { watches } = this.#parts
    const { metadata } = this.#call
    if (watchers.length === this.#watchers.size || endsOtherWatchers(cancelReason, metadata)) {
      if (metadata.get(SHARING_METADATA) !== undefined)
        this.#call.setTrailer(COMPACTION_TRAILER, String(watches.compactedRevision))
      this.sendLastProgress()
      return this.#end(denialStatus(cancelReason))
    }
    for (const watcher of watchers) {
      if (this.#isClosed) return
      watches.remove(watcher)
      this.#forget(watcher)
      this.#write({ watchId: BigInt(watcher.id), canceled: true, cancelReason })
    }
  }

  release(): void {
    this.#retry()
  }

  fail(error: unknown): void {
    this.#end(statusOf(error))
  }

  // ---- progress notifications

  #startProgress(): void {
    if (this.#progressTimer !== undefined) return
    const { clock, random, progressIntervalMs, metrics } = this.#parts
    const intervalMs = progressIntervalMs + random.below(Math.floor(progressIntervalMs / 10) + 1)
    const wait = (): void => {
      this.#progressTimer = clock.setTimer(intervalMs, () => {
        const startedMs = clock.monotonicMs()
        this.#guard(() => this.#notifyProgress())
        metrics.watchSends.progressSeconds.observe((clock.monotonicMs() - startedMs) / 1000)
        if (!this.#isClosed) wait()
      })
    }
    wait()
  }

  #notifyProgress(): void {
    const { watches } = this.#parts
    watches.deliverPending()
    if (this.isFull) return // they would pile up for as long as the client does not read
    const revision = this.#progressRevision
    for (const watcher of this.#watchers.values()) {
      const { id, progressNotify, isQuiet, state, start } = watcher
      if (!progressNotify) continue
      if (isQuiet && state === 'synced' && start <= revision + 1)
        this.#write({ watchId: BigInt(id) }, revision)
      watcher.isQuiet = true
    }
  }

  /**
   * Tells the watchers where to resume, because the stream is about to end. A watcher of a quiet key would otherwise resume
   * at its last event, which a routine compaction has removed, and fail although it has missed nothing.
   */
  sendLastProgress(): void {
    const { watches } = this.#parts
    this.#guard(() => {
      watches.deliverPending()
      const delivered = watches.deliveredRevision
      if (delivered === undefined) return
      // During a doubt, a watcher is behind because its next event is withheld.
      const isWithholding = this.#access.isInDoubt && this.#catchUps.isEmpty
      for (const { id, state, next, resumeRevision, progressNotify } of this.#watchers.values()) {
        const isSynced = state === 'synced'
        const revision = isSynced ? delivered : next - 1
        // The Go client 3.5.7 resumes at the revision itself, and would get its events twice.
        if (resumeRevision > revision || !(isSynced || isWithholding)) continue
        // A program that has not asked for notifications may expect an event in every response.
        if (progressNotify || resumeRevision < watches.compactedRevision)
          this.#write({ watchId: BigInt(id) }, revision)
      }
    })
  }

  // ---- callbacks from the hub

  override send(watcher: StreamWatcher, batch: WatchBatch): boolean {
    if (batch.isCatchUp) this.#catchUps.add(watcher, batch)
    else this.#respond(watcher, batch, batch)
    return !this.isFull
  }

  /** @param batch the latest from which the events come. Further watchers of this stream may be about to get it */
  #respond(watcher: StreamWatcher, events: WatchEvents, batch: WatchBatch): void {
    const { writer, fragmentBytes, metrics } = this.#parts
    const { id, fragment } = watcher
    watcher.resumeRevision = events.lastRevision + 1
    try {
      const { parts, count } = events
      let accepts: boolean
      if (parts !== undefined) {
        accepts = writer.parts(this.#call, id, events, parts)
        metrics.watchSends.observeImmediate(parts.length - 1)
      } else if (fragment && count > 1) accepts = writer.fragments(this.#call, id, events, fragmentBytes)
      else accepts = writer.batch(this.#call, id, events)
      if (!accepts && batch.chunks === undefined && sharedEvents(events) !== undefined) this.#queued = batch
      this.#written(accepts, parts?.at(-1)!.count ?? count)
    } catch (error) {
      this.fail(error)
    }
  }

  override advanced(watcher: StreamWatcher): void {
    this.#catchUps.advanced(watcher, this.#parts.watches.revision)
  }

  override takesAgain(batch: WatchBatch): boolean {
    return batch === this.#queued && this.#call.bufferedBytes < REPEATED_BYTES_MAX
  }

  override isReadyFor(batch: WatchBatch): boolean {
    if (this.#access.isInDoubt) return false
    const { responseBudget } = this.#parts
    const shared = sharedEvents(batch)
    const bytes = shared === undefined ? batch.bytes.length : responseBudget.unsent.costOf(shared)
    if (responseBudget.admits(this.#call.reader, bytes, this.#retry, this.#isCatchingUp)) return true
    // What the stream has collected may be the memory that it is waiting for.
    if (!this.#catchUps.isEmpty) this.#parts.clock.soon(() => this.#catchUps.sendAll())
    return false
  }

  readonly #isCatchingUp = (): boolean => this.behind > 0 && !this.isFull

  /** A stream that has filled up meanwhile resumes when it drains. */
  readonly #retry = (): void => {
    if (this.#blocked === undefined) this.#parts.watches.resume(this)
  }

  override compacted(watcher: StreamWatcher, revision: number): void {
    const { id } = watcher
    this.#forget(watcher)
    this.#compacted.add(id)
    this.#call.hold(COMPACTED_BYTES)
    this.#guard(() => this.#write({ watchId: BigInt(id), canceled: true, compactRevision: revision }, 0))
  }

  override overflowed(): void {
    this.#end({ code: Code.ResourceExhausted, message: 'a revision is larger than a message may be' })
  }

  override resumed(): void {
    this.#call.pause(false)
  }

  override caughtUp(): void {
    if (this.#owedProgress !== undefined)
      this.#parts.clock.soon(() => this.#guard(() => this.#resumeProgress()))
  }

  #write(response: etcdserverpb.WatchResponseInit, headerRevision?: number): void {
    this.#written(this.#parts.writer.control(this.#call, response, headerRevision))
  }

  #written(acceptsMore: boolean, eventCount = 0): void {
    const { clock, metrics } = this.#parts
    if (acceptsMore || this.#blocked !== undefined) metrics.watchSends.observe(eventCount, 0)
    else this.#blocked = { eventCount, sinceMs: clock.monotonicMs() }
    if (acceptsMore) return
    this.isFull = true
    // A client that does not read its responses must not cause more of them.
    this.#call.pause(true)
  }
}
