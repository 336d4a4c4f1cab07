import type { ServerResponse } from 'node:http'
import { DecodeError, raftpb } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { type Entry, EntryType, type Message, MessageType, NONE, isPeerMessage } from '@etcd-ts/raft'
import { copyEntryData } from '../../consensus/raft/entry-codec.ts'
import { decodeConfChange } from '../../state-machine/apply/membership-applier.ts'
import type { TransportOptions } from './peer-context.ts'

/** A longer message is rejected on its length prefix, before it is read. */
export const MESSAGE_BYTES_MAX = 512 * 1024 * 1024

export class ProtocolError extends Error {
  override readonly name = 'ProtocolError'
}

/** etcd reserves the two highest IDs for its own threads. */
const MEMBER_ID_MAX = 0xffff_ffff_ffff_fffdn

export function isMemberId(id: bigint): boolean {
  return id !== NONE && id <= MEMBER_ID_MAX
}

/** Byte fields are views into `bytes`. @throws ProtocolError if malformed, or a term or index is out of range */
export function decodeMessage(bytes: Uint8Array, start = 0, end = bytes.length): Message {
  try {
    return raftpb.Message.decode(bytes, start, end)
  } catch (error) {
    throw asProtocolError(error)
  }
}

/** @throws ProtocolError if `bytes[start, end)` is not a valid `raftpb.Entry` */
export function decodeEntry(bytes: Uint8Array, start: number, end: number): raftpb.Entry {
  try {
    return raftpb.Entry.decode(bytes, start, end)
  } catch (error) {
    throw asProtocolError(error)
  }
}

/** Replaces the entry's view into a buffer that will be reused by a copy. */
export function detachEntry(entry: raftpb.Entry): void {
  if (entry.data !== undefined) entry.data = copyEntryData(entry.data)
}

/** Like `detachEntry`, for all byte fields of a message that has passed `checkMessage`. */
export function detachMessage(message: Message): void {
  const { entries, context, snapshot } = message
  for (const entry of entries) detachEntry(entry)
  if (context !== undefined) message.context = new Uint8Array(context)
  if (snapshot?.data !== undefined) snapshot.data = new Uint8Array(snapshot.data)
}

function asProtocolError(error: unknown): unknown {
  return error instanceof DecodeError ? new ProtocolError(error.message, { cause: error }) : error
}

/** Whether the message is a stream keep-alive, which is not delivered to Raft. */
export function isLinkHeartbeat(message: Message): boolean {
  return message.type === MessageType.MsgHeartbeat && message.from === NONE && message.to === NONE
}

/** Raft trusts its input, so this must run before a step. @throws ProtocolError for what no correct peer sends */
export function checkMessage(message: Message): void {
  const { type } = message
  // `MsgSnap` has its own endpoint, because a database follows it.
  if (!isPeerMessage(type) || type === MessageType.MsgSnap) throw new ProtocolError(`message of type ${type}`)
  checkSender(message)
  if (type === MessageType.MsgApp) checkAppend(message)
  else if (type === MessageType.MsgProp) message.entries.forEach(checkProposed)
}

/** The checks of `checkMessage` that also apply to `MsgSnap`. @throws ProtocolError */
export function checkSender(message: Message): void {
  if (!isMemberId(message.from)) throw new ProtocolError('message without a valid sender')
  if (message.vote !== NONE || message.responses.length > 0) {
    throw new ProtocolError('message with local storage fields')
  }
}

/**
 * Whether a follower forwards this type of message to its leader, keeping the original sender. A newly elected leader
 * can therefore receive a message from itself that it had sent to the previous leader.
 */
export function isForwarded(type: MessageType): boolean {
  return (
    type === MessageType.MsgProp ||
    type === MessageType.MsgReadIndex ||
    type === MessageType.MsgTransferLeader
  )
}

/** Entries must have consecutive indexes after `index`, and terms that never decrease or exceed `term`. */
function checkAppend({ index, term, logTerm, entries }: Message): void {
  let lastTerm = logTerm
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]
    if (entry === undefined) continue
    if (entry.index !== index + 1 + i || entry.term < lastTerm || entry.term > term || entry.type > 2) {
      throw new ProtocolError(`entry ${entry.index} of term ${entry.term} in an append after ${index}`)
    }
    lastTerm = entry.term
  }
  if (index + entries.length > Number.MAX_SAFE_INTEGER) throw new ProtocolError('index out of range')
}

/** Once committed, a change that cannot be applied would stop every member. Decoding normal entries too would cost too much. */
function checkProposed({ type, data }: Entry): void {
  if (type === EntryType.EntryNormal) return
  if (type !== EntryType.EntryConfChange) throw new ProtocolError(`proposal of type ${type}`)
  try {
    decodeConfChange(data ?? new Uint8Array())
  } catch (error) {
    throw new ProtocolError(`proposal of an invalid membership change: ${messageOf(error)}`, { cause: error })
  }
}

export const FROM_REMOVED = 'cannot process message from removed member'

/**
 * Rejects a message that is from a removed member or for another member. A sender that receives 403 stops permanently,
 * so only the removed member itself gets that status, and not one that forwards its message or has a stale address.
 *
 * @param senderId the member that has posted the message
 * @returns whether the message was rejected
 */
export function rejectForbidden(
  { from, to }: Message,
  senderId: bigint,
  { cluster, memberId }: Pick<TransportOptions, 'cluster' | 'memberId'>,
  response: ServerResponse,
): boolean {
  const isRemoved = cluster.isRemoved(from)
  if (!isRemoved && to === memberId) return false
  response.writeHead(isRemoved && from === senderId ? 403 : 412, { 'Content-Type': 'application/json' })
  response.end(
    JSON.stringify({ message: isRemoved ? FROM_REMOVED : 'cannot process message to mismatch member' }),
  )
  return true
}
