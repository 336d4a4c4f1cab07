import type { Task } from '@etcd-ts/platform'
import type { Entry, Message, Snapshot } from '@etcd-ts/raft'
import type { PeerTransport } from './transport.ts'

/** The parts of a member that the log drives. They lie above this folder, and most of them use the loop in turn. */
export interface DrivenParts {
  readonly applier: EntryApplier
  readonly snapshots: SnapshotKeeper
  readonly transport: PeerTransport
  readonly leaseExpiry: LeaderDuty
}

/** Turns committed entries into state. */
export interface EntryApplier {
  /** Applies entries in order: in one step, unless one of them is large. */
  apply(entries: readonly Entry[]): Task<void>
}

/** Takes, sends and installs snapshots. */
export interface SnapshotKeeper {
  /** `last` was applied last: a snapshot may be due. */
  applied(last: Entry): void
  /** Sends the state to a follower that the log does not reach any more, as a `MsgSnap` asks for. */
  send(message: Message): void
  /** Sends the state to another member, whatever Raft wants. @returns whether that has taken it */
  deliver(to: bigint): Promise<boolean>
  /** Makes the `.snap` file of a snapshot received from the leader durable. */
  save(snapshot: Snapshot): Promise<void>
  /** Replaces the state by that of a snapshot that log and disk hold; nothing is applied meanwhile. */
  install(snapshot: Snapshot): Promise<void>
}

/** Something that only the leader does. */
export interface LeaderDuty {
  /** Another member leads, or none. */
  leadershipLost(): void
}
