import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import { type ResponseBudget, type CallContext, Code, type Status, type UnaryCall } from '@etcd-ts/grpc'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Clock, Scheduler, Task } from '@etcd-ts/platform'
import type { Activity } from '../activity/activity.ts'
import type { SlowApplies } from '../../state-machine/apply/slow-applies.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import type { Counters } from '../../common/metrics/index.ts'
import { Slots } from '../../common/slots.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { sendRangeInParts } from './range-in-parts.ts'
import { CALLER_GONE, leavesQueue, onBehalfOf, statusOf } from './respond.ts'
import type { ResponseWriter, Unwritten } from './response-writer.ts'
import { SharedWork } from './shared-work.ts'

export const NOT_READING: Status = {
  code: Code.ResourceExhausted,
  message: 'the client does not read, and there is no memory for another response that waits for it',
}

/** The client of a write must not conclude from the error that nothing happened. */
const WRITTEN_BUT_NOT_READING: Status = {
  ...NOT_READING,
  message: `${NOT_READING.message}; the write has been applied`,
}

/** The memory of a call on the slow path, before its response is built. */
const SLOW_CALL_BYTES = 1024
/** How many calls prefetch at a time. More would not make the disk faster, and could evict each other's rows. */
const PREFETCHING = { gets: 64, ranges: 4 }

export interface RangeParts {
  readonly store: MvccStore
  readonly authStore: Pick<AuthStore, 'checkRead'>
  readonly requesters: Requesters
  readonly loop: Pick<RaftLoop, 'term'>
  readonly scheduler: Scheduler
  readonly responseBudget: ResponseBudget
  readonly slowApplies: Pick<SlowApplies, 'read'>
  readonly clock: Clock
  readonly metrics: Counters
  readonly activity: Activity
}

/** @throws ApiError when the caller may not read the range */
export function checkPermission(
  call: CallContext,
  { key, rangeEnd }: etcdserverpb.RangeRequest,
  { authStore, requesters }: RangeParts,
): void {
  authStore.checkRead(requesters.of(call), key, rangeEnd)
}

/** A response that is built by the slow path. */
interface SteppedResponse<Result> {
  readonly ranges: readonly etcdserverpb.RangeRequest[]
  /** Set if it is certain to be read. */
  readonly firstRange?: etcdserverpb.RangeRequest | undefined
  /** Calls with the same name share the work of estimating the size. */
  readonly name?: string
  /** Set if the request has changed the store: like `write`, without the pairs that have yet to be read. */
  readonly writeOutcome?: () => Unwritten
  /** Called once memory has been reserved. */
  read(): Promise<Result>
  write(result: Result): Unwritten
  /** Replaces `read` and `write` for a response that is larger than the whole budget. */
  readonly sendInParts?: (() => Promise<void>) | undefined
}

/**
 * Builds the responses that contain key-value pairs.
 *
 * The fast path (`tryRange`) reads and responds synchronously. The slow path (`respondInSteps`) estimates the size of the response,
 * reserves that much of the `ResponseBudget`, reads in scheduler slices and sends the response in chunks. Large ranges, large
 * read-only transactions, the deferred reads of writes, and reads of rows that are not in the page cache all take it.
 */
export class RangeResponder {
  readonly #parts: RangeParts
  readonly #writer: ResponseWriter
  readonly #estimates: SharedWork
  readonly #reads: SharedWork
  readonly #coldGets = new Slots(PREFETCHING.gets)
  readonly #coldRanges = new Slots(PREFETCHING.ranges)

  constructor(parts: RangeParts, writer: ResponseWriter) {
    this.#parts = parts
    this.#estimates = new SharedWork(parts.scheduler)
    this.#reads = new SharedWork(parts.scheduler)
    this.#writer = writer
  }

