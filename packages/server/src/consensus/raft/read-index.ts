import { ApiError } from '@etcd-ts/api'
import type { Barrier } from '@etcd-ts/platform'
import { failWaiter } from './failed-waiter.ts'
import type { RequestIds } from './request-id.ts'

/** A linearizable read. It waits until every entry committed before it started has been applied locally. */
export interface PendingRead {
  /** Monotonic time after which `failed` is called with a timeout error. */
  readonly deadlineMs: number
  /** True once the result is of no use. The read is then dropped: if its client has cancelled, no account pays for its request any more. */
  readonly ended?: boolean
  ready(): void
  /**
   * Called while a large entry or a slow WAL delays apply, so that a read which does not depend on the entries up to `index`
   * can complete early.
   *
   * @returns whether the read has completed; if so, `ready` is not called
   */
  readyBefore?(index: number): boolean
  failed(error: unknown): void
}

/** The member that forwarded a request, and its term at some time after it had received the request. */
export interface Forwarder {
  readonly memberId: bigint
  readonly term: number
}

interface Round {
  readonly requestId: number
  startedMs: number
  /** The reads that arrived between the start of the previous round and that of this one. */
  reads: PendingRead[]
}

export interface RoundCounts {
  /** The leader changed before it confirmed the round. */
  failed: number
  /** A response arrived after its round was over, or all reads of a round timed out. */
  slow: number
}

/**
 * If a round has had no response for this long, the next one starts anyway. Raft does not repeat a request that was
 * lost or found no leader, so all linearizable reads would otherwise wait behind it until they time out.
 */
const RETRY_MS = 500

const CANCELED = new ApiError('canceled')

/**
 * Batches linearizable reads into ReadIndex rounds (Raft dissertation, section 6.4). A read that arrives during a round
 * waits for the next, because the current one may return an index from before the read started. Rounds overlap only if
 * one is slow, and a response confirms its own round and all earlier ones. The reads of a confirmed round proceed once
 * its index has been applied.
 *
 * The request context is the round's request id as 8 big-endian bytes. Its member prefix lets the leader distinguish
 * the rounds of different members.
 */
export class ReadIndex {
  #next: PendingRead[] = []
  /** The rounds in flight, oldest first. Invariant: the first has reads. */
  readonly #rounds: Round[] = []
  /** Confirmed rounds whose `index` has not been applied yet, in ascending order. */
  #confirmed: { readonly index: number; reads: PendingRead[]; mayPass: boolean }[] = []
  readonly #requestIds: RequestIds
  readonly #barrier: Barrier
  readonly #counts: RoundCounts

  constructor(requestIds: RequestIds, barrier: Barrier, counts: RoundCounts = { failed: 0, slow: 0 }) {
    this.#barrier = barrier
    this.#counts = counts
    this.#requestIds = requestIds
  }

  /** Whether any read has yet to be confirmed. */
  get hasUnconfirmed(): boolean {
    return this.#rounds.length > 0 || this.#next.length > 0
  }

  add(read: PendingRead): void {
    this.#next.push(read)
  }

