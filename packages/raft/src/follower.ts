/** What a member does with the messages of its term's leader. */
import { campaign } from './election/campaign.ts'
import { timeoutExcessMs } from './election/vote-request.ts'
import { broken } from './invariant.ts'
import type { Member } from './member.ts'
import { Membership } from './membership.ts'
import type { Append, Heartbeat, InstallSnapshot, LeaderRequest, TimeoutNow } from './message-fields.ts'
import { MessageType, NONE, type Snapshot } from './messages.ts'

/** Handles an append, a heartbeat or a snapshot. Each ends the member's own campaign. */
export function hearLeader(member: Member, message: Append | Heartbeat | InstallSnapshot): void {
  if (member.role.kind !== 'follower') member.follow(member.term, message.from)
  else {
    member.role.leader = message.from
    member.timer.restart()
  }
  if (message.type === MessageType.MsgApp) onAppend(member, message)
  else if (message.type === MessageType.MsgHeartbeat) onHeartbeat(member, message)
  else {
    if (message.snapshot !== undefined) onSnapshot(member, message.snapshot)
    acknowledge(member, message.from, member.log.committed)
  }
}

/** The entries must follow `index` without a gap. The driver checks that where it decodes them. */
function onAppend(member: Member, append: Append): void {
  const { log } = member
  const { from, index, entries } = append
  // Committed entries match those of every leader, and may have been compacted here.
  if (index < log.committed) return acknowledge(member, from, log.committed)
  if (!log.has(index, append.logTerm)) return reject(member, append)
  log.merge(entries)
  // Entries after the append's may be from an earlier leader, so the commit index does not apply to them.
  const matched = index + entries.length
  const hasAdvanced = log.commit(Math.min(append.commit, matched))
  // An append that only announces a commit needs no response: it would tell the leader nothing.
  if (entries.length > 0 || !hasAdvanced) acknowledge(member, from, matched)
}

function acknowledge(member: Member, leader: bigint, index: number): void {
  const response = member.message(MessageType.MsgAppResp, leader)
  response.index = index
  member.sendWhenDurable(response)
}

/** Tells the leader where to try next. */
function reject(member: Member, { from, index, logTerm }: Append): void {
  const { log } = member
  const rejectHint = log.lastPossibleMatch(Math.min(index, log.lastIndex), logTerm)
  member.sendWhenDurable({
    ...member.message(MessageType.MsgAppResp, from),
    reject: true,
    index,
    rejectHint,
    logTerm: log.termAt(rejectHint) ?? 0,
  })
}

function onHeartbeat(member: Member, { from, commit, context }: Heartbeat): void {
  const { log } = member
  // `commit` is never beyond what this member has acknowledged. But if it was started from an older copy of its disk,
  // it may hold other entries there, or none. A log that ends in the leader's term is a prefix of the leader's.
  if (commit > log.lastIndex) member.warn({ kind: 'lostEntries', index: commit })
  else if (log.has(log.lastIndex, member.term)) log.commit(commit)
  // The response says only that this member has entered no later term, which a crash cannot undo.
  const response = member.message(MessageType.MsgHeartbeatResp, from)
  response.context = context
  member.send(response)
}

function onSnapshot(member: Member, snapshot: Snapshot): void {
  const { log } = member
  const { index, term, confState } = snapshot.metadata
  if (index <= log.committed) return
  const membership = Membership.of(confState)
  if (!membership.has(member.id)) member.warn({ kind: 'snapshotWithoutMember', index })
  // The log may continue with entries that the leader counts on.
  else if (log.has(index, term)) log.commit(index)
  else {
    // A membership change among them would be applied on top of the snapshot's later membership.
    if (log.isApplying) broken('a snapshot has arrived while entries are being applied')
    log.reset(snapshot.metadata)
    member.membership = membership
    member.writes.next.snapshot = snapshot
  }
}

/** The leader names this member as its successor. */
export function onTimeoutNow(member: Member, message: TimeoutNow): void {
  const { role } = member
  if (role.kind !== 'follower') return
  // With a longer timeout than the leader's, it is not meant to lead. It only frees its vote for another member.
  if (timeoutExcessMs(member, message) > 0) role.leader = NONE
  else if (!member.timer.isReluctant) campaign(member, 'transfer')
}

/** A peer's process has exited. A false alarm deposes nobody, because members that hear the leader ignore a pre-vote. */
export function onPeerGone(member: Member, id: bigint): void {
  const { role } = member
  if (!member.options.preVote || role.kind !== 'follower' || role.leader !== id || id === NONE) return
  role.leader = NONE
  if (!member.timer.isReluctant) campaign(member, 'leaderGone')
}

/** Passes a request on to the leader, in the name of whoever made it. @returns false if no leader is known */
export function forward(member: Member, request: LeaderRequest): boolean {
  const { leader } = member
  if (leader === NONE) return false
  // Proposals and reads are good in any term, but a transfer was meant for this leader.
  const term = request.type === MessageType.MsgTransferLeader ? member.term : 0
  member.send({ ...request, to: leader, term })
  return true
}
