import type { Write } from '../effects.ts'
import type { HardState, Message, Snapshot } from '../messages.ts'
import type { LogPosition, RaftLog } from './raft-log.ts'

/** A member's own share in a quorum. Like a peer's, it counts only once it is on disk. */
export type OwnShare =
  | { readonly kind: 'preVote' | 'vote'; readonly term: number }
  | { readonly kind: 'entries'; readonly term: number; readonly index: number }

/** What waits for one write. */
export interface Waiting {
  readonly messages: Message[]
  readonly shares: OwnShare[]
  snapshot: Snapshot | undefined
}

interface WriteInFlight {
  readonly sequence: number
  /** The member's term and the end of its log when the write was taken. */
  readonly term: number
  readonly last: LogPosition
  readonly waiting: Waiting
}

/**
 * Turns the changes of a member's state into numbered writes, and keeps what depends on each until it is synced. This is
 * where the rule is kept that a member never claims what its disk does not hold.
 */
export class WriteQueue {
  readonly inFlight: WriteInFlight[] = []
  /** Waits for the next write, which will contain all changes made so far. */
  next = nothingWaiting()
  readonly #log: RaftLog
  #written: HardState
  #sequence = 0

  constructor(log: RaftLog, written: HardState) {
    this.#log = log
    this.#written = written
  }

  countWhenDurable(share: OwnShare): void {
    this.next.shares.push(share)
  }

  hasWrite(term: number, vote: bigint): boolean {
    return this.#isWaiting || this.#log.submitted < this.#log.lastIndex || this.#hasChanged(term, vote)
  }

  get #isWaiting(): boolean {
    const { messages, shares, snapshot } = this.next
    return messages.length > 0 || shares.length > 0 || snapshot !== undefined
  }

  #hasChanged(term: number, vote: bigint): boolean {
    const written = this.#written
    return this.#log.committed !== written.commit || term !== written.term || vote !== written.vote
  }

  takeWrite(term: number, vote: bigint): Write | undefined {
    if (!this.hasWrite(term, vote)) return undefined
    const log = this.#log
    const sequence = ++this.#sequence
    const hardState = this.#hasChanged(term, vote) ? { term, vote, commit: log.committed } : undefined
    this.#written = hardState ?? this.#written
    const waiting = this.next
    const isAwaited = this.#isWaiting || log.durable < log.lastIndex
    if (isAwaited) {
      this.inFlight.push({ sequence, term, last: log.last, waiting })
      this.next = nothingWaiting()
    }
    return { sequence, hardState, snapshot: waiting.snapshot, entries: log.submit(), isAwaited }
  }

  /**
   * Completes the oldest write in flight, if `sequence` covers it.
   *
   * @param term the member's current term
   * @returns what has waited for it
   */
  complete(sequence: number, term: number): Waiting | undefined {
    const write = this.inFlight[0]
    if (write === undefined || write.sequence > sequence) return undefined
    this.inFlight.shift()
    const { last, waiting } = write
    // A write from an earlier term does not move the cursor: see "Durability" in docs/internals/raft-rules.md.
    if (write.term === term && this.#log.has(last.index, last.term)) this.#log.markDurable(last.index)
    if (waiting.snapshot !== undefined) this.#log.markApplied(waiting.snapshot.metadata.index)
    return waiting
  }
}

function nothingWaiting(): Waiting {
  return { messages: [], shares: [], snapshot: undefined }
}
