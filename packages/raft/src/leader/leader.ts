import { broken } from '../invariant.ts'
import { dataBytes } from '../log/entry-size.ts'
import type { AppendResponse, HeartbeatResponse } from '../message-fields.ts'
import { type Entry, EntryType, MessageType, NONE, newEntry } from '../messages.ts'
import type { Host } from './host.ts'
import { Link } from './link.ts'
import { type ReadRequest, ReadRounds } from './read-rounds.ts'

/**
 * A leader commits at most this many entries after a membership change that it has not applied. A log with that many
 * committed entries after its last change therefore proves that the previous voters commit nothing more, on which a
 * recovery relies. At the same backlog, etcd rejects its clients' proposals.
 */
export const CHANGE_OVERRUN_MAX = 5000

/** The leadership of one term: it appends proposals, replicates them through its links, and commits them. */
export class Leader {
  readonly kind = 'leader'
  /** One for each other voter and learner. */
  readonly links = new Map<bigint, Link>()
  readonly reads: ReadRounds
  /** The index of the term's first entry. */
  readonly termStart: number
  /** The leader's own disk holds its log up to here. It sends entries while it writes them (dissertation, 10.2.1). */
  ownMatch: number
  /** The member to which leadership is being transferred, or `NONE`. */
  transferee = NONE
  readonly #host: Host
  /** Reads that wait for the term's first commit. */
  readonly #earlyReads: ReadRequest[] = []
  #unappliedBytes = 0
  /** Whether `CHANGE_OVERRUN_MAX` holds the commit index back. */
  #isCommitHeld = false

  constructor(host: Host) {
    const { id, log, membership } = host
    if (!membership.has(id)) broken('a member that was removed has won an election')
    this.#host = host
    this.reads = new ReadRounds(host, this.links)
    this.ownMatch = log.lastIndex
    this.termStart = log.lastIndex + 1
    for (const peer of membership.ids)
      if (peer !== id) this.links.set(peer, new Link(host, peer, this.termStart))
    // Entries of earlier terms can be committed only together with one of this term (dissertation, section 3.6.2).
    this.propose([newEntry(EntryType.EntryNormal, undefined)])
  }

  get hasCommitted(): boolean {
    return this.#host.log.committed >= this.termStart
  }

