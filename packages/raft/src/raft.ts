import { admit } from './admission.ts'
import type { Effects } from './effects.ts'
import { campaign, commitImpliedChanges, countPreVote, countVote, isEligible } from './election/campaign.ts'
import { vote } from './election/voting.ts'
import { forward, hearLeader, onPeerGone, onTimeoutNow } from './follower.ts'
import type { Leader } from './leader/leader.ts'
import type { DriverLog } from './log/raft-log.ts'
import type { OwnShare } from './log/write-queue.ts'
import { Member, type Role } from './member.ts'
import type { Membership } from './membership.ts'
import type { LeaderRequest, ReceivedMessage } from './message-fields.ts'
import {
  type ConfChange,
  type ConfState,
  type Entry,
  EntryType,
  type Message,
  MessageType,
  NONE,
  newEntry,
} from './messages.ts'
import type { RaftOptions, SavedState } from './options.ts'

/**
 * One member's part in the Raft protocol, as a deterministic state machine without clock, disk or network. Its driver
 * gives it any number of inputs, takes the effects, carries them out, and reports back with `synced` and `applied`.
 *
 * Any method may throw an `InvariantError`, after which the member must stop.
 *
 * @see docs/internals/raft-rules.md
 */
export class Raft {
  /** The simulations look inside. */
  protected readonly member: Member

  /** Starts as a follower without a leader. Raft takes over `saved.log`. */
  constructor(options: RaftOptions, saved: SavedState) {
    this.member = new Member(options, saved)
    commitImpliedChanges(this.member)
  }

  // ---- state, which includes the effects that have not been taken yet ----

  get id(): bigint {
    return this.member.id
  }

  get log(): DriverLog {
    return this.member.log
  }

  get term(): number {
    return this.member.term
  }

  get vote(): bigint {
    return this.member.vote
  }

  get role(): Role['kind'] {
    return this.member.role.kind
  }

  /** `NONE` if no leader is known. */
  get leader(): bigint {
    return this.member.leader
  }

  get membership(): Membership {
    return this.member.membership
  }

  /** On a follower, the ticks since it last heard from its leader or voted. */
  get silentTicks(): number {
    return this.member.timer.ticks
  }

  /** A reluctant member campaigns only after three election timeouts, and never as a successor. */
  get isReluctant(): boolean {
    return this.member.timer.isReluctant
  }

  set isReluctant(isReluctant: boolean) {
    this.member.timer.isReluctant = isReluctant
  }

