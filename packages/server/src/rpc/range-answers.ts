import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import { type ResponseBudget, type CallContext, Code, type Status, type UnaryCall } from '@etcd-ts/grpc'
import type { LateRead, MvccStore } from '@etcd-ts/mvcc'
import type { Clock, Scheduler, Task } from '@etcd-ts/platform'
import type { SlowApplies } from '../apply/slow-applies.ts'
import type { Requesters } from '../auth/requesters.ts'
import type { Counters } from '../metrics/index.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { onBehalfOf, statusOf } from './respond.ts'
import type { ResponseWriter } from './response-writer.ts'
import { SharedWork } from './shared-work.ts'

const NOT_READING: Status = {
  code: Code.ResourceExhausted,
  message: 'the client does not read, and there is no memory for another answer that waits for it',
}

/** The same for a write. Its client must not conclude that nothing happened. */
const WRITTEN_BUT_NOT_READING: Status = {
  ...NOT_READING,
  message: `${NOT_READING.message}; the write has been applied`,
}

/** Of all ranges in a small answer. */
const SMALL_BYTES_MAX = 2 * 1024 * 1024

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
}

/** @throws ApiError when the caller may not read the range */
export function checkRights(
  call: CallContext,
  { key, rangeEnd }: etcdserverpb.RangeRequest,
  { authStore, requesters }: RangeParts,
): void {
  authStore.checkRead(requesters.of(call), key, rangeEnd)
}

/** Makes the answers that have ranges of keys: small ones at once, large ones in steps, once there is memory for them. */
export class RangeAnswers {
  readonly #parts: RangeParts
  readonly #writer: ResponseWriter
  readonly #sizes: SharedWork
  readonly #readings: SharedWork

  constructor(parts: RangeParts, writer: ResponseWriter) {
    this.#parts = parts
    this.#sizes = new SharedWork(parts.scheduler)
    this.#readings = new SharedWork(parts.scheduler)
    this.#writer = writer
  }

  /**
   * Ends a Range call with its response or its error.
   *
   * @param arrivedMs monotonic time at which the request arrived; default: now
   * @returns false, without an answer, when that should be done in steps
   */
  answerAtOnce(call: UnaryCall, request: etcdserverpb.RangeRequest, arrivedMs?: number): boolean {
    const { store, loop, scheduler, responseBudget, clock } = this.#parts
    const beganMs = clock.monotonicMs()
    try {
      checkRights(call, request, this.#parts)
      if (!responseBudget.allowsMore(call.reader)) return false
      const result = store.smallRange(request, scheduler.limits.inlineRows)
      if (result === undefined) return false
      const writer = this.#writer
      writer.range(result, loop.term)
      call.respond(writer.bytes, 0, writer.length)
      this.#count(true, arrivedMs ?? beganMs, beganMs)
    } catch (error) {
      this.fail(call, error, arrivedMs ?? beganMs, beganMs)
    }
    return true
  }

  /** @param request is kept until the answer is made */
  answerInSteps(call: UnaryCall, request: etcdserverpb.RangeRequest, arrivedMs?: number): void {
    const beganMs = this.#parts.clock.monotonicMs()
    this.#answerInSteps(call, request, beganMs).then(
      (isAnswered) => this.#count(isAnswered, arrivedMs ?? beganMs, beganMs),
      (error: unknown) => this.fail(call, error, arrivedMs ?? beganMs, beganMs),
    )
  }

  /** Ends a Range call with an error. @param beganMs when its wait for the read index ended, if it has */
  fail(call: UnaryCall, error: unknown, arrivedMs: number, beganMs?: number): void {
    const isOfStore =
      error instanceof ApiError && (error.reason === 'compacted' || error.reason === 'futureRevision')
    this.#count(false, arrivedMs, isOfStore ? beganMs : undefined)
    call.fail(statusOf(error))
  }