  /**
   * The fast path: ends a Range call with its response or its error.
   *
   * @param arrivedMs monotonic time at which the request arrived; default: now
   * @returns false if the call has not been ended and needs `rangeInSteps`
   */
  tryRange(call: UnaryCall, request: etcdserverpb.RangeRequest, arrivedMs?: number): boolean {
    const { store, loop, scheduler, responseBudget, clock } = this.#parts
    const startMs = clock.monotonicMs()
    try {
      checkPermission(call, request, this.#parts)
      if (responseBudget.isTight && !responseBudget.allows(call.reader, store.rangeBytes(request)))
        return false
      const writer = this.#writer
      writer.header(store.revision, loop.term)
      const ending = store.smallRange(request, scheduler.limits.inlineRows, writer)
      if (ending === undefined) return false
      writer.endRange(ending)
      call.respond(writer.bytes, 0, writer.length)
      this.#count(call, request, true, arrivedMs ?? startMs, startMs)
    } catch (error) {
      this.failRange(call, request, error, arrivedMs ?? startMs, startMs)
    }
    return true
  }

  /** Serves a Range call by the slow path. @param request must stay valid until the call ends */
  rangeInSteps(call: UnaryCall, request: etcdserverpb.RangeRequest, arrivedMs?: number): void {
    const { store, loop, slowApplies, clock } = this.#parts
    const startMs = clock.monotonicMs()
    const name = Buffer.from(etcdserverpb.RangeRequest.encode(request)).toString('latin1')
    const sendInParts = (): Promise<void> => {
      checkPermission(call, request, this.#parts)
      return sendRangeInParts(call, request, this.#writer, this.#parts)
    }
    this.respondInSteps(call, {
      ranges: [request],
      firstRange: request,
      name,
      sendInParts: call.respondInParts === undefined || request.keysOnly ? undefined : sendInParts,
      read: () => {
        checkPermission(call, request, this.#parts)
        return this.#reads.run(name, () => store.rangeInSteps(request), call)
      },
      write: (result) => {
        // The read started in a later iteration, so it may show what was written after the permission was revoked.
        checkPermission(call, request, this.#parts)
        slowApplies.read(startMs, request, result)
        this.#writer.range(result, loop.term)
      },
    }).then(
      (hasResponded) => this.#count(call, request, hasResponded, arrivedMs ?? startMs, startMs),
      (error: unknown) => this.failRange(call, request, error, arrivedMs ?? startMs, startMs),
    )
  }

  /** Ends a Range call with an error. @param startMs when its wait for the read index ended, if it has */
  failRange(
    call: UnaryCall,
    request: etcdserverpb.RangeRequest,
    error: unknown,
    arrivedMs: number,
    startMs?: number,
  ): void {
    const isFromStore =
      error instanceof ApiError && (error.reason === 'compacted' || error.reason === 'futureRevision')
    this.#count(call, request, false, arrivedMs, isFromStore ? startMs : undefined)
    call.fail(statusOf(error))
  }

  /** Whether a response with these ranges may bypass the slow path. */
  areSmall(call: UnaryCall, ranges: readonly etcdserverpb.RangeRequest[]): boolean {
    const { store, scheduler } = this.#parts
    if (store.tryDivertRead()) return false
    let bytes = 0
    for (const range of ranges) {
      if (store.isLarge(range)) return false
      bytes += store.rangeBytes(range)
      if (bytes > scheduler.limits.largeBytes) return false
    }
    return this.fits(call, bytes)
  }

  /** Whether a response that is not large need not wait for memory. */
  fits(call: UnaryCall, bytes: number): boolean {
    const { responseBudget } = this.#parts
    return !responseBudget.isTight || responseBudget.allows(call.reader, bytes)
  }

  /**
   * The slow path. If `read` or `write` throws, it rejects and leaves it to the caller to fail the call.
   *
   * @returns false if the client has gone, or if the call was failed because no memory became available
   */
  async respondInSteps<Result>(call: UnaryCall, response: SteppedResponse<Result>): Promise<boolean> {
    const { scheduler, responseBudget } = this.#parts
    const { ranges, firstRange, name, writeOutcome } = response
    call.hold(SLOW_CALL_BYTES)
    try {
      const prefetching = firstRange && this.#prefetch(call, firstRange)
      if (prefetching !== undefined) await prefetching
      const bytes = await (name === undefined
        ? scheduler.run(this.#estimate(ranges), onBehalfOf(call))
        : this.#estimates.run(name, () => this.#estimate(ranges), call))
      if (!(await responseBudget.reserve(call.reader, bytes))) {
        if (writeOutcome === undefined) call.fail(NOT_READING)
        // An audited write outlives its client, and its record needs the revision.
        else if (call.reader.ended) await this.send(call, writeOutcome())
        else call.fail(WRITTEN_BUT_NOT_READING)
        return false
      }
      try {
        if (response.sendInParts !== undefined && responseBudget.isBeyondLimit(bytes)) {
          await response.sendInParts()
          return true
        }
        const result = await response.read()
        if (call.ended) return false
        await this.send(call, response.write(result))
        return true
      } finally {
        responseBudget.release(call.reader)
      }
    } catch (error) {
      if (error === CALLER_GONE) return false
      throw error
    }
  }

  /** Waits for a cold range before it has memory reserved, for which calls with cached rows would then have to wait. */
  #prefetch(call: UnaryCall, range: etcdserverpb.RangeRequest): Promise<void> | undefined {
    const { store, scheduler } = this.#parts
    const task = store.prefetchRange(range)
    if (task === undefined) return undefined
    const slots = range.rangeEnd.length === 0 ? this.#coldGets : this.#coldRanges
    return slots.run(() => scheduler.run(task, onBehalfOf(call)), leavesQueue(call))
  }

  /** Ends a call with the response that was just passed to the writer. */
  send(call: UnaryCall, unwritten: Unwritten): Promise<void> {
    if (unwritten === undefined) return this.#writer.respondTo(call)
    return this.#parts.scheduler.run(unwritten, onBehalfOf(call)).then((chunks) => call.respondChunks(chunks))
  }

  *#estimate(ranges: readonly etcdserverpb.RangeRequest[]): Task<number> {
    let bytes = 0
    for (const range of ranges) {
      yield
      bytes += this.#parts.store.rangeBytes(range)
    }
    return bytes
  }

  /** @param readMs when the store started to read; undefined if the request never reached it */
  #count(
    call: UnaryCall,
    request: etcdserverpb.RangeRequest,
    success: boolean,
    arrivedMs: number,
    readMs: number | undefined,
  ): void {
    const { clock, metrics, activity } = this.#parts
    const nowMs = clock.monotonicMs()
    const tookMs = nowMs - arrivedMs
    metrics.requests.ranges.observe(success, tookMs)
    if (tookMs > activity.slow.thresholdMs) activity.slow.add(call, request, tookMs)
    if (readMs === undefined) return
    metrics.mvcc.ranges++
    metrics.requests.rangeReads.observe(success, nowMs - readMs)
  }
}
