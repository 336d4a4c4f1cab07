import type { ServerResponse } from 'node:http'
import { DecodeError, raftpb } from '@etcd-ts/api'
import { type Message, MessageType, NONE, isLocalTarget } from '@etcd-ts/raft'
import type { PeerContext, TransportOptions } from './peer-context.ts'

/** Longer messages are refused before they are read. */
export const MESSAGE_BYTES_MAX = 512 * 1024 * 1024

/** Another member has sent bytes that break the peer protocol: the connection is closed. */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError'
}

/** The messages that travel in streams and posts. `MsgSnap` has a way of its own, with a database behind it. */
const wireTypes: ReadonlySet<number> = new Set([
  MessageType.MsgProp,
  MessageType.MsgApp,
  MessageType.MsgAppResp,
  MessageType.MsgVote,
  MessageType.MsgVoteResp,
  MessageType.MsgHeartbeat,
  MessageType.MsgHeartbeatResp,
  MessageType.MsgTransferLeader,
  MessageType.MsgTimeoutNow,
  MessageType.MsgReadIndex,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVote,
  MessageType.MsgPreVoteResp,
])

/**
 * Decodes one `raftpb.Message`, whose bytes fields are views into `bytes`.
 *
 * @throws ProtocolError when the bytes are no message, or hold a number that no term or index can have
 */
export function decodeMessage(bytes: Uint8Array, start = 0, end = bytes.length): Message {
  try {
    return raftpb.Message.decode(bytes, start, end)
  } catch (error) {
    throw asProtocolError(error)
  }
}

/** @throws ProtocolError when there is no `raftpb.Entry` at `bytes[start, end)` */
export function decodeEntry(bytes: Uint8Array, start: number, end: number): raftpb.Entry {
  try {
    return raftpb.Entry.decode(bytes, start, end)
  } catch (error) {
    throw asProtocolError(error)
  }
}

function asProtocolError(error: unknown): unknown {
  return error instanceof DecodeError ? new ProtocolError(error.message, { cause: error }) : error
}

/** Whether a message only says that the link is up. */
export function isLinkHeartbeat(message: Message): boolean {
  return message.type === MessageType.MsgHeartbeat && message.from === NONE && message.to === NONE
}

/**
 * Refuses messages that members never send to each other, before they reach Raft, which trusts its input.
 *
 * @throws ProtocolError
 */
export function checkMessage(message: Message): void {
  if (!wireTypes.has(message.type)) throw new ProtocolError(`message of type ${message.type}`)
  checkSender(message)
  if (message.type === MessageType.MsgApp) checkAppend(message)
}

/** The part of `checkMessage` that applies to snapshots, too. @throws ProtocolError */
export function checkSender(message: Message): void {
  if (message.from === NONE || isLocalTarget(message.from)) throw new ProtocolError('message of nobody')
  if (message.vote !== NONE || message.responses.length > 0) {
    throw new ProtocolError('message with fields of local storage')
  }
}

/**
 * Whether a follower passes such a message on to its leader, under the name of the member that sent it. A member that has
 * just become the leader may so get back what it had sent to the one before.
 */
export function isForwarded(type: MessageType): boolean {
  return (
    type === MessageType.MsgProp ||
    type === MessageType.MsgReadIndex ||
    type === MessageType.MsgTransferLeader
  )
}

/** Checks that the entries of an append follow the entry before them, and each other, without a gap. @throws ProtocolError */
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

/** Refuses a message of a removed member, or for another member: its sender stops for good. @returns whether it did */
export function rejectForbidden(
  message: Message,
  context: PeerContext,
  { cluster }: Pick<TransportOptions, 'cluster'>,
  response: ServerResponse,
): boolean {
  const text = cluster.isRemoved(message.from)
    ? 'cannot process message from removed member'
    : message.to === context.local.memberId
      ? undefined
      : 'cannot process message to mismatch member'
  if (text === undefined) return false
  response.writeHead(403, { 'Content-Type': 'application/json' })
  response.end(JSON.stringify({ message: text }))
  return true
}
