import { type ConfState, type Entry, type Message, MessageType } from '../messages.ts'
import { Claims, supports } from './claims.ts'
import { describeConfState, describeLog } from './describe.ts'
import type { InspectedRaft } from './inspected-raft.ts'
import { type StoredState, holdsEntry } from './member-store.ts'
import { Violation } from './violation.ts'

interface Committed {
  readonly term: number
  readonly digest: number
  /** The term whose leader committed it. */
  readonly decidedIn: number
}

/** A member as the checker sees it. */
export interface Observed {
  readonly id: bigint
  readonly raft: InspectedRaft
  /** What would survive any crash. */
  readonly durable: StoredState
}

export interface TruthOptions {
  /** Entries up to this index are in every log of a founder from the start. */
  readonly founderCount: number
  /**
   * Whether acknowledging data before it is durable is a violation in itself. If false, such bugs must be detected by
   * their consequences.
   */
  readonly checksPromises: boolean
}

/**
 * Watches a group from outside, and checks that everything that happens is allowed:
 * - election safety: no term is won twice, no member votes for two, and only the leader makes entries of its term;
 * - log matching: an index and a term stand for one entry, and for one entry before it;
 * - leader completeness: a new leader has everything committed;
 * - state machine safety: all members apply the same entry at each index, in order, in the same configuration;
 * - durability: what a leader commits is on the disks of a quorum, and the newest entry of it is of the leader's term;
 * - progress: what a leader takes a member to have, that member has on its disk;
 * - promises: a message claims only what its sender's disk holds, then and after every restart;
 * - commit indexes only grow; reads are never behind what was committed when they were asked for.
 *
 * @see The invariants of the TLA+ specification that etcd's raft is checked against
 */
export class Truth {
  readonly #options: TruthOptions
  readonly #claims = new Claims()
  readonly #leaders = new Map<number, bigint>()
  readonly #votes = new Map<string, bigint>()
  /** By `index/term`: digest of the entry together with the term before it. */
  readonly #entries = new Map<string, number>()
  /** `#committed[i]` is the entry of index `i + 1`. */
  readonly #committed: Committed[] = []
  readonly #confStates = new Map<number, string>()
  /** How many of them had learners. */
  withLearners = 0
  reads = 0

  constructor(options: TruthOptions) {
    this.#options = options
  }

  /** The highest index that any member has known to be committed. */
  get committed(): number {
    return this.#committed.length
  }