  /** Starts a round if one is due. @returns the context for `readIndex`, or undefined if nothing needs to be sent */
  startRound(nowMs: number): Uint8Array | undefined {
    const latest = this.#rounds.at(-1)
    if (latest === undefined ? this.#next.length === 0 : nowMs - latest.startedMs < RETRY_MS) return undefined
    const requestId = this.#requestIds.next()
    this.#rounds.push({ requestId, startedMs: nowMs, reads: this.#next })
    this.#next = []
    const context = Buffer.alloc(8)
    context.writeBigUInt64BE(this.#requestIds.full(requestId))
    return context
  }

  /** Handles a ReadState: every entry committed before the round of `context` started is at or below `index`. */
  confirm(context: Uint8Array, index: number, appliedIndex: number): void {
    const requestId = this.#requestIdOf(context)
    const count = this.#rounds.findIndex((round) => round.requestId === requestId) + 1
    if (count === 0) this.#counts.slow++
    const rounds = this.#rounds.splice(0, count)
    this.#dropEmptyRounds()
    for (const { reads } of rounds) this.addConfirmed(reads, index, appliedIndex)
  }

  /** Adds reads that only have to wait until `index` is applied. */
  addConfirmed(reads: PendingRead[], index: number, appliedIndex: number): void {
    if (appliedIndex >= index) {
      for (const read of reads) this.#ready(read)
      return
    }
    const at = this.#confirmed.findLastIndex((confirmed) => confirmed.index <= index) + 1
    this.#confirmed.splice(at, 0, { index, reads, mayPass: true })
  }

  #dropEmptyRounds(): void {
    while (this.#rounds[0]?.reads.length === 0) this.#rounds.shift()
  }

  #requestIdOf(context: Uint8Array): number {
    if (context.length !== 8) return -1
    const id = Buffer.from(context.buffer, context.byteOffset, context.byteLength).readBigUInt64BE()
    return this.#requestIds.suffixOf(id)
  }

  applied(appliedIndex: number): void {
    while (this.#confirmed.length > 0 && (this.#confirmed[0]?.index ?? 0) <= appliedIndex) {
      for (const read of this.#confirmed.shift()?.reads ?? []) this.#ready(read)
    }
  }

  /** Completes the confirmed reads that need not wait for a large entry or a slow WAL. */
  passUnapplied(): void {
    for (const confirmed of this.#confirmed) {
      const { index, reads, mayPass } = confirmed
      if (!mayPass) continue
      confirmed.reads = reads.filter((read) => !this.#readyBefore(read, index))
      confirmed.mayPass = confirmed.reads.some((read) => read.readyBefore !== undefined)
    }
  }

  /** Fails the reads that are cancelled or past their deadline. @param error creates the error for a given deadline */
  expire(nowMs: number, error: (deadlineMs: number) => ApiError): void {
    const expired = this.#take((read) => read.deadlineMs <= nowMs)
    if (this.#rounds[0]?.reads.length === 0) this.#counts.slow++
    for (const read of expired) this.#fail(read, error(read.deadlineMs))
    for (const read of this.#take(({ ended }) => ended === true)) this.#fail(read, CANCELED)
    this.#dropEmptyRounds()
    this.#confirmed = this.#confirmed.filter(({ reads }) => reads.length > 0)
  }

  /** The old leader will not respond, so the next round starts immediately. */
  leaderChanged(): void {
    const latest = this.#rounds.at(-1)
    if (latest === undefined) return
    latest.startedMs = -Infinity
    this.#counts.failed++
  }

  rejectAll(error: unknown): void {
    for (const read of this.#take(() => true)) this.#fail(read, error)
    this.#dropEmptyRounds()
  }

  #ready(read: PendingRead): void {
    try {
      read.ready()
    } catch (exception) {
      failWaiter(this.#barrier, read, exception)
    }
  }

  #readyBefore(read: PendingRead, index: number): boolean {
    try {
      return read.readyBefore?.(index) === true
    } catch (exception) {
      failWaiter(this.#barrier, read, exception)
      return true
    }
  }

  #fail(read: PendingRead, error: unknown): void {
    try {
      read.failed(error)
    } catch (exception) {
      failWaiter(this.#barrier, read, exception)
    }
  }

  #take(matches: (read: PendingRead) => boolean): PendingRead[] {
    const taken: PendingRead[] = []
    const restOf = (reads: readonly PendingRead[]): PendingRead[] => {
      const rest: PendingRead[] = []
      for (const read of reads) (matches(read) ? taken : rest).push(read)
      return rest
    }
    for (const round of this.#rounds) round.reads = restOf(round.reads)
    for (const confirmed of this.#confirmed) confirmed.reads = restOf(confirmed.reads)
    this.#next = restOf(this.#next)
    return taken
  }
}
