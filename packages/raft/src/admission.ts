/** Who may send which message, and what its term means for the recipient (dissertation, sections 3.3 and 9.6). */
import { isLoyalAgainst, refuseVote } from './election/voting.ts'
import type { Member } from './member.ts'
import type { MessageOf, PeerMessage, ReceivedMessage, VoteRequest, VoteResponse } from './message-fields.ts'
import { MessageType, NONE } from './messages.ts'

interface Rule<Received> {
  /**
   * A response counts only from a `member`. A request may come from any `peer`, since the recipient may not have
   * applied the change that added it. What followers forward can even come back to its sender.
   */
  readonly sender: 'member' | 'peer' | 'anyone'
  /** Whether term 0 is allowed, which stands for the recipient's. */
  readonly mayOmitTerm?: true
  /** How the sender is told that its term is over. By default, it is not. */
  readonly earlier?: (member: Member, message: Received) => void
  /** What a later term does. By default, the recipient enters it without a leader. */
  readonly later?: (member: Member, message: Received) => boolean
}

const rules: { [Type in MessageType]?: Rule<MessageOf<Type>> } = {
  [MessageType.MsgApp]: { sender: 'peer', earlier: depose, later: followSender },
  [MessageType.MsgHeartbeat]: { sender: 'peer', earlier: depose, later: followSender },
  [MessageType.MsgSnap]: { sender: 'peer', mayOmitTerm: true, later: followSender },
  [MessageType.MsgTimeoutNow]: { sender: 'anyone' },
  [MessageType.MsgVote]: { sender: 'peer', later: enterUnlessLoyal },
  [MessageType.MsgPreVote]: { sender: 'peer', earlier: refuseVote, later: stayUnlessLoyal },
  [MessageType.MsgVoteResp]: { sender: 'member' },
  [MessageType.MsgPreVoteResp]: { sender: 'member', later: enterIfRefused },
  [MessageType.MsgAppResp]: { sender: 'member' },
  [MessageType.MsgHeartbeatResp]: { sender: 'member' },
  [MessageType.MsgReadIndexResp]: { sender: 'member' },
  [MessageType.MsgProp]: { sender: 'anyone', mayOmitTerm: true },
  [MessageType.MsgReadIndex]: { sender: 'anyone', mayOmitTerm: true },
  [MessageType.MsgTransferLeader]: { sender: 'anyone', mayOmitTerm: true },
}

/** Whether members exchange messages of this type. */
export function isPeerMessage(type: MessageType): boolean {
  return rules[type] !== undefined
}

/** Brings the member to the message's term if it must. @returns whether its role is to handle the message */
export function admit(member: Member, message: ReceivedMessage): boolean {
  const { type, from, term } = message
  const rule = rules[type] as Rule<ReceivedMessage> | undefined
  if (rule === undefined) return false
  if (rule.sender === 'member' && !member.membership.has(from)) return false
  if (rule.sender === 'peer' && (from === NONE || from === member.id)) return false
  if (term === 0) return rule.mayOmitTerm === true
  if (term === member.term) return true
  if (term > member.term) return (rule.later ?? enter)(member, message)
  rule.earlier?.(member, message)
  return false
}

/** A leader does not take a later term from vote requests, so a member that is ahead of it has only this way back. */
function depose(member: Member, { from }: PeerMessage): void {
  member.sendWhenDurable(member.message(MessageType.MsgAppResp, from))
}

function enter(member: Member, { term }: ReceivedMessage): boolean {
  member.follow(term, NONE)
  return true
}

function followSender(member: Member, { term, from }: PeerMessage): boolean {
  member.follow(term, from)
  return true
}

function enterUnlessLoyal(member: Member, request: VoteRequest): boolean {
  return !isLoyalAgainst(member, request) && enter(member, request)
}

/** The term of a pre-vote is one that nobody has started yet. */
function stayUnlessLoyal(member: Member, request: VoteRequest): boolean {
  return !isLoyalAgainst(member, request)
}

/** A grant repeats the term of the request. A refusal has the voter's real one. */
function enterIfRefused(member: Member, response: VoteResponse): boolean {
  return !response.reject || enter(member, response)
}
