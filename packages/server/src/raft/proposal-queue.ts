import { ApiError } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { type Entry, type Message, NONE, type RawNode } from '@etcd-ts/raft'
import type { Proposals } from './proposals.ts'
import type { PeerTransport } from './transport.ts'

/**
 * Entries on their way into the log. Those of one turn are proposed as one batch, which waits while no leader takes it.
 *
 * When Raft refuses entries, nothing has happened, and they are proposed again. Entries that were sent to a leader and may be
 * lost are never sent twice, because this member cannot know whether they took effect. The caller's deadline ends the wait, or
 * the death of that leader.
 */
export class ProposalQueue {
  readonly #node: RawNode
  readonly #proposals: Proposals
  readonly #forwarded: ForwardedProposals
  readonly #lost: LostProposals
  #entries: Entry[] = []
  /** The request id of each entry. */
  #requestIds: number[] = []
  /** The entries have waited for a leader, and some callers may have given up. */
  #isWaiting = false

  constructor(node: RawNode, proposals: Proposals, clock: Clock, electionTimeoutMs: number) {
    this.#node = node
    this.#proposals = proposals
    this.#forwarded = new ForwardedProposals(clock, electionTimeoutMs)
    this.#lost = new LostProposals(proposals)
  }

  add(requestId: number, entry: Entry): void {
    this.#entries.push(entry)
    this.#requestIds.push(requestId)
  }

  /** Keeps the proposals of another member that Raft has refused. */
  hold(message: Message): void {
    this.#forwarded.hold(message)
  }

  /** The leader of `term` has ended, with the proposals that were sent to it. */
  leaderGone(term: number): void {
    const unsent = new Set(this.#requestIds)
    this.#lost.replace(
      this.#proposals.requestIds().filter((id) => !unsent.has(id)),
      term,
    )
  }

  /** An entry of `term` has been applied. */
  applied(term: number): void {
    this.#lost.applied(term)
  }

  /** Proposes all entries, if there is a leader that takes them. */
  propose(transport: PeerTransport): void {
    if (this.#entries.length === 0 && this.#forwarded.isEmpty) return
    if (!this.#canPropose(transport)) {
      this.#isWaiting = true
      return
    }
    for (const message of this.#forwarded.take()) this.#node.step(message)
    if (this.#isWaiting) {
      this.#isWaiting = false
      this.dropAbandoned()
    }
    const entries = this.#entries
    const requestIds = this.#requestIds
    if (entries.length === 0) return
    this.#entries = []
    this.#requestIds = []
    if (this.#node.proposeEntries(entries) === undefined) return
    // This leader was removed from the cluster: the next one gets them.
    this.#entries = entries
    this.#requestIds = requestIds
    this.#isWaiting = true
  }

  /** Drops the entries whose callers have given up, as they may while there is no leader. */
  dropAbandoned(): void {
    if (this.#entries.length === 0) return
    const kept = this.#requestIds.map((id) => this.#proposals.isAwaited(id))
    this.#entries = this.#entries.filter((_, i) => kept[i])
    this.#requestIds = this.#requestIds.filter((_, i) => kept[i])
  }

  /** Whether there is a leader that takes proposals, and a connection to it. */
  #canPropose(transport: PeerTransport): boolean {
    const { role, lead } = this.#node.raft
    if (role.kind === 'leader') return role.transferee === NONE
    return lead !== NONE && transport.activeSinceMs(lead) !== undefined
  }
}

/** Beyond this, proposals of other members are dropped, as the network may do, too. */
const HELD_BYTES_MAX = 64 * 1024 * 1024

/**
 * Proposals that other members have sent to this one as their leader, while it was transferring leadership or had just lost
 * it. They wait here for the next leader: their senders cannot know that nothing has happened, and their callers would wait
 * in vain until their time is up.
 */
export class ForwardedProposals {
  readonly #clock: Clock
  readonly #waitMs: number
  #messages: Message[] = []
  #bytes = 0
  #sinceMs = 0

  constructor(clock: Clock, electionTimeoutMs: number) {
    this.#clock = clock
    // An election seldom takes longer. Later, callers that have given up would be surprised by their own writes.
    this.#waitMs = 2 * electionTimeoutMs
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0
  }

  /** Keeps a `MsgProp` that Raft has refused. */
  hold(message: Message): void {
    const bytes = message.entries.reduce((sum, { data }) => sum + (data?.length ?? 0), 0)
    if (this.#bytes + bytes > HELD_BYTES_MAX) return
    if (this.isEmpty) this.#sinceMs = this.#clock.monotonicMs()
    this.#messages.push(message)
    this.#bytes += bytes
  }

  /** Returns the messages whose callers may still wait. They belong to Raft from now on. */
  take(): readonly Message[] {
    const messages = this.#messages
    if (messages.length === 0) return messages
    this.#messages = []
    this.#bytes = 0
    return this.#clock.monotonicMs() - this.#sinceMs <= this.#waitMs ? messages : []
  }
}

/**
 * Proposals that were on their way to a leader when its process ended. What reached another member in time is applied before
 * the first entry of the next leader. The others are lost, and fail at that moment instead of when their time is up.
 */
export class LostProposals {
  readonly #proposals: Proposals
  #requestIds: readonly number[] = []
  #term = 0

  constructor(proposals: Proposals) {
    this.#proposals = proposals
  }

  /** The leader of `term` has ended. @param requestIds all proposals that were sent to it, or to one before it */
  replace(requestIds: readonly number[], term: number): void {
    this.#requestIds = requestIds
    this.#term = term
  }

  /** An entry of `term` has been applied, with all before it. */
  applied(term: number): void {
    if (this.#requestIds.length === 0 || term <= this.#term) return
    // The leader may have passed them on after all: their callers are not told that nothing has happened.
    for (const id of this.#requestIds) this.#proposals.fail(id, new ApiError('timeoutDueToLeaderFail'))
    this.#requestIds = []
  }
}
