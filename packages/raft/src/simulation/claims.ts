/** A member never claims what its disk does not hold. All simulations check that with these rules. */
import type { LogPosition } from '../log/raft-log.ts'
import { type Message, MessageType } from '../messages.ts'
import type { Raft } from '../raft.ts'
import { describeMessage } from './describe.ts'
import { type StoredState, holdsEntry } from './member-store.ts'
import { Violation } from './violation.ts'

/** What the recipient of a message relies on, even if the sender crashes next. */
export interface Claim {
  /** The sender never returns to an earlier term. */
  readonly term: number
  /** It votes for no other member in that term. */
  readonly vote?: bigint | undefined
  /** It has its log up to this entry, until a leader replaces that. */
  readonly entry?: LogPosition | undefined
}

/** Returns what `message` claims at the moment when it leaves the member whose state is `raft`. */
export function claimOf(message: Message, raft: Raft): Claim | undefined {
  const { type, from, to, term, index, logTerm, reject, snapshot } = message
  /** A leader may have replaced the entry while the message waited for the disk. */
  const entryOf = (inTerm: number, entryTerm: number | undefined): LogPosition | undefined =>
    index > 0 && raft.term === inTerm && entryTerm !== undefined && raft.log.has(index, entryTerm)
      ? { index, term: entryTerm }
      : undefined
  switch (type) {
    case MessageType.MsgPreVote:
      return { term: term - 1, entry: entryOf(term - 1, logTerm) }
    case MessageType.MsgVote:
      return { term, vote: from, entry: entryOf(term, logTerm) }
    case MessageType.MsgVoteResp:
      return reject ? { term } : { term, vote: to }
    case MessageType.MsgAppResp:
      return reject ? { term } : { term, entry: entryOf(term, raft.log.termAt(index)) }
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
    case MessageType.MsgTimeoutNow:
    case MessageType.MsgReadIndexResp:
      return { term, vote: from }
    case MessageType.MsgSnap:
      // Any member may send its applied state to one that repairs its database.
      return { term: 0, entry: snapshot?.metadata }
    default:
      return undefined
  }
}

export function supports(durable: StoredState, { term, vote, entry }: Claim): boolean {
  const { hardState } = durable
  if (hardState.term < term) return false
  if (hardState.term === term && vote !== undefined && hardState.vote !== vote) return false
  return entry === undefined || holdsEntry(durable, entry.index, entry.term)
}

/** Checks the claims of a group's members when they are made, and again after every restart. */
export class Claims {
  /** By member: its latest term with the vote in it, and its latest acknowledgement of entries. */
  readonly #votes = new Map<bigint, Claim>()
  readonly #acknowledgements = new Map<bigint, Claim>()
  #leaderTermMax = 0

  /** @param isDurable whether the sender's disk `supports` a claim @throws Violation */
  sent(message: Message, raft: Raft, isDurable: (claim: Claim) => boolean): void {
    const claim = claimOf(message, raft)
    if (claim === undefined) return
    if (!isDurable(claim)) throw new Violation(`${describeMessage(message)} claims more than the disk holds`)
    const { term, vote, entry } = claim
    const termBefore = this.#votes.get(raft.id)?.term ?? 0
    if (term > termBefore || (term === termBefore && vote !== undefined))
      this.#votes.set(raft.id, { term, vote })
    // An append can replace acknowledged entries even if its sender has stepped down since it was created.
    if (message.type === MessageType.MsgApp) this.#leaderTermMax = Math.max(this.#leaderTermMax, term)
    if (raft.role === 'leader') this.#leaderTermMax = Math.max(this.#leaderTermMax, raft.term)
    if (message.type !== MessageType.MsgAppResp || entry === undefined) return
    const before = this.#acknowledgements.get(raft.id)
    if (before?.term !== term || entry.index > before.entry!.index) this.#acknowledgements.set(raft.id, claim)
  }

  /** @throws Violation */
  restarted({ id, log }: Raft, durable: StoredState): void {
    const vote = this.#votes.get(id)
    if (vote !== undefined && !supports(durable, vote))
      throw new Violation(`member ${id} has lost term ${vote.term}, or its vote in it`)
    const acknowledged = this.#acknowledgements.get(id)
    if (
      acknowledged !== undefined &&
      acknowledged.term >= this.#leaderTermMax &&
      !supports(durable, acknowledged)
    )
      throw new Violation(`member ${id} has lost entry ${acknowledged.entry!.index}, which it acknowledged`)
    // A member that has committed nothing has no configuration, and cannot campaign.
    if (log.committed > 0 && log.changes.filter((index) => index > log.committed).length > 1)
      throw new Violation(`member ${id} starts with a configuration that is two changes behind its log`)
  }
}
