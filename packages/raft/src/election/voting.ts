/** The voter's side of an election. Learners vote too, since they may have been promoted without knowing it. */
import type { Member } from '../member.ts'
import { type Message, MessageType, NONE } from '../messages.ts'
import { causeOf, requestVote, timeoutExcessMs } from './vote-request.ts'

/**
 * A member that hears from a leader ignores candidates, so that one that was cut off or removed cannot depose it
 * (dissertation, section 4.2.3). A transfer is the leader's own wish.
 */
export function isLoyalAgainst(member: Member, request: Message): boolean {
  return member.leader !== NONE && member.timer.isWithinTimeout && causeOf(request) !== 'transfer'
}

/** Responds to a `MsgVote` of the current term, or to a `MsgPreVote` of that or a later one. */
export function vote(member: Member, request: Message): void {
  if (takesPrecedence(member, request)) {
    refuseVote(member, request)
    // The rival may have ignored the first request, because it had not yet noticed that the leader is gone.
    requestVote(member, request.from, 'leaderGone')
  } else if (isFreeFor(member, request) && logAdvantage(member, request) <= 0) grantVote(member, request)
  else refuseVote(member, request)
}

/** A member has one vote in each term, and does not use it if the term already has a leader. */
function isFreeFor(member: Member, { from, term }: Message): boolean {
  if (term > member.term) return true
  return member.vote === NONE ? member.leader === NONE : member.vote === from
}

/** Positive if the member's log is more up to date than the candidate's (dissertation, section 3.6.1). */
function logAdvantage({ log }: Member, { logTerm, index }: Message): number {
  const { last } = log
  return last.term - logTerm || last.index - index
}

/** All followers notice the leader's exit at once. They would split the vote, so they rank each other. */
function takesPrecedence(member: Member, request: Message): boolean {
  if (member.role.kind !== 'preCandidate' || causeOf(request) !== 'leaderGone') return false
  const advantage = logAdvantage(member, request) || -timeoutExcessMs(member, request)
  return advantage === 0 ? member.id > request.from : advantage > 0
}

function grantVote(member: Member, request: Message): void {
  if (request.type === MessageType.MsgVote) {
    member.vote = request.from
    member.timer.restart()
  }
  member.sendWhenDurable({ ...responseTo(member, request), term: request.term })
}

export function refuseVote(member: Member, request: Message): void {
  member.sendWhenDurable({ ...responseTo(member, request), reject: true })
}

function responseTo(member: Member, { type, from }: Message): Message {
  return member.message(
    type === MessageType.MsgVote ? MessageType.MsgVoteResp : MessageType.MsgPreVoteResp,
    from,
  )
}
