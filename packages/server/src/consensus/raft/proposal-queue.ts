import { ApiError } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { type Entry, type Message, NONE, type Raft } from '@etcd-ts/raft'
import type { Proposals } from './proposals.ts'
import type { PeerTransport } from './transport.ts'

/** A follower cuts its batch once it has this size, so that it fits into a stream that is not congested. */
const FORWARDED_BYTES = 8 * 1024 * 1024

/**
 * Batches the proposals of one event-loop iteration, and holds them while no leader accepts proposals.
 *
 * An entry that Raft drops locally has had no effect and is retried. An entry that was sent to a leader is never sent
 * again, because it may have been committed. Its request stays pending until it is applied, its deadline passes or
 * that leader has exited and is replaced. A leader that is only silent may be paused, and then passes the entry on.
 */
export class ProposalQueue {
  readonly #raft: Raft
  readonly #proposals: Proposals
  readonly #forwarded: ForwardedProposals
  readonly #lost: LostProposals
  #entries: Entry[] = []
  /** Parallel to `#entries`. */
  #requestIds: number[] = []
  /** Set when the batch had to wait for a leader, so some of its requests may have been cancelled. */
  #isWaiting = false

  constructor(raft: Raft, proposals: Proposals, clock: Clock, requestTimeoutMs: number) {
    this.#raft = raft
    this.#proposals = proposals
    this.#forwarded = new ForwardedProposals(clock, requestTimeoutMs)
    this.#lost = new LostProposals(proposals)
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0 && this.#forwarded.isEmpty
  }

  add(requestId: number, entry: Entry): void {
    this.#entries.push(entry)
    this.#requestIds.push(requestId)
  }

  hold(message: Message, pausedMs: number): void {
    this.#forwarded.hold(message, pausedMs)
  }

  /** Reports that the leader of `term` has exited. Proposals already sent to it may be lost. */
  leaderGone(term: number): void {
    this.#lost.replace(this.#sentIds(), term)
  }

  #sentIds(): number[] {
    const unsent = new Set(this.#requestIds)
    return this.#proposals.requestIds().filter((id) => !unsent.has(id))
  }

  applied(term: number): void {
    this.#lost.applied(term)
  }

  /** Hands the batch to Raft if a leader currently accepts proposals. */
  propose(transport: PeerTransport, isLeaderInDoubt: boolean): void {
    if (this.isEmpty) return
    if (isLeaderInDoubt || !this.#canPropose(transport)) {
      this.#isWaiting = true
      return
    }
    const isLeader = this.#raft.role === 'leader'
    for (const message of this.#forwarded.take(isLeader)) this.#raft.receive(message)
    if (this.#isWaiting) {
      this.#isWaiting = false
      this.dropAbandoned()
    }
    const entries = this.#entries
    const requestIds = this.#requestIds
    if (entries.length === 0) return
    const count = this.#batchLength()
    this.#entries = entries.splice(count)
    this.#requestIds = requestIds.splice(count)
    this.#isWaiting = this.#entries.length > 0
    if (this.#raft.propose(entries)) return
    // This leader has been removed from the cluster. Keep the batch for the next one.
    this.#entries = entries.concat(this.#entries)
    this.#requestIds = requestIds.concat(this.#requestIds)
    this.#isWaiting = true
  }

  #batchLength(): number {
    const entries = this.#entries
    if (this.#raft.role === 'leader') return entries.length
    let count = 0
    for (let bytes = 0; count < entries.length && bytes < FORWARDED_BYTES; count++)
      bytes += entries[count]!.data?.length ?? 0
    return count
  }

  /** Drops queued entries whose requests were cancelled or timed out while there was no leader. */
  dropAbandoned(): void {
    if (this.#entries.length === 0) return
    const kept = this.#requestIds.map((id) => this.#proposals.isAwaited(id))
    this.#entries = this.#entries.filter((_, i) => kept[i])
    this.#requestIds = this.#requestIds.filter((_, i) => kept[i])
  }

  /**
   * Whether a leader is known and reachable. If it is this member, it must not be transferring leadership. A congested
   * stream could drop the proposal, which Raft does not retransmit.
   */
  #canPropose(transport: PeerTransport): boolean {
    const { role, leader, transferee } = this.#raft
    if (role === 'leader') return transferee === NONE
    return leader !== NONE && transport.activeSinceMs(leader) !== undefined && !transport.isCongested(leader)
  }
}

/**
 * Forwarded proposals beyond this size are dropped, so that they cannot exhaust the memory of a member that has no
 * leader. That is safe: the network may drop them too.
 */
const HELD_BYTES_MAX = 64 * 1024 * 1024

/**
 * Buffers proposals that peers forwarded to this member while it was paused, was transferring leadership or had just
 * lost it, until the leader is known. The sender cannot tell that they were dropped, so its clients would otherwise wait
 * for the full request timeout.
 */
export class ForwardedProposals {
  readonly #clock: Clock
  readonly #requestTimeoutMs: number
  readonly #held: { message: Message; readAtMs: number; pausedMs: number }[] = []
  #bytes = 0

  constructor(clock: Clock, requestTimeoutMs: number) {
    this.#clock = clock
    this.#requestTimeoutMs = requestTimeoutMs
  }

  get isEmpty(): boolean {
    return this.#held.length === 0
  }

  /** @param pausedMs how long the message may have waited in its socket, while this process was paused */
  hold(message: Message, pausedMs: number): void {
    const bytes = message.entries.reduce((sum, { data }) => sum + (data?.length ?? 0), 0)
    if (this.#bytes + bytes > HELD_BYTES_MAX) return
    this.#held.push({ message, readAtMs: this.#clock.monotonicMs(), pausedMs })
    this.#bytes += bytes
  }

  /**
   * Empties the buffer, and returns the messages whose senders still wait. Ownership passes to Raft. A write that has
   * timed out could overwrite the one that its client has sent to the next leader.
   *
   * @param isLeader if so, no write has overtaken them during a pause, and they may well have been sent after it
   */
  take(isLeader: boolean): readonly Message[] {
    if (this.isEmpty) return []
    const oldestMs = this.#clock.monotonicMs() - this.#requestTimeoutMs
    this.#bytes = 0
    return this.#held
      .splice(0)
      .filter(({ readAtMs, pausedMs }) => readAtMs - (isLeader ? 0 : pausedMs) >= oldestMs)
      .map(({ message }) => message)
  }
}

/**
 * Tracks proposals that were in flight when the leader's process exited. Any that survived is applied before the
 * first entry of the next term. Those still pending at that point are failed immediately instead of at their
 * deadline.
 */
export class LostProposals {
  readonly #proposals: Proposals
  #requestIds: readonly number[] = []
  #term = 0

  constructor(proposals: Proposals) {
    this.#proposals = proposals
  }

  /** The leader of `term` has exited. @param requestIds all pending proposals sent to it or to an earlier leader */
  replace(requestIds: readonly number[], term: number): void {
    this.#requestIds = requestIds
    this.#term = term
  }

  /** Reports that the log has been applied up to an entry of `term`. */
  applied(term: number): void {
    if (this.#requestIds.length === 0 || term <= this.#term) return
    // The old leader may still have forwarded them, so the error must leave the outcome unknown.
    for (const id of this.#requestIds) this.#proposals.fail(id, new ApiError('timeoutDueToLeaderFail'))
    this.#requestIds = []
  }
}
