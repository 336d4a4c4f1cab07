/**
 * What each type of message means. Inside Raft, a message has only the fields of its type, so that the compiler rejects
 * the others. At run time, each is a whole `Message`: the codec and V8 then deal with a single shape.
 */
import type { Entry, Message, MessageType, Snapshot } from './messages.ts'

type Header<Type> = Pick<Message, 'from' | 'to' | 'term'> & { type: Type }
type Named<Name extends keyof typeof MessageType> = Header<(typeof MessageType)[Name]>

export interface VoteRequest extends Named<'MsgVote' | 'MsgPreVote'> {
  /** The index and term of the candidate's last entry. */
  index: number
  logTerm: number
  /** Why it campaigns: see `Cause`. */
  context: Uint8Array | undefined
  /** The candidate's election timeout in milliseconds, or 0. */
  rejectHint: number
}

export interface VoteResponse extends Named<'MsgVoteResp' | 'MsgPreVoteResp'> {
  reject: boolean
}

export interface Append extends Named<'MsgApp'> {
  /** The index and term of the entry before `entries`, which the follower must have. */
  index: number
  logTerm: number
  entries: Entry[]
  /** The leader's commit index. */
  commit: number
}

export interface AppendResponse extends Named<'MsgAppResp'> {
  reject: boolean
  /** The follower's disk has the leader's log up to here. A rejection repeats the `index` of the append. */
  index: number
  /** In a rejection, the index and term of the follower's last entry that may match. */
  rejectHint: number
  logTerm: number
}

export interface Heartbeat extends Named<'MsgHeartbeat'> {
  /** The commit index, but no more than the follower has acknowledged. */
  commit: number
  /** Identifies the round of reads that waits for the response, if there is one. */
  context: Uint8Array | undefined
}

export interface HeartbeatResponse extends Named<'MsgHeartbeatResp'> {
  /** That of the heartbeat. */
  context: Uint8Array | undefined
}

export interface InstallSnapshot extends Named<'MsgSnap'> {
  /** The leader's driver adds it. */
  snapshot: Snapshot | undefined
}

/** Tells the leader's successor to campaign. */
export interface TimeoutNow extends Named<'MsgTimeoutNow'> {
  /** The election timeout of a leader that has stepped down, in milliseconds, or 0. */
  rejectHint: number
}

/** What a follower forwards to its leader. The `from` of a transfer is its target. */
export interface LeaderRequest extends Named<'MsgProp' | 'MsgReadIndex' | 'MsgTransferLeader'> {
  /** The proposed entries; for a read, one whose `data` is its context; none for a transfer. */
  entries: Entry[]
}

export interface ReadIndexResponse extends Named<'MsgReadIndexResp'> {
  /** The read may be served once this index is applied. */
  index: number
  /** Those of the request. */
  entries: Entry[]
}

/** The messages that members exchange, as a union by `type`. */
export type PeerMessage =
  | VoteRequest
  | VoteResponse
  | Append
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | TimeoutNow
  | LeaderRequest
  | ReadIndexResponse

export type MessageOf<Type extends MessageType> = PeerMessage & { type: Type }

/** What the network can deliver, which includes the types that etcd uses only within a process. */
export type ReceivedMessage = PeerMessage | Header<Exclude<MessageType, PeerMessage['type']>>
