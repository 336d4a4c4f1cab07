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

/** All of etcd's types. Those that members exchange are listed in `admission.ts`. */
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

export const ConfChangeType = {
  ConfChangeAddNode: 0,
  ConfChangeRemoveNode: 1,
  ConfChangeUpdateNode: 2,
  ConfChangeAddLearnerNode: 3,
} as const
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType]

/** The decoded `data` of an `EntryConfChange`. `id` identifies the proposal. A `nodeId` of 0n changes nothing. */
export interface ConfChange {
  id: bigint
  type: ConfChangeType
  nodeId: bigint
  context: Uint8Array | undefined
}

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

/** The voters and learners. The other fields describe a joint configuration, which no etcd enters. */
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

/**
 * A message as the driver and the codec see it. `message-fields.ts` says which fields each `type` uses, and what they mean.
 * etcd uses `vote` and `responses` only within a process.
 */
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

export function messageTypeName(type: MessageType): string {
  return Object.entries(MessageType).find(([, number]) => number === type)?.[0] ?? String(type)
}

/** Compares a `context` or an entry's `data` with the bytes that are expected there. */
export function isSameBytes(bytes: Uint8Array | undefined, expected: Uint8Array): boolean {
  return bytes?.length === expected.length && expected.every((byte, at) => byte === bytes[at])
}
