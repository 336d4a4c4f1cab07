import type { Task } from '@etcd-ts/platform'
import type { Entry, Message, Snapshot } from '@etcd-ts/raft'
import type { PeerTransport } from './transport.ts'

/**
 * The components that the Raft loop calls. They are declared as interfaces because they live in higher layers, and
 * most of them depend on the loop.
 */
export interface DrivenParts {
  readonly applier: EntryApplier
  readonly snapshots: SnapshotKeeper
  readonly transport: PeerTransport
  readonly leaseExpiry: LeaderDuty
  /** Asked in order, until one takes the message. */
  readonly proposalReviewers: readonly ProposalReviewer[]
  readonly v2Barrier: OutgoingFilter
  /** `withoutV2` returns the version of a peer that runs etcd 3.6 or later. */
  readonly peerReleases: { withoutV2(id: bigint): string | undefined }
}

export interface EntryApplier {
  /** Applies entries in order: in one step, unless one of them is large. */
  apply(entries: Iterable<Entry>): Task<void>
}

/** Creates, sends and installs snapshots. */
export interface SnapshotKeeper {
  /** Reports the last applied entry, which may trigger a snapshot. */
  applied(last: Entry): void
  /** Handles Raft's `MsgSnap`: sends a snapshot to a follower that needs entries which have been compacted. */
  send(message: Message): void
  /** Sends a snapshot that Raft did not request. @returns whether the peer accepted it */
  deliver(to: bigint): Promise<boolean>
  /** Persists the `.snap` file of a snapshot received from the leader. */
  save(snapshot: Snapshot): Promise<void>
  /**
   * Replaces the state machine with a snapshot that is already durable in the WAL and on disk. Apply is paused until
   * this resolves.
   */
  install(snapshot: Snapshot): Promise<void>
}

export interface LeaderDuty {
  /** Called when this member observes a leader change and is not the leader afterwards. */
  leadershipLost(): void
}

export interface ProposalReviewer {
  /**
   * Sees each `MsgProp` of a peer before Raft does, and may remove entries from it.
   *
   * @returns whether it has taken the message, in which case it passes it to `propose` later or drops it
   */
  intercept(message: Message, propose: (message: Message) => void): boolean
}

export interface OutgoingFilter {
  /** Whether a message may be sent to its recipient. If not, it is dropped. */
  passes(message: Message): boolean
}
