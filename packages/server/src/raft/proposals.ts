import { ApiError, decodeProposal } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { AscendingMap } from '@etcd-ts/platform/ascending-map'
import { type Counters, operationName } from '../metrics/index.ts'
import { ProposalField } from './entry-codec.ts'

/** A caller that waits until its entry is applied here. Exactly one of `applied` and `failed` is called, once. */
export interface Waiter<Result = unknown> {
  /** Monotonic time after which `failed` is called with a timeout. */
  readonly deadlineMs: number
  /** The data of the entry, set when it is registered. */
  entry: Uint8Array | undefined
  /** The request in the entry, if whoever applies it need not decode it again. */
  readonly request?: unknown
  /** Whether the caller has gone away, so that an entry that still waits need not be proposed. */
  readonly ended: boolean
  applied(result: Result): void
  failed(error: unknown): void
}

/** Is told of each proposal whose wait ends, before its caller is. */
export type ProposalObserver = (waiter: Waiter, isApplied: boolean) => void

/** How many calls may wait for their entries, and how many bytes these may have. Beyond either, calls are refused. */
const WAITING_MAX = 50_000
const WAITING_BYTES_MAX = 256 * 1024 * 1024

/**
 * The calls that wait for their proposal to be applied, by request id. Nobody waits for the id -1, that of other members' proposals.
 *
 * Proposals are registered in the order of their deadlines, so expiry looks at the oldest only.
 */
export class Proposals {
  readonly #waiting = new AscendingMap<Waiter>()
  readonly #observe: ProposalObserver | undefined
  #bytes = 0

  constructor(observe?: ProposalObserver) {
    this.#observe = observe
  }

  get size(): number {
    return this.#waiting.size
  }

  /** The ids of all proposals whose callers wait. */
  requestIds(): number[] {
    return this.#waiting.ids()
  }

  /** Registers a waiter for the entry with the data `entry`. @throws ApiError `tooManyRequests` at either limit */
  register(requestId: number, waiter: Waiter, entry: Uint8Array): void {
    if (this.#waiting.size >= WAITING_MAX || this.#bytes + entry.length > WAITING_BYTES_MAX) {
      throw new ApiError('tooManyRequests')
    }
    waiter.entry = entry
    this.#bytes += entry.length
    this.#waiting.add(requestId, waiter)
  }

  /**
   * Finds the caller of a committed entry. Another member, or an earlier run of this one, may have used the same id, so the entry
   * must also have the bytes that the caller proposed. Only then may apply use the caller's request in place of the entry's.
   *
   * @returns `requestId` if a caller waits for exactly this entry, otherwise -1
   */
  match(requestId: number, data: Uint8Array): number {
    const proposed = requestId < 0 ? undefined : this.#waiting.get(requestId)?.entry
    if (proposed === undefined) return -1
    return proposed === data || Buffer.compare(proposed, data) === 0 ? requestId : -1
  }

  /** Gives a caller the result of applying its entry. Ids without a caller are ignored. */
  resolve(requestId: number, result: unknown): void {
    this.#take(requestId, true)?.applied(result)
  }

  /** Gives a caller the error that applying its entry has led to. */
  reject(requestId: number, error: unknown): void {
    this.#take(requestId, true)?.failed(error)
  }

  /** Ends the wait of a caller whose entry has not been applied. */
  fail(requestId: number, error: unknown): void {
    this.#take(requestId, false)?.failed(error)
  }

  /** The request of a proposal if its caller has kept it. */
  requestOf(requestId: number): unknown {
    return requestId < 0 ? undefined : this.#waiting.get(requestId)?.request
  }

  /** Whether a caller still waits for the proposal. */
  isAwaited(requestId: number): boolean {
    return this.#waiting.get(requestId)?.ended === false
  }

  /** Gives up on every proposal whose deadline has passed; it may still be applied. */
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

  #take(requestId: number, isApplied: boolean): Waiter | undefined {
    const waiter = requestId < 0 ? undefined : this.#waiting.take(requestId)
    if (waiter === undefined) return undefined
    this.#bytes -= waiter.entry!.length
    this.#observe?.(waiter, isApplied)
    return waiter
  }
}

/** Entries of the v2 API and membership changes begin with their id, which is field 1. */
const ID_TAG = 0x08

/** The names of the usual requests, by their field in an entry. */
const names = new Map<number, string>(
  Object.entries(ProposalField).map(([name, field]) => [field, name.charAt(0).toUpperCase() + name.slice(1)]),
)

/**
 * Counts the proposals that fail, and times those of API 3. As in etcd, a proposal has succeeded if its caller gets the result of
 * applying it, even if that is an error.
 */
export function proposalObserver(parts: {
  readonly clock: Clock
  readonly requestTimeoutMs: number
  readonly metrics: Counters
}): ProposalObserver {
  const { clock, requestTimeoutMs, metrics } = parts
  return ({ entry, deadlineMs, ended }, isApplied) => {
    const success = isApplied && !ended
    if (!success) metrics.server.proposalsFailed++
    const type = typeOf(entry!)
    if (type === undefined) return
    metrics.requests.ofType(type).observe(success, clock.monotonicMs() - (deadlineMs - requestTimeoutMs))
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