  /**
   * No membership change is accepted until this index is applied: that of the last change in the log, so that
   * only one is under way, and at least the end of the log that this leader has inherited.
   */
  get changeBarrier(): number {
    return Math.max(this.#host.log.changes.at(-1) ?? 0, this.termStart - 1)
  }

  matchOf(id: bigint): number {
    return id === this.#host.id ? this.ownMatch : (this.links.get(id)?.match ?? 0)
  }

  // ---- the write path ----

  /** Appends all of `proposed` or none. A membership change that comes too early becomes an empty entry. */
  propose(proposed: readonly Entry[]): boolean {
    const host = this.#host
    const { id, term, log } = host
    if (proposed.length === 0 || this.transferee !== NONE || !host.membership.has(id)) return false
    let mayChange = this.changeBarrier <= log.applied
    let index = log.lastIndex
    const entries: Entry[] = []
    for (const { type, data } of proposed) {
      if (type === EntryType.EntryNormal || mayChange) entries.push({ type, term, index: ++index, data })
      else entries.push({ type: EntryType.EntryNormal, term, index: ++index, data: undefined })
      if (type !== EntryType.EntryNormal) mayChange = false
    }
    if (!this.#reserve(dataBytes(entries))) return false
    log.append(entries)
    host.writes.countWhenDurable({ kind: 'entries', term, index })
    for (const link of this.links.values()) link.prompt()
    return true
  }

  #reserve(bytes: number): boolean {
    const total = this.#unappliedBytes + bytes
    const isExcessive = bytes > 0 && total > bytes && total > this.#host.options.limits.unappliedBytes
    if (isExcessive) this.#host.warn({ kind: 'tooMuchUnapplied' })
    else this.#unappliedBytes = total
    return !isExcessive
  }

  onOwnEntriesDurable(index: number): void {
    this.ownMatch = index
    this.#commit()
  }

  onAppendResponse(response: AppendResponse): void {
    const { from, index } = response
    const link = this.links.get(from)
    if (link === undefined) return
    if (index > this.#host.log.lastIndex)
      return this.#host.warn({ kind: 'acknowledgedBeyondLog', peer: from, index })
    link.isActive = true
    if (response.reject) return link.onRejected(response)
    if (!link.onAcknowledged(index)) return
    this.#commit()
    link.catchUp()
    if (from === this.transferee) this.#handOverIfCurrent(link)
  }

  /** Commits the last entry of this term that a quorum holds, and tells the followers. @returns whether that is new */
  #commit(): boolean {
    const { log, membership, options } = this.#host
    let highest = log.committed
    for (const candidate of membership.voters) {
      const index = this.matchOf(candidate)
      if (index > highest && membership.isQuorum((voter) => this.matchOf(voter) >= index)) highest = index
    }
    if (highest < this.termStart) return false
    // Only the last change can be unapplied, because a candidate first applies the others.
    const change = log.changes.at(-1) ?? 0
    const indexMax = change + (options.limits.changeOverrun ?? CHANGE_OVERRUN_MAX)
    this.#isCommitHeld = change > log.applied && highest > indexMax
    if (!log.commit(this.#isCommitHeld ? indexMax : highest)) return false
    if (this.#earlyReads.length > 0 && this.hasCommitted)
      for (const read of this.#earlyReads.splice(0)) this.reads.start(read)
    for (const link of this.links.values()) link.prompt()
    return true
  }

  onApplied(batch: readonly Entry[]): void {
    // The batch may be from an earlier term, and then was never counted.
    this.#unappliedBytes = Math.max(0, this.#unappliedBytes - dataBytes(batch))
    if (this.#isCommitHeld) this.#commit()
  }

  /** Brings the links in line with the membership. This member may itself be gone: its driver then stops it. */
  onMembershipChanged(): void {
    const host = this.#host
    const { id, log, membership } = host
    for (const peer of this.links.keys()) if (!membership.has(peer)) this.links.delete(peer)
    for (const peer of membership.ids) {
      if (peer === id || this.links.has(peer)) continue
      const link = new Link(host, peer, log.lastIndex)
      // It has had no chance to respond, and the next quorum check may be imminent.
      link.isActive = true
      this.links.set(peer, link)
    }
    if (!membership.isVoter(id)) return
    if (!membership.isVoter(this.transferee)) this.transferee = NONE
    if (!this.#commit()) for (const link of this.links.values()) link.feed()
  }

  // ---- reads and heartbeats ----

  read(request: ReadRequest): void {
    if (this.hasCommitted) this.reads.start(request)
    else this.#earlyReads.push(request)
  }

  onHeartbeatResponse({ from, context }: HeartbeatResponse): void {
    const link = this.links.get(from)
    if (link === undefined) return
    link.isActive = true
    link.onHeartbeatResponse()
    this.reads.confirm(from, context)
  }

  /** Once per election timeout, a leader checks that it still hears from a quorum (dissertation, section 6.2). */
  tick(): void {
    const host = this.#host
    if (!host.timer.isWithinTimeout) {
      const isHeard = (voter: bigint): boolean => this.links.get(voter)?.isActive ?? voter === host.id
      if (!host.membership.isQuorum(isHeard)) {
        host.warn({ kind: 'lostQuorum' })
        return this.stepDown(this.#bestSuccessor())
      }
      host.timer.restart()
      for (const link of this.links.values()) link.isActive = false
      this.transferee = NONE
    }
    this.reads.sendHeartbeats()
  }

  // ---- handing over ----

  /**
   * Stops accepting proposals until `target` has the whole log, and then tells it to campaign (dissertation, section
   * 3.10). The next quorum check gives up. Naming the leader itself cancels a transfer.
   */
  transferTo(target: bigint): void {
    if (target === this.transferee || !this.#host.membership.isVoter(target)) return
    const link = this.links.get(target)
    this.transferee = link?.peer ?? NONE
    if (link === undefined) return
    this.#host.timer.restart()
    if (!this.#handOverIfCurrent(link)) link.prompt()
  }

  #handOverIfCurrent({ peer, match }: Link): boolean {
    const host = this.#host
    const isCurrent = match === host.log.lastIndex
    if (isCurrent) host.send(host.message(MessageType.MsgTimeoutNow, peer))
    return isCurrent
  }

  /** Unlike a transfer, this waits for nobody's log. Without a successor, followers would wait for their timeouts. */
  stepDown(successor: bigint): void {
    const host = this.#host
    if (successor !== NONE) {
      const rejectHint = host.options.electionTimeoutMs
      host.send({ ...host.message(MessageType.MsgTimeoutNow, successor), rejectHint })
    }
    host.resign()
  }

  #bestSuccessor(): bigint {
    let best: Link | undefined
    for (const link of this.links.values())
      if (this.#host.membership.isVoter(link.peer) && link.match > (best?.match ?? -1)) best = link
    return best?.peer ?? NONE
  }
}
