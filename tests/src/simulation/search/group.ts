import type { Entry, Message } from '@etcd-ts/raft'
import { Violation, describeMessage, holdsEntry, supports } from '@etcd-ts/raft/simulation'
import { intern } from './intern.ts'
import type { Input } from './raft-process.ts'
import { RaftState } from './raft-state.ts'
import type { WalState } from './wal-state.ts'

const MESSAGES_TO_SETTLE_MAX = 1000
const messageIds = new Map<Message, number>()

/**
 * One state of a whole group. It checks Raft's safety properties at every step, and throws `Violation`. The member with
 * the id `n` has the position `n - 1` in each array, and that bit in each set.
 */
export class Group {
  preVote = false
  rafts: RaftState[] = []
  wals: WalState[] = []
  /** The members whose syncs do not complete. */
  stalled = 0
  /** One side of a partition. The messages that cross it are lost. */
  isolated = 0
  /** The messages from and to these members are held in `delayed`. */
  delayedFrom = 0
  delayedTo = 0
  delayed: readonly Message[] = []
  diskCopy: { readonly at: number; readonly wal: WalState } | undefined
  wonTerms: readonly number[] = []
  /** By index: what any member has committed, and its term at that time. */
  committed: readonly { readonly entry: Entry; readonly inTerm: number }[] = []
  inFlight: Message[] = []

  copy(): Group {
    const copy = new Group()
    copy.preVote = this.preVote
    copy.rafts = this.rafts.slice()
    copy.wals = this.wals.slice()
    copy.stalled = this.stalled
    copy.isolated = this.isolated
    copy.delayedFrom = this.delayedFrom
    copy.delayedTo = this.delayedTo
    copy.delayed = this.delayed
    copy.diskCopy = this.diskCopy
    copy.wonTerms = this.wonTerms
    copy.committed = this.committed
    return copy
  }

  /** Equal for equal states. No message may be in flight. */
  get key(): string {
    const { stalled, isolated, delayedFrom, delayedTo, diskCopy } = this
    const codes = [stalled, isolated, delayedFrom, delayedTo, this.delayed.length, this.wonTerms.length]
    const add = (id: number): number => codes.push(id >> 16, id & 0xffff)
    add(diskCopy === undefined ? -1 : diskCopy.wal.id * this.wals.length + diskCopy.at)
    for (const { id } of this.rafts) add(id)
    for (const { id } of this.wals) add(id)
    for (const message of this.delayed) add(intern(messageIds, message, () => messageIds.size))
    codes.push(...this.wonTerms)
    this.committed.forEach(({ entry, inTerm }) => codes.push(entry.term, inTerm))
    return String.fromCharCode(...codes)
  }

  async start(at: number, wal: WalState): Promise<void> {
    this.wals[at] = wal
    this.rafts[at] = RaftState.open(BigInt(at + 1), wal, this.preVote)
    this.#checkCommits(at, 0)
    await this.step(at, 'start')
  }

  async sync(at: number): Promise<void> {
    const wal = this.wals[at]!
    this.wals[at] = wal.known('sync') ?? (await wal.after('sync'))
    await this.step(at, 'synced')
  }

  /** Delivers messages in order and completes syncs, until only those are left that a fault holds up. */
  async settle(): Promise<void> {
    for (let count = 0; count < MESSAGES_TO_SETTLE_MAX; count++) {
      const syncing = this.rafts.findIndex(({ awaitsSync }, at) => awaitsSync && !has(this.stalled, at))
      if (syncing >= 0) {
        await this.sync(syncing)
        continue
      }
      const message = this.inFlight.shift()
      if (message === undefined) return
      await this.step(Number(message.to) - 1, message)
    }
    throw new Violation('the members exchange messages without end')
  }

  async step(at: number, input: Input): Promise<void> {
    const before = this.rafts[at]!
    const { next, sent, writes } = before.after(input)
    let wal = this.wals[at]!
    for (const { message, claim } of sent) {
      if (claim !== undefined && !supports(wal.durable, claim))
        throw new Violation(`${describeMessage(message)} claims more than the disk holds`)
      this.#send(at, message)
    }
    for (const write of writes) wal = wal.known(write) ?? (await wal.after(write))
    this.wals[at] = wal
    this.rafts[at] = next
    this.#checkCommits(at, before.committed)
    if (next.isLeader && !before.isLeader) this.#checkElected(next)
    if (next.isLeader) this.#checkMatches(next, before)
  }

  #send(from: number, message: Message): void {
    const to = Number(message.to) - 1
    if (to === from || has(this.isolated, from) !== has(this.isolated, to)) return
    if (!has(this.delayedFrom, from) && !has(this.delayedTo, to)) this.inFlight.push(message)
    else if (!this.delayed.includes(message)) this.delayed = [...this.delayed, message]
  }

  #checkCommits(at: number, after: number): void {
    const raft = this.rafts[at]!
    for (let index = Math.max(after + 1, raft.firstIndex); index <= raft.committed; index++) {
      const entry = raft.entryAt(index)!
      const known = this.committed[index]?.entry
      if (known === undefined) {
        if (!raft.isLeader)
          throw new Violation(`${at + 1} commits entry ${index}, which no leader has committed`)
        const committed = this.committed.slice()
        committed[index] = { entry, inTerm: raft.term }
        this.committed = committed
      } else if (known.term !== entry.term) {
        // No term is won twice, so the term identifies the entry.
        throw new Violation(`${at + 1} commits another entry ${index} than others`)
      }
    }
  }

  #checkElected(leader: RaftState): void {
    const { term, firstIndex } = leader
    if (this.wonTerms.includes(term)) throw new Violation(`term ${term} is won twice`)
    this.wonTerms = [...this.wonTerms, term]
    this.committed.forEach(({ entry, inTerm }, index) => {
      if (inTerm < term && index >= firstIndex && leader.entryAt(index)?.term !== entry.term)
        throw new Violation(`the leader of term ${term} lacks committed entry ${index}`)
    })
  }

  #checkMatches(leader: RaftState, before: RaftState): void {
    // A later leader may have replaced what was acknowledged.
    if (this.wonTerms.some((term) => term > leader.term)) return
    for (let at = 0; at < leader.matches.length; at++) {
      const match = leader.matches[at]
      if (match === undefined || match === before.matches[at]) continue
      const entry = leader.entryAt(match) ?? this.committed[match]?.entry
      if (entry !== undefined && !holdsEntry(this.wals[at]!.durable, match, entry.term))
        throw new Violation(`the leader takes ${at + 1} to have entry ${match}, which its disk lacks`)
    }
  }
}

export function has(members: number, at: number): boolean {
  return (members & (1 << at)) !== 0
}
