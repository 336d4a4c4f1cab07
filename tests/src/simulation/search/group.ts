import { type Entry, type Message, describeMessage } from '@etcd-ts/raft'
import { Violation, holdsEntry, supports } from '@etcd-ts/raft/simulation'
import type { Input } from './raft-process.ts'
import { RaftState, intern } from './raft-state.ts'
import { type WalState, entryKey } from './wal-state.ts'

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
    return Object.assign(new Group(), this, { rafts: [...this.rafts], wals: [...this.wals], inFlight: [] })
  }

  /** Equal for equal states. No message may be in flight. */
  get key(): string {
    const { stalled, isolated, delayedFrom, delayedTo, diskCopy } = this
    return [
      [...this.rafts, ...this.wals].map(({ id }) => id),
      [stalled, isolated, delayedFrom, delayedTo, diskCopy?.at, diskCopy?.wal.id],
      this.delayed.map((message) => intern(messageIds, message, () => messageIds.size)),
      this.wonTerms,
      this.committed.map(({ entry, inTerm }) => `${entry.term}/${inTerm}`),
    ].join(' ')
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
      } else if (entryKey(known) !== entryKey(entry)) {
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
    for (const [id, match] of leader.matches) {
      if (match === before.matches.get(id)) continue
      const entry = leader.entryAt(match) ?? this.committed[match]?.entry
      if (entry !== undefined && !holdsEntry(this.wals[Number(id) - 1]!.durable, match, entry.term))
        throw new Violation(`the leader takes ${id} to have entry ${match}, which its disk lacks`)
    }
  }
}

export function has(members: number, at: number): boolean {
  return (members & (1 << at)) !== 0
}
