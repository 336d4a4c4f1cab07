/** The candidate's side of an election: from follower through pre-candidate and candidate to leader. */
import { Leader } from '../leader/leader.ts'
import type { Member } from '../member.ts'
import { NONE } from '../messages.ts'
import { Tally } from '../tally.ts'
import { type Cause, requestVote } from './vote-request.ts'

export function isEligible({ id, role, membership, log }: Member): boolean {
  return role.kind !== 'leader' && membership.isVoter(id) && !log.isInstalling
}

/** Starts a pre-vote or an election, unless the member cannot stand in one now. @returns whether it did */
export function campaign(member: Member, cause: Cause): boolean {
  if (!isEligible(member)) return false
  commitImpliedChanges(member)
  const { changes, applied, committed } = member.log
  // It could win with a quorum of a membership that it knows to be superseded.
  if (changes.some((index) => applied < index && index <= committed)) return false
  if (member.options.preVote && cause !== 'transfer') startPreVote(member, cause)
  else startElection(member, cause)
  return true
}

/**
 * A leader appends a membership change only after it has applied the one before, so all but the last change in a log
 * are committed. A crash can lose the commit index, and the member would then campaign with a membership that is two
 * changes old, whose quorums need not overlap the current ones.
 */
export function commitImpliedChanges(member: Member): void {
  const { log } = member
  const index = log.changes.at(-2) ?? 0
  // The exception is the founding changes, which are committed together. The log may hold only some of them.
  if (log.committed === 0 || index <= log.committed) return
  // A torn write can leave entries without the hard state of their term.
  if (log.last.term > member.term) member.follow(log.last.term, NONE)
  log.commit(index)
}

/** Asks whether an election could be won, which changes no member's term (dissertation, section 9.6). */
function startPreVote(member: Member, cause: Cause): void {
  const { role } = member
  const election =
    role.kind === 'candidate' ? role.tally : role.kind === 'preCandidate' ? role.election : undefined
  member.role = { kind: 'preCandidate', tally: new Tally(), election }
  member.writes.countWhenDurable({ kind: 'preVote', term: member.term + 1 })
  requestVotes(member, cause)
}

function startElection(member: Member, cause: Cause): void {
  member.term++
  member.vote = member.id
  member.role = { kind: 'candidate', tally: new Tally() }
  member.timer.redraw()
  member.writes.countWhenDurable({ kind: 'vote', term: member.term })
  requestVotes(member, cause)
}

function requestVotes(member: Member, cause: Cause): void {
  for (const voter of member.membership.voters) if (voter !== member.id) requestVote(member, voter, cause)
}

export function countPreVote(member: Member, voter: bigint, isGranted: boolean): void {
  const { role } = member
  if (role.kind !== 'preCandidate') return
  role.tally.record(voter, isGranted)
  if (role.tally.isWon(member.id, member.membership)) startElection(member, 'ordinary')
  else if (role.tally.isLost(member.membership)) member.resign()
}

/** Counts a vote of the current term. */
export function countVote(member: Member, voter: bigint, isGranted: boolean): void {
  const { role } = member
  if (role.kind === 'candidate') {
    role.tally.record(voter, isGranted)
    if (role.tally.isWon(member.id, member.membership)) lead(member)
    else if (role.tally.isLost(member.membership)) member.resign()
  } else if (role.kind === 'preCandidate' && role.election !== undefined && isGranted) {
    // A voter whose sync takes longer than the election timeout would otherwise always be too late.
    role.election.record(voter, true)
    if (role.election.isWon(member.id, member.membership)) lead(member)
  }
}

function lead(member: Member): void {
  member.timer.redraw()
  member.role = new Leader(member)
}
