import type { ApiError } from '@etcd-ts/api'
import type { RequestIds } from './request-id.ts'

/** A read that waits until this member's state covers everything committed before the read began. */
export interface PendingRead {
  /** Monotonic time after which `failed` is called with a timeout. */
  readonly deadlineMs: number
  ready(): void
  /**
   * Is called instead of `ready` while a large entry is applied, for reads that need not wait for everything up to `index`.
   *
   * @returns whether the read is done
   */
  readyBefore?(index: number): boolean
  failed(error: unknown): void
}

interface Round {
  /** One for each try. All were sent after the reads had begun, so the response to any of them confirms the round. */
  readonly requestIds: number[]
  /** When the last try began. */
  startedMs: number
  reads: PendingRead[]
}

/** Where rounds that go wrong are counted. */
export interface RoundCounts {
  /** The leader has changed before it confirmed them. */
  failed: number
  /** A response came after its round had ended, or all the reads of a round have timed out. */
  slow: number
}

/** A round that got no answer (no leader, a lost message) is asked again after this long. */
const RETRY_MS = 500

/**
 * Linearizable reads: all reads that wait at one moment share one ReadIndex round of Raft
 * (Raft thesis 6.4); a confirmed round is released as soon as its index has been applied.
 *
 * Raft carries a context to the leader and back: the round's request id in 8 bytes, big-endian. Its part from the member id
 * tells the leader the rounds of two members apart.
 */
export class ReadIndex {
  #next: PendingRead[] = []
  #round: Round | undefined
  /** Rounds that Raft has confirmed at `index`, which apply has not reached yet; by ascending index. */
  #confirmed: { readonly index: number; reads: PendingRead[] }[] = []
  readonly #requestIds: RequestIds
  readonly #counts: RoundCounts

  constructor(requestIds: RequestIds, counts: RoundCounts = { failed: 0, slow: 0 }) {
    this.#counts = counts
    this.#requestIds = requestIds
  }

  add(read: PendingRead): void {
    this.#next.push(read)
  }

  /** The context for the next round, or undefined when none has to start now. */
  startRound(nowMs: number): Uint8Array | undefined {
    if (this.#round === undefined) {
      if (this.#next.length === 0) return undefined
      this.#round = { requestIds: [], startedMs: nowMs, reads: this.#next }
      this.#next = []
    } else if (nowMs - this.#round.startedMs < RETRY_MS) return undefined
    const requestId = this.#requestIds.next()
    this.#round.requestIds.push(requestId)
    this.#round.startedMs = nowMs
    const context = Buffer.alloc(8)
    context.writeBigUInt64BE(this.#requestIds.full(requestId))
    return context
  }

  /** Raft vouches that everything committed before the round of `context` started lies at or below `index`. */
  confirm(context: Uint8Array, index: number, appliedIndex: number): void {
    if (this.#round === undefined || !this.#round.requestIds.includes(this.#requestIdOf(context))) {
      this.#counts.slow++
      return
    }
    const { reads } = this.#round
    this.#round = undefined
    if (appliedIndex >= index) for (const read of reads) read.ready()
    else this.#confirmed.push({ index, reads })
  }

  #requestIdOf(context: Uint8Array): number {
    if (context.length !== 8) return -1
    const id = Buffer.from(context.buffer, context.byteOffset, context.byteLength).readBigUInt64BE()
    return this.#requestIds.suffixOf(id)
  }

  applied(appliedIndex: number): void {
    while (this.#confirmed.length > 0 && (this.#confirmed[0]?.index ?? 0) <= appliedIndex) {
      for (const read of this.#confirmed.shift()?.reads ?? []) read.ready()
    }
  }

  /** Lets those reads go on that need not wait for a large entry. */
  passLargeEntry(): void {
    for (const confirmed of this.#confirmed) {
      const { index, reads } = confirmed
      confirmed.reads = reads.filter((read) => read.readyBefore?.(index) !== true)
    }
  }

  /** Fails the reads whose deadline has passed. @param error makes the error for a deadline */
  expire(nowMs: number, error: (deadlineMs: number) => ApiError): void {
    const expired = this.#take((read) => read.deadlineMs <= nowMs)
    if (this.#round?.reads.length === 0) {
      this.#round = undefined
      this.#counts.slow++
    }
    for (const read of expired) read.failed(error(read.deadlineMs))
  }

  /** The old leader will not answer any more: asks the new one at once. */
  leaderChanged(): void {
    if (this.#round === undefined) return
    this.#round.startedMs = -Infinity
    this.#counts.failed++
  }

  rejectAll(error: unknown): void {
    for (const read of this.#take(() => true)) read.failed(error)
  }

  #take(matches: (read: PendingRead) => boolean): PendingRead[] {
    const taken: PendingRead[] = []
    const restOf = (reads: readonly PendingRead[]): PendingRead[] => {
      const rest: PendingRead[] = []
      for (const read of reads) (matches(read) ? taken : rest).push(read)
      return rest
    }
    if (this.#round !== undefined) this.#round.reads = restOf(this.#round.reads)
    for (const confirmed of this.#confirmed) confirmed.reads = restOf(confirmed.reads)
    this.#next = restOf(this.#next)
    return taken
  }
}