  /** How many membership changes have taken effect, without the founding ones. */
  get confChanges(): number {
    return Math.max(0, this.#confStates.size - this.#options.founderCount)
  }

  /** `message` leaves a member. */
  sent(message: Message, { raft, durable }: Observed): void {
    const { type, from, to, term, logTerm, entries, reject } = message
    // These entries may never reach the leader's own disk, if it loses leadership first.
    if (type === MessageType.MsgApp) this.appended(from, logTerm, entries)
    if (this.#options.checksPromises) this.#claims.sent(message, raft, (claim) => supports(durable, claim))
    if (type !== MessageType.MsgVoteResp || reject) return
    const key = `${from}/${term}`
    const voted = this.#votes.get(key)
    if (voted !== undefined && voted !== to) {
      throw new Violation(`member ${from} voted for ${voted} and for ${to} in term ${term}`)
    }
    this.#votes.set(key, to)
  }

  started({ raft, durable }: Observed): void {
    if (this.#options.checksPromises) this.#claims.restarted(raft, durable)
  }

  /** `entries` are, or were, in a log in which `prevTerm` is the term of the entry before the first one. */
  appended(id: bigint, prevTerm: number, entries: readonly Entry[]): void {
    let before = prevTerm
    for (const entry of entries) {
      const key = `${entry.index}/${entry.term}`
      const digest = digestOf(digestOf(before, entry), entry)
      const known = this.#entries.get(key)
      if (known !== undefined && known !== digest) {
        throw new Violation(`member ${id} has another entry ${key} than others, or another one before it`)
      }
      const isFounding = entry.index <= this.#options.founderCount && entry.term === 1
      if (known === undefined && !isFounding && this.#leaders.get(entry.term) !== id) {
        throw new Violation(`member ${id} has an entry ${key} that the leader of its term did not make`)
      }
      this.#entries.set(key, digest)
      before = entry.term
    }
  }

  /**
   * Checks a member after an action. `previousCommit` and `wasLeaderOf` are its commit index and leader term before
   * it.
   */
  observe(member: Observed, all: readonly Observed[], previousCommit: number, wasLeaderOf: number): void {
    const { raft, id } = member
    const { log, term } = raft
    if (log.committed < previousCommit) {
      throw new Violation(`commit index of ${id} fell from ${previousCommit} to ${log.committed}`)
    }
    const { applied, committed, durable, submitted, lastIndex } = log
    if (
      applied > Math.min(committed, durable) ||
      durable > submitted ||
      Math.max(committed, submitted) > lastIndex
    ) {
      throw new Violation(`indexes of ${id} are out of order: ${describeLog(log)}`)
    }
    const isLeader = raft.role === 'leader'
    if (isLeader && wasLeaderOf !== term) this.#elected(member)
    for (let index = Math.max(previousCommit + 1, log.firstIndex); index <= log.committed; index++) {
      this.#commit(id, index, log.read(index, index)[0]!, term)
    }
    if (!isLeader) return
    // Record new commits now: later checks need the entries, and a follower only learns what a leader committed.
    if (log.committed > previousCommit) {
      // The limit after a membership change can stop a commit short of the term's first entry, which a quorum must still have.
      const counted =
        wasLeaderOf === term ? Math.max(log.committed, raft.leadership!.termStart) : log.committed
      checkDurable(member, all, counted)
    }
    this.#checkProgress(member, all)
  }

  #checkProgress({ id, raft }: Observed, all: readonly Observed[]): void {
    const { log, term: leaderTerm } = raft
    const leader = raft.leadership!
    for (const other of all) {
      const match = leader.matchOf(other.id)
      const flow = leader.links.get(other.id)?.flow
      const next = flow !== undefined && 'next' in flow ? flow.next : Infinity
      if (match >= next || match > log.lastIndex) {
        throw new Violation(
          `leader ${id} has match ${match} and next ${next} of ${other.id}, last=${log.lastIndex}`,
        )
      }
      // A later leader may have replaced it.
      const isOfLaterTerm = other.durable.hardState.term > leaderTerm
      if (match === 0 || isOfLaterTerm || !this.#options.checksPromises) continue
      const term = log.termAt(match)
      if (term === undefined || holdsEntry(other.durable, match, term)) continue
      throw new Violation(
        `leader ${id} takes ${other.id} to have ${match} of term ${term}, which its disk has not`,
      )
    }
  }

  #elected({ id, raft: { term, log } }: Observed): void {
    const known = this.#leaders.get(term)
    if (known !== undefined) throw new Violation(`term ${term} is won twice: by ${known}, then by ${id}`)
    this.#leaders.set(term, id)
    for (let index = log.firstIndex; index <= this.#committed.length; index++) {
      const committed = this.#committed[index - 1]!
      // Its votes may have been delayed, and a later leader may have committed entries in the meantime.
      if (committed.decidedIn >= term) break
      if (!log.has(index, committed.term)) {
        throw new Violation(
          `${id} leads in term ${term} without entry ${index} of term ${committed.term}, which is committed`,
        )
      }
    }
  }

  #commit(id: bigint, index: number, entry: Entry, decidedIn: number): void {
    const known = this.#committed[index - 1]
    const digest = digestOf(0, entry)
    if (known === undefined) {
      // A member can start from a snapshot, but the member that took it has already committed its entries.
      if (index !== this.#committed.length + 1) {
        throw new Violation(`member ${id} commits ${index}, but nobody committed ${index - 1}`)
      }
      this.#committed.push({ term: entry.term, digest, decidedIn })
    } else if (known.term !== entry.term || known.digest !== digest) {
      throw new Violation(
        `member ${id} commits another entry at ${index} (term ${entry.term}) than others (term ${known.term})`,
      )
    }
  }

  /** A member hands `entry` to its state machine, which has applied everything up to `applied`. */
  applied(id: bigint, applied: number, entry: Entry): void {
    if (entry.index !== applied + 1) {
      throw new Violation(`member ${id} applies ${entry.index} after ${applied}`)
    }
    const committed = this.#committed[entry.index - 1]
    if (committed?.term !== entry.term || committed.digest !== digestOf(0, entry)) {
      throw new Violation(`member ${id} applies another entry at ${entry.index} than was committed`)
    }
  }

  configured(id: bigint, index: number, state: ConfState): void {
    const text = describeConfState(state)
    const known = this.#confStates.get(index)
    if (known !== undefined && known !== text) {
      throw new Violation(`member ${id} has another configuration at ${index}: ${text}, others ${known}`)
    }
    if (known === undefined && state.learners.length > 0) this.withLearners++
    this.#confStates.set(index, text)
  }

  /** A read that was requested at commit index `committedThen` is confirmed at `index`. */
  read(id: bigint, index: number, committedThen: number): void {
    this.reads++
    if (index < committedThen) {
      throw new Violation(`member ${id} reads at ${index} although ${committedThen} was committed before`)
    }
  }
}

function checkDurable({ id, raft }: Observed, all: readonly Observed[], index: number): void {
  const term = raft.log.termAt(index)!
  const holders = all.filter(({ durable }) => holdsEntry(durable, index, term)).map((member) => member.id)
  if (!raft.membership.isQuorum((voter) => holders.includes(voter))) {
    throw new Violation(
      `leader ${id} commits ${raft.log.committed}, but ${index} of term ${term} is not on a quorum's disks`,
    )
  }
}

/** Mixes `entry` into `seed` (FNV-1a). */
export function digestOf(seed: number, { type, term, index, data }: Entry): number {
  let digest = Math.imul(seed ^ 0x811c9dc5, 0x01000193)
  const mix = (byte: number): void => {
    digest = Math.imul(digest ^ byte, 0x01000193)
  }
  mix(type)
  mix(term)
  mix(index)
  mix(index >>> 8)
  if (data !== undefined) for (const byte of data) mix(byte)
  return digest >>> 0
}
