/**
 * The data that Raft exchanges with its driver: messages between members, and records to persist.
 *
 * The types have the fields of etcd's `raftpb`, so decoded messages can be passed to Raft unchanged. Ids are
 * `bigint`; terms and indexes are `number`. Nothing is copied: neither side may mutate an object after handing it to
 * the other.
 */

export const EntryType = {
  EntryNormal: 0,
  EntryConfChange: 1,
  EntryConfChangeV2: 2,
} as const
export type EntryType = (typeof EntryType)[keyof typeof EntryType]

export const MessageType = {
  MsgHup: 0,
  MsgBeat: 1,
  MsgProp: 2,
  MsgApp: 3,
  MsgAppResp: 4,
  MsgVote: 5,
  MsgVoteResp: 6,
  MsgSnap: 7,
  MsgHeartbeat: 8,
  MsgHeartbeatResp: 9,
  MsgUnreachable: 10,
  MsgSnapStatus: 11,
  MsgCheckQuorum: 12,
  MsgTransferLeader: 13,
  MsgTimeoutNow: 14,
  MsgReadIndex: 15,
  MsgReadIndexResp: 16,
  MsgPreVote: 17,
  MsgPreVoteResp: 18,
  MsgStorageAppend: 19,
  MsgStorageAppendResp: 20,
  MsgStorageApply: 21,
  MsgStorageApplyResp: 22,
  MsgForgetLeader: 23,
} as const
export type MessageType = (typeof MessageType)[keyof typeof MessageType]

/** A log entry. `data` is undefined in the empty entry that a leader appends at the start of its term. */
export interface Entry {
  type: EntryType
  term: number
  index: number
  data: Uint8Array | undefined
}

/** The state that must survive a restart: the term, the vote cast in that term (0n: none) and the commit index. */
export interface HardState {
  term: number
  vote: bigint
  commit: number
}

/** The members of the group. `votersOutgoing` is empty except during a joint change. */
export interface ConfState {
  voters: bigint[]
  learners: bigint[]
  votersOutgoing: bigint[]
  learnersNext: bigint[]
  autoLeave: boolean
}

/** The log position and configuration of a snapshot. An `index` of 0 means that there is no snapshot. */
export interface SnapshotMetadata {
  confState: ConfState
  index: number
  term: number
}

export interface Snapshot {
  data: Uint8Array | undefined
  metadata: SnapshotMetadata
}

/** A message. Its `type` decides which fields are used. `vote` and `responses` are never sent to other members. */
export interface Message {
  type: MessageType
  to: bigint
  from: bigint
  term: number
  logTerm: number
  index: number
  entries: Entry[]
  commit: number
  snapshot: Snapshot | undefined
  reject: boolean
  rejectHint: number
  context: Uint8Array | undefined
  vote: bigint
  responses: Message[]
}

/** The id that means "no member". */
export const NONE = 0n
/** The target of `MsgStorageAppend`: the part of the driver that writes the log. */
export const LOCAL_APPEND_THREAD = 0xffff_ffff_ffff_ffffn
/** The target of `MsgStorageApply`: the part of the driver that applies entries to the state machine. */
export const LOCAL_APPLY_THREAD = 0xffff_ffff_ffff_fffen

/** A size or count without a limit. */
export const NO_LIMIT = Infinity

const noEntries: Entry[] = []
const noResponses: Message[] = []
// All messages share these empty arrays, so they must never be mutated.
Object.freeze(noEntries)
Object.freeze(noResponses)

/** Creates a message with only its type and recipient set. */
export function newMessage(type: MessageType, to: bigint): Message {
  return {
    type,
    to,
    from: NONE,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: noEntries,
    commit: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: undefined,
    vote: NONE,
    responses: noResponses,
  }
}

/** Creates an entry for a proposal. The leader assigns its term and index. */
export function newEntry(type: EntryType, data: Uint8Array | undefined): Entry {
  return { type, term: 0, index: 0, data }
}

export function emptyConfState(): ConfState {
  return { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }
}

export function emptySnapshot(): Snapshot {
  return { data: undefined, metadata: { confState: emptyConfState(), index: 0, term: 0 } }
}

export function isEmptySnapshot(snapshot: Snapshot): boolean {
  return snapshot.metadata.index === 0
}

export function isEmptyHardState(state: HardState): boolean {
  return state.term === 0 && state.vote === NONE && state.commit === 0
}

/** Types that a member sends to itself or its storage, never to a peer. */
export function isLocalType(type: MessageType): boolean {
  switch (type) {
    case MessageType.MsgHup:
    case MessageType.MsgBeat:
    case MessageType.MsgUnreachable:
    case MessageType.MsgSnapStatus:
    case MessageType.MsgCheckQuorum:
    case MessageType.MsgStorageAppend:
    case MessageType.MsgStorageAppendResp:
    case MessageType.MsgStorageApply:
    case MessageType.MsgStorageApplyResp:
      return true
    default:
      return false
  }
}

/** Types that respond to a message from this member. */
export function isResponseType(type: MessageType): boolean {
  switch (type) {
    case MessageType.MsgAppResp:
    case MessageType.MsgVoteResp:
    case MessageType.MsgHeartbeatResp:
    case MessageType.MsgUnreachable:
    case MessageType.MsgReadIndexResp:
    case MessageType.MsgPreVoteResp:
    case MessageType.MsgStorageAppendResp:
    case MessageType.MsgStorageApplyResp:
      return true
    default:
      return false
  }
}

/** Types that may arrive without a term: forwarded requests, and snapshots, which hold only committed state. */
export function mayLackTerm(type: MessageType): boolean {
  switch (type) {
    case MessageType.MsgProp:
    case MessageType.MsgReadIndex:
    case MessageType.MsgTransferLeader:
    case MessageType.MsgForgetLeader:
    case MessageType.MsgSnap:
      return true
    default:
      return false
  }
}

/** Vote and pre-vote requests. */
export function isElectionType(type: MessageType): boolean {
  return type === MessageType.MsgVote || type === MessageType.MsgPreVote
}

/** Types that only a leader sends. */
export function isLeaderType(type: MessageType): boolean {
  return type === MessageType.MsgApp || type === MessageType.MsgHeartbeat || type === MessageType.MsgSnap
}

export function isLocalTarget(id: bigint): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD
}
