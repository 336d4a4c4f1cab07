/** KV calls that respond asynchronously: after their entry is applied, or their read index is confirmed. */
import { ApiError, decodeOutline, type etcdserverpb } from '@etcd-ts/api'
import { isCorruptFile } from '@etcd-ts/backend'
import type { UnaryCall } from '@etcd-ts/grpc'
import type { DeferredRead, DeleteRangeResult, MvccStore, PutResult, TxnResult } from '@etcd-ts/mvcc'
import { type Clock, type Scheduler, type Task, runToCompletion } from '@etcd-ts/platform'
import type { Activity } from '../activity/activity.ts'
import { CORRUPT_DATABASE } from './corruption-status.ts'
import { NO_KEY, firstKeyOf } from '../activity/first-key.ts'
import type { CompactionResult } from '../../state-machine/apply/applier.ts'
import { unnestRanges } from '../../common/compat/txn-revisions.ts'
import type { Access } from '../../state-machine/auth/access.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { Reservation, Waiter } from '../../consensus/raft/proposals.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { PendingRead } from '../../consensus/raft/read-index.ts'
import type { RangeResponder } from './range-responder.ts'
import { CALLER_GONE, failOnRejection, finish, onBehalfOf, statusOf } from './respond.ts'
import type { ResponseWriter, Unwritten } from './response-writer.ts'

export interface CallParts {
  readonly store: MvccStore
  readonly access: Access
  readonly requesters: Requesters
  readonly loop: RaftLoop
  readonly scheduler: Scheduler
  readonly writer: ResponseWriter
  readonly ranges: RangeResponder
  readonly clock: Clock
  readonly metrics: Counters
  readonly activity: Activity
  readonly requestTimeoutMs: number
}

abstract class PendingCall<Request> {
  readonly deadlineMs: number
  readonly request: Request
  protected readonly call: UnaryCall
  protected readonly parts: CallParts

  constructor(call: UnaryCall, parts: CallParts, request: Request) {
    this.call = call
    this.parts = parts
    this.request = request
    this.deadlineMs = parts.loop.deadlineMs()
  }

  get ended(): boolean {
    return this.call.ended
  }

  failed(error: unknown): void {
    this.call.fail(statusOf(error))
  }
}

abstract class WriteCall<Result, Request = unknown> extends PendingCall<Request> implements Waiter<Result> {
  entry: Uint8Array | undefined
  reservation: Reservation | undefined

  abstract applied(result: Result): void

  timed(tookMs: number): void {
    const { slow } = this.parts.activity
    const { entry } = this
    // This is its last use, and the response may wait for a long time.
    this.entry = undefined
    if (tookMs <= slow.thresholdMs) return
    const proposal = decodeOutline(entry!)
    if (proposal.kind === 'v2') return
    const { put, deleteRange, txn } = proposal.request
    slow.add(this.call, put ?? deleteRange ?? (txn === undefined ? NO_KEY : firstKeyOf(txn)), tookMs)
  }

  /** Responds after the deferred read of the write. `applied` must call this synchronously, before a compaction can start. */
  protected respondAfter<Read>(
    { revision, ranges, heldBytes, task }: DeferredRead<Read>,
    write: (read?: NoInfer<Read>) => Unwritten,
  ): void {
    const { call, parts } = this
    call.applied?.()
    call.hold(heldBytes)
    const pin = parts.store.pin(revision)
    // The pin ends with the read, so compactions wait while it waits for memory, but not while it is sent.
    const read = (): Promise<Read> => parts.scheduler.run(task, onBehalfOf(call)).finally(() => pin.release())
    parts.ranges
      .respondInSteps(call, { ranges, read, write, writeOutcome: write })
      // The write has been applied, and clients take a single member's `corrupt cluster` for a rejection.
      .catch((error: unknown) => call.fail(isCorruptFile(error) ? CORRUPT_DATABASE : statusOf(error)))
      .finally(() => pin.release())
  }
}

export class PutCall extends WriteCall<PutResult> {
  override applied(result: PutResult): void {
    const { writer, loop, ranges, store } = this.parts
    const { prevKv, revision } = result
    if (prevKv !== undefined && !ranges.fits(this.call, prevKv.length)) {
      const write = (prevKv: Uint8Array | undefined): void =>
        writer.put({ kind: 'put', revision, prevKv }, loop.term)
      this.respondAfter(store.deferPrevKv(prevKv, revision), write)
      return
    }
    writer.put(result, loop.term)
    this.call.respond(writer.bytes, 0, writer.length)
  }
}

export class DeleteRangeCall extends WriteCall<DeleteRangeResult> {
  override applied(result: DeleteRangeResult): void {
    const { writer, loop } = this.parts
    if (result.unread === undefined) {
      writer.deleteRange(result, loop.term)
      failOnRejection(this.call, writer.respondTo(this.call))
    } else
      this.respondAfter(result.unread, (prevKvs) =>
        writer.deleteRange({ ...result, prevKvs: prevKvs ?? [] }, loop.term),
      )
  }
}

