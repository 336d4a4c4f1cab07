import type { RaftLog } from './log/raft-log.ts'
import type { ConfState, HardState } from './messages.ts'

export interface RaftOptions {
  readonly id: bigint
  /** The shortest election timeout. A leader sends a heartbeat on every tick. */
  readonly electionTicks: number
  /**
   * The same timeout in milliseconds, or 0 if unknown. Operators keep leadership away from a member by lengthening it,
   * so the messages that start an election early state it, in `rejectHint`, where etcd does not look.
   */
  readonly electionTimeoutMs: number
  readonly preVote: boolean
  readonly limits: Limits
  /** Draws the election timeouts. `below` returns an integer in `[0, bound)`. */
  readonly random: { below(bound: number): number }
}

/** Any of them may be `Infinity`. An entry that exceeds a limit by itself still passes. */
export interface Limits {
  /** The encoded entries in one append, and in one batch to apply. */
  readonly messageBytes: number
  /** The unacknowledged appends to one follower, and the data in them. */
  readonly inflightMessages: number
  readonly inflightBytes: number
  /** Replaces `inflightBytes` for a follower that lacks applied entries, because reading those takes a copy. */
  readonly catchUpBytes: number
  /** The data that a leader has accepted and not yet applied. */
  readonly unappliedBytes: number
  /** Lowers `CHANGE_OVERRUN_MAX`, so that short simulations reach it. A recovery relies on it never being higher. */
  readonly changeOverrun?: number | undefined
}

/** What a member has found on its disk. Its state machine is at the base of `log`. */
export interface SavedState {
  readonly hardState: HardState
  /** The members at the base of `log`. Applying the later entries adds the rest. */
  readonly confState: ConfState
  readonly log: RaftLog
}
