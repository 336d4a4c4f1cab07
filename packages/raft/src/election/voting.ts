/** The voter's side of an election. Learners vote too, since they may have been promoted without knowing it. */
import type { Member } from '../member.ts'
import type { VoteRequest, VoteResponse } from '../message-fields.ts'
import { MessageType, NONE } from '../messages.ts'
import { causeOf, requestVote, timeoutExcessMs } from './vote-request.ts'

/**
 * A member that hears from a leader ignores candidates, so that one that was cut off or removed cannot depose it
 * (dissertation, section 4.2.3). A transfer is the leader's own wish.
 */
export function isLoyalAgainst(member: Member, request: VoteRequest): boolean {
  return member.leader !== NONE && member.timer.isWithinTimeout && causeOf(request) !== 'transfer'
}

/** Responds to a `MsgVote` of the current term, or to a `MsgPreVote` of that or a later one. */
export function vote(member: Member, request: VoteRequest): void {
  if (takesPrecedence(member, request)) {
    refuseVote(member, request)
    // The rival may have ignored the first request, because it had not yet noticed that the leader is gone.
    requestVote(member, request.from, 'leaderGone')
  } else if (isFreeFor(member, request) && logAdvantage(member, request) <= 0) grantVote(member, request)
  else refuseVote(member, request)
}

/** A member has one vote in each term, and does not use it if the term already has a leader. */
function isFreeFor(member: Member, { from, term }: VoteRequest): boolean {
  if (term > member.term) return true
  return member.vote === NONE ? member.leader === NONE : member.vote === from
}

/** Positive if the member's log is more up to date than the candidate's (dissertation, section 3.6.1). */
function logAdvantage({ log }: Member, { logTerm, index }: VoteRequest): number {
  const { last } = log
  return last.term - logTerm || last.index - index
}

/** All followers notice the leader's exit at once. They would split the vote, so they rank each other. */
function takesPrecedence(member: Member, request: VoteRequest): boolean {
  if (member.role.kind !== 'preCandidate' || causeOf(request) !== 'leaderGone') return false
  const advantage = logAdvantage(member, request) || -timeoutExcessMs(member, request)
  return advantage === 0 ? member.id > request.from : advantage > 0
}

function grantVote(member: Member, request: VoteRequest): void {
  if (request.type === MessageType.MsgVote) {
    member.vote = request.from
    member.timer.restart()
  }
  member.sendWhenDurable({ ...responseTo(member, request), term: request.term })
}

export function refuseVote(member: Member, request: VoteRequest): void {
  member.sendWhenDurable({ ...responseTo(member, request), reject: true })
}

function responseTo(member: Member, { type, from }: VoteRequest): VoteResponse {
  return member.message(
    type === MessageType.MsgVote ? MessageType.MsgVoteResp : MessageType.MsgPreVoteResp,
    from,
  )
}