export class TxnCall extends WriteCall<TxnResult> {
  override applied(result: TxnResult): void {
    if (result.unread === undefined)
      failOnRejection(this.call, this.parts.ranges.send(this.call, this.write(result)))
    else this.respondAfter(result.unread, (whole = result) => this.write(whole))
  }

  protected write(result: TxnResult): Unwritten {
    return this.parts.writer.txn(result, this.parts.loop.term)
  }
}

/** A txn that was rewritten by `nestRanges`. */
export class NestedTxnCall extends TxnCall {
  readonly #unnest: (result: TxnResult) => TxnResult

  constructor(call: UnaryCall, parts: CallParts, original: etcdserverpb.TxnRequest) {
    super(call, parts, undefined)
    this.#unnest = unnestRanges(original)
  }

  protected override write(result: TxnResult): Unwritten {
    return super.write(this.#unnest(result))
  }
}

export class CompactionCall extends WriteCall<CompactionResult, etcdserverpb.CompactionRequest> {
  override applied(result: CompactionResult): void {
    if (!this.request.physical) {
      this.#respond(result.revision)
      return
    }
    const responded = result.done.then(
      () => this.#respond(result.revision),
      // This fails only when the member stops. The compaction resumes after the restart.
      () => this.failed(new ApiError('stopped')),
    )
    failOnRejection(this.call, responded)
  }

  #respond(revision: number): void {
    const { writer, loop } = this.parts
    writer.header(revision, loop.term)
    this.call.respond(writer.bytes, 0, writer.length)
  }
}

abstract class ReadCall<Request> extends PendingCall<Request> implements PendingRead {
  protected abstract respond(): void

  protected get arrivedMs(): number {
    return this.deadlineMs - this.parts.requestTimeoutMs
  }

  ready(): void {
    try {
      if (this.ended) this.failed(CALLER_GONE)
      else this.respond()
    } catch (error) {
      this.failed(error)
    }
  }
}

export class RangeCall extends ReadCall<etcdserverpb.RangeRequest> {
  protected override respond(): void {
    const { ranges } = this.parts
    const { call, request, arrivedMs } = this
    if (!ranges.tryRange(call, request, arrivedMs)) ranges.rangeInSteps(call, request, arrivedMs)
  }

  override failed(error: unknown): void {
    this.parts.ranges.failRange(this.call, this.request, error, this.arrivedMs)
  }
}

export class ReadTxnCall extends ReadCall<etcdserverpb.TxnRequest> {
  protected override respond(): void {
    const { writer, loop, scheduler, ranges } = this.parts
    const { call } = this
    const requested = rangesOf(this.request)
    const write = (result: TxnResult): Unwritten => writer.txn(result, loop.term)
    const startedMs = this.parts.clock.monotonicMs()
    try {
      this.#checkPermissions()
    } catch (error) {
      this.#count(false, startedMs)
      throw error
    }
    if (!ranges.areSmall(call, requested)) {
      const read = (): Promise<TxnResult> => scheduler.run(this.#read(startedMs, true), onBehalfOf(call))
      const { compare, success } = this.request
      const firstRange = compare.length === 0 && success.length > 0 ? requested[0] : undefined
      const checkAndWrite = (result: TxnResult): Unwritten => {
        this.#checkPermissions() // a snapshot restarts the read on newer rows
        return write(result)
      }
      ranges
        .respondInSteps(call, { ranges: requested, firstRange, read, write: checkAndWrite })
        .catch((error: unknown) => this.failed(error))
      return
    }
    finish(call, scheduler, this.#read(startedMs, false), (result) =>
      failOnRejection(call, ranges.send(call, write(result))),
    )
  }

  *#read(startedMs: number, hasWaited: boolean): Task<TxnResult> {
    let success = false
    try {
      if (hasWaited) this.#checkPermissions() // they may have changed during the wait
      const result = yield* this.parts.store.txnInSteps(this.request)
      success = true
      return result
    } finally {
      this.#count(success, startedMs)
    }
  }

  /** As in etcd, the duration excludes the wait for the read index. */
  #count(success: boolean, startedMs: number): void {
    const { clock, metrics, activity } = this.parts
    const nowMs = clock.monotonicMs()
    metrics.requests.ofType('ReadonlyTxn').observe(success, nowMs - startedMs)
    const tookMs = nowMs - this.arrivedMs
    if (tookMs > activity.slow.thresholdMs) activity.slow.add(this.call, firstKeyOf(this.request), tookMs)
  }

  #checkPermissions(): void {
    const { access, requesters } = this.parts
    runToCompletion(access.txn(requesters.of(this.call), this.request))
  }
}

function rangesOf({ success, failure }: etcdserverpb.TxnRequest): etcdserverpb.RangeRequest[] {
  return [...success, ...failure].flatMap(({ request }) =>
    request?.case === 'requestRange' ? request.value : [],
  )
}
