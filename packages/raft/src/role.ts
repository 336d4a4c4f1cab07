import { type Message, NONE } from './messages.ts'
import { PendingReads } from './read-only.ts'

/** A member's role, with the state that exists only in that role. */
export type Role = Follower | PreCandidate | Candidate | Leader

export type RaftState = Role['kind']

const raftStateNames: Readonly<Record<RaftState, string>> = {
  follower: 'StateFollower',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
  preCandidate: 'StatePreCandidate',
}

export function raftStateName(state: RaftState): string {
  return raftStateNames[state]
}

export interface Follower {
  readonly kind: 'follower'
  /** NONE until a leader of this term is known. */
  lead: bigint
}

/** Checks whether it could win an election, without incrementing any member's term. */
export interface PreCandidate {
  readonly kind: 'preCandidate'
  readonly votes: Map<bigint, boolean>
  /**
   * Its election in the current term, if that timed out. A voter whose sync takes longer than the timeout would
   * otherwise always be too late. The term, vote and log are unchanged, so it is as if the timeout had been longer.
   */
  readonly election: Candidate | undefined
}

export interface Candidate {
  readonly kind: 'candidate'
  readonly votes: Map<bigint, boolean>
}

export interface Leader {
  readonly kind: 'leader'
  heartbeatElapsed: number
  /** The target of a leadership transfer, or NONE. Proposals are dropped during a transfer. */
  transferee: bigint
  /**
   * An upper bound on the index of the latest configuration change. A new change is allowed only once this index is
   * applied. A new leader conservatively uses its last index instead of scanning the log.
   */
  pendingConfIndex: number
  /** Payload bytes of the uncommitted entries. It may underestimate, but never overestimates. */
  uncommittedSize: number
  readonly reads: PendingReads
  /** Reads received before the first commit of this term, while the commit index may be stale. */
  earlyReads: Message[]
}

export function follower(lead: bigint): Follower {
  return { kind: 'follower', lead }
}

export function preCandidate(before: Role): PreCandidate {
  return { kind: 'preCandidate', votes: new Map(), election: electionOf(before) }
}

/** The election that a member in this role can still win. */
function electionOf(role: Role): Candidate | undefined {
  if (role.kind === 'preCandidate') return role.election
  return role.kind === 'candidate' ? role : undefined
}

export function candidate(): Candidate {
  return { kind: 'candidate', votes: new Map() }
}

export function leader(lastIndex: number): Leader {
  return {
    kind: 'leader',
    heartbeatElapsed: 0,
    transferee: NONE,
    pendingConfIndex: lastIndex,
    uncommittedSize: 0,
    reads: new PendingReads(),
    earlyReads: [],
  }
}
