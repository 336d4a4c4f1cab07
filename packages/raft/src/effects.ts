/** What Raft asks its driver to do. */
import type { Entry, HardState, Message, Snapshot } from './messages.ts'

export interface Effects {
  /**
   * To send now; the network may lose them. A `MsgSnap` has no `snapshot`: the driver adds its current state, and calls
   * `reportSnapshot` when the transfer has ended.
   */
  readonly messages: readonly Message[]
  readonly write: Write | undefined
  /** To apply in order, and then to report with `applied`. There is no further batch until then. */
  readonly committed: readonly Entry[]
  readonly reads: readonly ReadResult[]
  readonly warnings: readonly Warning[]
}

/** Writes must reach the disk in order. Any number may be in flight. */
export interface Write {
  /** Counts from 1 in each process. */
  readonly sequence: number
  /** Undefined if it has not changed. */
  readonly hardState: HardState | undefined
  /** Replaces the log and the state machine. The write is synced only once it is installed. */
  readonly snapshot: Snapshot | undefined
  /** They replace the stored log from their first index on. */
  readonly entries: readonly Entry[]
  /** Whether Raft waits for `synced(sequence)`. Such a write may be empty, and then waits only for the earlier ones. */
  readonly isAwaited: boolean
}

/** The read that was requested with `context` may be served once `index` is applied. */
export interface ReadResult {
  readonly context: Uint8Array
  readonly index: number
}

/** Something that an operator should know. Raft has already dealt with it. */
export type Warning =
  | { readonly kind: 'lostQuorum' }
  | { readonly kind: 'tooMuchUnapplied' }
  /** The election timeout has expired, but a committed membership change must be applied first. */
  | { readonly kind: 'cannotCampaign' }
  /** The leader has committed `index` with the help of this member, whose log no longer reaches that far. */
  | { readonly kind: 'lostEntries'; readonly index: number }
  | { readonly kind: 'acknowledgedBeyondLog'; readonly peer: bigint; readonly index: number }
  | { readonly kind: 'snapshotWithoutMember'; readonly index: number }
