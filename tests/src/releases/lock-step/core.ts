// The part of Raft's interface that the comparison uses.
import type {
  ConfChange,
  ConfState,
  Entry,
  HardState,
  Message,
  Snapshot,
  SnapshotMetadata,
} from '@etcd-ts/raft'

export type { ConfChange, ConfState, Entry, Message, SnapshotMetadata }

export type NewCore = (options: Options, saved: SavedState) => Core

export interface Options {
  readonly id: bigint
  readonly electionTicks: number
  readonly electionTimeoutMs: number
  readonly preVote: boolean
  readonly limits: Readonly<
    Record<'messageBytes' | 'inflightMessages' | 'inflightBytes' | 'catchUpBytes' | 'unappliedBytes', number>
  >
  readonly random: { below(bound: number): number }
}

export interface SavedState {
  readonly hardState: HardState
  readonly snapshot: SnapshotMetadata | undefined
  readonly entries: readonly Entry[]
}

export interface Write {
  readonly sequence: number
  readonly hardState: HardState | undefined
  readonly snapshot: Snapshot | undefined
  readonly entries: readonly Entry[]
  readonly isAwaited: boolean
}

export interface Effects {
  readonly messages: readonly Message[]
  readonly write: Write | undefined
  readonly committed: readonly Entry[]
  readonly reads: readonly { readonly context: Uint8Array; readonly index: number }[]
}

export interface Calls {
  tick(): void
  receive(message: Message): boolean
  propose(entries: Entry[]): boolean
  readIndex(context: Uint8Array): void
  campaign(): void
  transferLeadership(to: bigint): void
  stepDown(successor: bigint): void
  postponeQuorumCheck(): void
  reportUnreachable(id: bigint): void
  reportGone(id: bigint): void
  reportSnapshot(id: bigint, isDelivered: boolean): void
  synced(sequence: number): void
  changeMembership(change: Pick<ConfChange, 'type' | 'nodeId'>): ConfState
  applied(entries: readonly Entry[]): void
  isConfirmedBy(id: bigint, term: number): boolean
}

export interface LogCalls {
  termAt(index: number): number | undefined
  has(index: number, term: number): boolean
  read(first: number, last: number, bytesMax?: number): Entry[]
  pack(index: number): number
  compact(index: number): void
}

export interface Core extends Calls {
  readonly log: LogCalls & Readonly<Record<'firstIndex' | 'lastIndex' | 'committed' | 'applied', number>>
  readonly term: number
  readonly vote: bigint
  readonly role: 'follower' | 'preCandidate' | 'candidate' | 'leader'
  readonly leader: bigint
  readonly transferee: bigint
  readonly membership: Readonly<Record<'voters' | 'learners' | 'ids', readonly bigint[]>>
  readonly silentTicks: number
  isReluctant: boolean
  matchIndexes(): Map<bigint, number>
  takeEffects(): Effects | undefined
}
