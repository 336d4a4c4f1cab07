import { type ApiError, decodeProposal } from '@etcd-ts/api'
import type { MemoryBudget } from '@etcd-ts/grpc'
import type { Barrier, Clock } from '@etcd-ts/platform'
import { AscendingMap } from '@etcd-ts/platform/ascending-map'
import type { LimitLog } from '../../common/log/index.ts'
import { type Counters, operationName } from '../../common/metrics/index.ts'
import { ProposalField } from './entry-codec.ts'
import { failWaiter } from './failed-waiter.ts'

/**
 * Waits for an entry to be applied on this member. Exactly one of `applied` and `failed` is called, unless it throws:
 * `failed` is then called with an internal error.
 */
export interface Waiter<Result = unknown> {
  /** Monotonic time after which `failed` is called with a timeout error. */
  readonly deadlineMs: number
  /** The proposed entry's data. Set by `register`. */
  entry: Uint8Array | undefined
  /** The decoded request, if apply may use it instead of decoding the entry again. */
  readonly request?: unknown
  /** True once the client has cancelled. An entry that is still queued is then not proposed. */
  readonly ended: boolean
  readonly reservation?: Reservation | undefined
  applied(result: Result): void
  failed(error: unknown): void
  /** Called before `applied` or `failed`, with the time since the request arrived. */
  timed?(tookMs: number): void
}

/** Something that a proposal holds for as long as it is pending. */
export interface Reservation {
  hold(): void
  /** @param isApplied false if the entry has not been applied here, although it may still be */
  release(isApplied: boolean): void
}

/** Called when a proposal completes or fails, before its waiter is notified. */
export type ProposalObserver = (waiter: Waiter, isApplied: boolean) => void

/**
 * New proposals are rejected above this number or total size of pending ones. While nothing commits, each stays in
 * memory until its timeout, so clients that keep writing could otherwise exhaust it.
 */
const WAITING_MAX = 50_000
const WAITING_BYTES_MAX = 256 * 1024 * 1024

/**
 * The pending proposals of this member, by request id. The id -1 stands for a peer's proposal and never has a waiter.
 *
 * Invariant: request ids ascend with deadlines, so `expire` can stop at the first one that is not due.
 */
export class Proposals {
  readonly #waiting = new AscendingMap<Waiter>()
  readonly #barrier: Barrier
  readonly #limitLog: LimitLog
  readonly #observe: ProposalObserver | undefined
  readonly #bytesMax: number
  #bytes = 0

  /** @param bytesMax lowers the limit on their size. A proposal outlasts its call, so no account bounds it. */
  constructor(barrier: Barrier, limitLog: LimitLog, observe?: ProposalObserver, bytesMax = Infinity) {
    this.#barrier = barrier
    this.#limitLog = limitLog
    this.#bytesMax = Math.min(bytesMax, WAITING_BYTES_MAX)
    this.#observe = observe
  }

  get size(): number {
    return this.#waiting.size
  }

  /** The total size of their entries. */
  get bytes(): number {
    return this.#bytes
  }

  requestIds(): number[] {
    return this.#waiting.ids()
  }