  /** @param readMs when the store began to read; undefined if it was not asked */
  #count(success: boolean, arrivedMs: number, readMs: number | undefined): void {
    const { clock, metrics } = this.#parts
    const nowMs = clock.monotonicMs()
    metrics.requests.ranges.observe(success, nowMs - arrivedMs)
    if (readMs === undefined) return
    metrics.mvcc.ranges++
    metrics.requests.rangeReads.observe(success, nowMs - readMs)
  }

  /** @returns false if the caller has left, or there was no memory */
  async #answerInSteps(
    call: UnaryCall,
    request: etcdserverpb.RangeRequest,
    beganMs: number,
  ): Promise<boolean> {
    const { store, loop, slowApplies } = this.#parts
    let isAnswered = false
    const name = Buffer.from(etcdserverpb.RangeRequest.encode(request)).toString('latin1')
    const bytes = await this.#sizes.run(name, () => this.#sizeOf([request]), call)
    await this.#withRoom(call, bytes, NOT_READING, async () => {
      checkRights(call, request, this.#parts)
      const result = await this.#readings.run(name, () => store.rangeInSteps(request), call)
      if (call.ended) return
      // The read began in a later turn, and may show what was written after a permission was revoked.
      checkRights(call, request, this.#parts)
      slowApplies.read(beganMs, request, result)
      this.#writer.range(result, loop.term)
      isAnswered = true
      await this.#writer.respondTo(call)
    })
    return isAnswered
  }

  /** Whether an answer with these ranges may be made without a reservation. */
  areSmall(call: UnaryCall, ranges: readonly etcdserverpb.RangeRequest[]): boolean {
    const { store, responseBudget } = this.#parts
    let bytes = 0
    for (const range of ranges) {
      if (store.isLarge(range)) return false
      bytes += store.rangeBytes(range)
      if (bytes > SMALL_BYTES_MAX) return false
    }
    return responseBudget.allowsMore(call.reader)
  }

  /**
   * Makes any other answer once there is memory for its ranges.
   *
   * @param steps read the result
   * @param write gives the result to the writer of responses
   * @param noRoom ends the call if no memory becomes free
   */
  answerLater<Result>(
    call: UnaryCall,
    ranges: readonly etcdserverpb.RangeRequest[],
    steps: Task<Result>,
    write: (result: Result) => void,
    noRoom = NOT_READING,
  ): void {
    const { scheduler } = this.#parts
    const answer = async (): Promise<void> => {
      const result = await scheduler.run(steps, onBehalfOf(call))
      if (call.ended) return
      write(result)
      await this.#writer.respondTo(call)
    }
    scheduler
      .run(this.#sizeOf(ranges), onBehalfOf(call))
      .then((bytes) => this.#withRoom(call, bytes, noRoom, answer))
      .catch((error: unknown) => call.fail(statusOf(error)))
      .finally(() => steps.return(undefined as Result))
  }

  /** Does the same for the pairs that a write has left unread. Call it in the turn in which the write ends. */
  answerWrite<Result>(call: UnaryCall, unread: LateRead<Result>, write: (result: Result) => void): void {
    unread.next()
    this.answerLater(call, unread.ranges, unread, write, WRITTEN_BUT_NOT_READING)
  }

  /** Calls `answer` when so many bytes are reserved for it. @param bytes undefined if the caller has left */
  async #withRoom(
    call: UnaryCall,
    bytes: number | undefined,
    noRoom: Status,
    answer: () => Promise<void>,
  ): Promise<void> {
    const { responseBudget } = this.#parts
    if (bytes === undefined) return
    if (!(await responseBudget.reserve(call.reader, bytes, () => !call.ended))) {
      call.fail(noRoom)
      return
    }
    try {
      await answer()
    } finally {
      responseBudget.release(call.reader, bytes)
    }
  }

  *#sizeOf(ranges: readonly etcdserverpb.RangeRequest[]): Task<number> {
    let bytes = 0
    for (const range of ranges) {
      yield // many may ask at once
      bytes += this.#parts.store.rangeBytes(range)
    }
    return bytes
  }
}
