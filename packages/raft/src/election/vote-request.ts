import type { Member } from '../member.ts'
import type { TimeoutNow, VoteRequest } from '../message-fields.ts'
import { MessageType, isSameBytes } from '../messages.ts'

/** What a vote request tells the voter about its occasion. */
export type Cause = 'ordinary' | 'transfer' | 'leaderGone'

/** The cause travels as the request's context. etcd knows only that of a transfer. */
const contexts = {
  ordinary: undefined,
  transfer: ascii('CampaignTransfer'),
  leaderGone: ascii('CampaignLeaderGone'),
}

export function causeOf({ context }: VoteRequest): Cause {
  if (isSameBytes(context, contexts.transfer)) return 'transfer'
  return isSameBytes(context, contexts.leaderGone) ? 'leaderGone' : 'ordinary'
}

/**
 * Asks for a vote, or for a pre-vote if the member is a pre-candidate. The request waits for the disk: a candidate that
 * lost its term or log in a crash could otherwise use the same votes again, with another log.
 */
export function requestVote(member: Member, voter: bigint, cause: Cause): void {
  const isPreVote = member.role.kind === 'preCandidate'
  const { last } = member.log
  member.sendWhenDurable({
    ...member.message(isPreVote ? MessageType.MsgPreVote : MessageType.MsgVote, voter),
    term: isPreVote ? member.term + 1 : member.term,
    index: last.index,
    logTerm: last.term,
    context: contexts[cause],
    rejectHint: cause === 'leaderGone' ? member.options.electionTimeoutMs : 0,
  })
}

/** By how much the member's election timeout is longer than the one that `message` states; 0 if either is unknown. */
export function timeoutExcessMs({ options }: Member, { rejectHint }: VoteRequest | TimeoutNow): number {
  return options.electionTimeoutMs === 0 || rejectHint === 0 ? 0 : options.electionTimeoutMs - rejectHint
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0))
}