  /** Registers the waiter of the entry whose data is `entry`. @throws ApiError `tooManyRequests` at either limit */
  register(requestId: number, waiter: Waiter, entry: Uint8Array): void {
    if (this.#waiting.size >= WAITING_MAX) throw this.#limitLog.exceeded('pending writes', WAITING_MAX)
    if (this.#bytes + entry.length > this.#bytesMax) {
      const limit = this.#bytesMax < WAITING_BYTES_MAX ? 'memory for pending writes' : 'pending writes'
      throw this.#limitLog.exceeded(limit, this.#bytesMax)
    }
    waiter.entry = entry
    this.#bytes += entry.length
    this.#waiting.add(requestId, waiter)
    waiter.reservation?.hold()
  }

  /**
   * Matches a committed entry to a pending proposal. Ids are not unique across members and restarts, so the entry's
   * bytes must match too. Only then may apply use the waiter's decoded request.
   *
   * @returns `requestId` if exactly this entry is pending, otherwise -1
   */
  match(requestId: number, data: Uint8Array): number {
    const proposed = requestId < 0 ? undefined : this.#waiting.get(requestId)?.entry
    if (proposed === undefined) return -1
    return proposed === data || Buffer.compare(proposed, data) === 0 ? requestId : -1
  }

  /** Completes a proposal with the result of applying it. Unknown ids are ignored. */
  resolve(requestId: number, result: unknown): void {
    this.#settle(requestId, 'applied', result)
  }

  /** Completes a proposal with the error that applying it produced. */
  reject(requestId: number, error: unknown): void {
    this.#settle(requestId, 'rejected', error)
  }

  /** Fails a proposal whose entry has not been applied. */
  fail(requestId: number, error: unknown): void {
    this.#settle(requestId, 'unapplied', error)
  }

  requestOf(requestId: number): unknown {
    return requestId < 0 ? undefined : this.#waiting.get(requestId)?.request
  }

  /** Whether the proposal is pending and its client has not cancelled. */
  isAwaited(requestId: number): boolean {
    return this.#waiting.get(requestId)?.ended === false
  }

  /** Fails every proposal whose deadline has passed. Its entry may still be committed and applied. */
  expire(nowMs: number, error: (deadlineMs: number) => ApiError): void {
    for (let id = this.#waiting.firstId; id !== undefined; id = this.#waiting.firstId) {
      const { deadlineMs } = this.#waiting.get(id)!
      if (deadlineMs > nowMs) return
      this.fail(id, error(deadlineMs))
    }
  }

  rejectAll(error: unknown): void {
    for (const requestId of this.#waiting.ids()) this.fail(requestId, error)
  }

  #settle(requestId: number, outcome: 'applied' | 'rejected' | 'unapplied', value: unknown): void {
    const waiter = requestId < 0 ? undefined : this.#waiting.take(requestId)
    if (waiter === undefined) return
    this.#bytes -= waiter.entry!.length
    try {
      waiter.reservation?.release(outcome !== 'unapplied')
      this.#observe?.(waiter, outcome !== 'unapplied')
      if (outcome === 'applied') waiter.applied(value)
      else waiter.failed(value)
    } catch (exception) {
      failWaiter(this.#barrier, waiter, exception)
    }
  }
}

/** v2 requests and configuration changes start with their id, in field 1. */
const ID_TAG = 0x08

/** Metric labels of the common requests, by field number. */
const names = new Map<number, string>(
  Object.entries(ProposalField).map(([name, field]) => [field, name.charAt(0).toUpperCase() + name.slice(1)]),
)

/**
 * Counts failed proposals and records the latency of v3 proposals. As in etcd, a proposal counts as successful if its
 * client receives the result of applying it, even when that result is an error.
 */
export function proposalObserver(parts: {
  readonly clock: Clock
  readonly requestTimeoutMs: number
  readonly metrics: Counters
  readonly budget: Pick<MemoryBudget, 'contention'>
  readonly tracer?: { readonly settled: ProposalObserver } | undefined
}): ProposalObserver {
  const { clock, requestTimeoutMs, metrics, budget, tracer } = parts
  return (waiter, isApplied) => {
    tracer?.settled(waiter, isApplied)
    const { entry, deadlineMs, ended } = waiter
    const success = isApplied && !ended
    if (!success) metrics.server.proposalsFailed++
    const type = typeOf(entry!)
    if (type === undefined) return
    const tookMs = clock.monotonicMs() - (deadlineMs - requestTimeoutMs)
    metrics.requests.ofType(type).observe(success, tookMs)
    if (isApplied) budget.contention.committed(tookMs)
    waiter.timed?.(tookMs)
  }
}

function typeOf(entry: Uint8Array): string | undefined {
  const tag = entry[0]!
  if (tag === ID_TAG) return undefined
  const name = names.get(tag >> 3)
  if (name !== undefined) return name
  const proposal = decodeProposal(entry)
  return proposal.kind === 'v2' ? undefined : operationName(proposal.request)
}