  get #leadership(): Leader | undefined {
    const { role } = this.member
    return role.kind === 'leader' ? role : undefined
  }

  /** The member to which this leader is transferring its leadership, or `NONE`. */
  get transferee(): bigint {
    return this.#leadership?.transferee ?? NONE
  }

  /** This leader ignores membership changes until it has applied this index. 0 on other members. */
  get changeBarrier(): number {
    return this.#leadership?.changeBarrier ?? 0
  }

  /** For every member, the index up to which this leader knows its log to be on that member's disk. Empty on others. */
  matchIndexes(): Map<bigint, number> {
    const leader = this.#leadership
    return new Map(leader && this.membership.ids.map((id) => [id, leader.matchOf(id)]))
  }

  /** Whether a read that member `id` has begun in `term` may be served at the commit index, without `readIndex`. */
  isConfirmedBy(id: bigint, term: number): boolean {
    const leader = this.#leadership
    return term === this.term && leader?.hasCommitted === true && leader.reads.isConfirmedBy(id)
  }

  // ---- inputs ----

  /** One heartbeat interval has passed. */
  tick(): void {
    const { member } = this
    member.timer.ticks++
    if (member.role.kind === 'leader') member.role.tick()
    else if (member.timer.hasExpired && isEligible(member)) {
      member.timer.restart()
      if (!campaign(member, 'ordinary')) member.warn({ kind: 'cannotCampaign' })
    }
  }

  /** Handles a peer's message. @returns false if it is a proposal that was dropped, and may be offered again */
  receive(message: Message): boolean
  receive(message: ReceivedMessage): boolean {
    const { member } = this
    if (!admit(member, message)) return true
    const leader = this.#leadership
    const { type, from } = message
    switch (type) {
      case MessageType.MsgProp:
        return leader?.propose(message.entries) ?? forward(member, message)
      case MessageType.MsgApp:
      case MessageType.MsgHeartbeat:
      case MessageType.MsgSnap:
        if (leader === undefined) hearLeader(member, message)
        break
      case MessageType.MsgAppResp:
        leader?.onAppendResponse(message)
        break
      case MessageType.MsgHeartbeatResp:
        leader?.onHeartbeatResponse(message)
        break
      case MessageType.MsgPreVote:
      case MessageType.MsgVote:
        vote(member, message)
        break
      case MessageType.MsgPreVoteResp:
        countPreVote(member, from, !message.reject)
        break
      case MessageType.MsgVoteResp:
        countVote(member, from, !message.reject)
        break
      case MessageType.MsgTransferLeader:
        this.transferLeadership(from)
        break
      case MessageType.MsgTimeoutNow:
        onTimeoutNow(member, message)
        break
      case MessageType.MsgReadIndex: {
        const context = message.entries[0]?.data
        if (leader === undefined) forward(member, message)
        else if (context !== undefined) leader.read({ from, context })
        break
      }
      case MessageType.MsgReadIndexResp: {
        const context = message.entries[0]?.data
        if (member.role.kind === 'follower' && context !== undefined)
          member.answerRead(context, message.index)
        break
      }
    }
    return true
  }

  /**
   * Appends entries to the log, or forwards them to the leader. Only applying them shows that they were not lost.
   *
   * @returns false if they were dropped: there is no leader, or it accepts no proposals now
   */
  propose(entries: Entry[]): boolean {
    return this.#leadership?.propose(entries) ?? this.#ask(MessageType.MsgProp, this.id, entries)
  }

  /** Requests the index at which a linearizable read may be served. The driver repeats it if no result comes. */
  readIndex(context: Uint8Array): void {
    const leader = this.#leadership
    if (leader !== undefined) leader.read({ from: NONE, context })
    else this.#ask(MessageType.MsgReadIndex, this.id, [newEntry(EntryType.EntryNormal, context)])
  }

  transferLeadership(to: bigint): void {
    const leader = this.#leadership
    if (leader !== undefined) leader.transferTo(to)
    else this.#ask(MessageType.MsgTransferLeader, to, [])
  }

  #ask(type: LeaderRequest['type'], from: bigint, entries: Entry[]): boolean {
    const request = this.member.message(type, NONE)
    request.from = from
    request.entries = entries
    return forward(this.member, request)
  }

  /** Campaigns without waiting for the election timeout. */
  campaign(): void {
    campaign(this.member, 'ordinary')
  }

  /** Gives up the leadership immediately, and tells `successor` to campaign. Uncommitted entries may be lost. */
  stepDown(successor: bigint): void {
    this.#leadership?.stepDown(successor)
  }

  /** Gives the followers of this leader one more tick to respond. */
  postponeQuorumCheck(): void {
    const { timer } = this.member
    if (this.#leadership !== undefined && timer.ticks > 0) timer.ticks--
  }

  /** A message to `id` could not be sent. */
  reportUnreachable(id: bigint): void {
    this.#leadership?.links.get(id)?.onUnreachable()
  }

  /** The process of `id` has exited. If it was the leader, an election starts without waiting for the timeout. */
  reportGone(id: bigint): void {
    onPeerGone(this.member, id)
  }

  /** Must follow every `MsgSnap`. Until then, the leader sends that member nothing but heartbeats. */
  reportSnapshot(id: bigint, isDelivered: boolean): void {
    this.#leadership?.links.get(id)?.onSnapshotEnded(isDelivered)
  }

  // ---- effects, and their completion ----

  get hasEffects(): boolean {
    return this.member.hasEffects
  }

  /** Returns what the inputs since the last call have caused, or undefined if there is nothing to do. */
  takeEffects(): Effects | undefined {
    return this.member.hasEffects ? this.member.takeEffects() : undefined
  }

  /** The writes through `sequence` are durable. */
  synced(sequence: number): void {
    const { member } = this
    for (let waiting; (waiting = member.writes.complete(sequence, member.term)) !== undefined;) {
      member.release(waiting.messages)
      for (const share of waiting.shares) this.#count(share)
    }
  }

  #count(share: OwnShare): void {
    const { member } = this
    if (share.term < member.term || !member.membership.has(member.id)) return
    if (share.kind === 'entries') this.#leadership?.onOwnEntriesDurable(share.index)
    else if (share.kind === 'vote') countVote(member, member.id, true)
    else countPreVote(member, member.id, true)
  }

  /**
   * Puts a committed membership change into effect. The driver calls this while it applies the entry, with a `nodeId`
   * of `NONE` if it rejects the change. It must not `receive` a snapshot while it has entries to apply.
   */
  changeMembership(change: Pick<ConfChange, 'type' | 'nodeId'>): ConfState {
    const { member } = this
    member.membership = member.membership.after(change)
    this.#leadership?.onMembershipChanged()
    return member.membership.toConfState()
  }

  /** The batch of `Effects.committed` has been applied, so the next one may follow. */
  applied(batch: readonly Entry[]): void {
    this.member.log.markApplied(batch[batch.length - 1]!.index)
    this.#leadership?.onApplied(batch)
  }
}
