import type { Task } from '@etcd-ts/platform'
import type { Change } from '../results.ts'
import { EVENTS_PER_STEP, type Round, Wants, WatchEvent } from './event.ts'
import type { WatchIndex } from './watch-index.ts'
import type { WatchGroup, Watcher } from './watcher.ts'

/** A span of history ends with the revision that reaches one of these limits. Its events usually fit into one batch. */
export const SPAN_LIMITS = { rowsMax: 3000, changesMax: 1000, bytesMax: 240 * 1024 }
/** An event takes memory in every range that it matches. */
const RANGES_MAX = 2048

/** One read of the history from a revision on, and the watchers that it is for. */
export class Span {
  readonly from: number
  /** Those that it has yet to serve. */
  readonly watchers = new Set<Watcher>()
  readonly #groups = new Set<WatchGroup>()
  readonly #index: WatchIndex
  readonly #found: WatchGroup[] = []
  #ranges = 0

  /** Selects those of `waiting` whose next revision is between `from` and `last`. */
  constructor(index: WatchIndex, waiting: Iterable<Watcher>, from: number, last: number) {
    this.#index = index
    this.from = from
    // The span may end before the later watchers, so they get only the ranges that are left.
    const later: Watcher[] = []
    for (const watcher of waiting) {
      if (watcher.next === from) this.#select(watcher)
      else if (watcher.next > from && watcher.next <= last) later.push(watcher)
    }
    for (const watcher of later) this.#select(watcher)
  }

  #select(watcher: Watcher): void {
    const group = watcher.group!
    if (!this.#groups.has(group) && group.end !== '' && ++this.#ranges > RANGES_MAX) return
    this.#groups.add(group)
    this.watchers.add(watcher)
  }

  /**
   * Before it waits for the disk, it keeps only the watchers that it began for, and the replays that it is likely to reach. Those
   * without `prev_kv` do not wait with those that want it.
   */
  narrow(): void {
    const { from, watchers } = this
    const wantsPrevKv = ({ wants }: Watcher): boolean => (wants & Wants.prevKv) !== 0
    const readsPrevKv = [...watchers].some((watcher) => watcher.next === from && wantsPrevKv(watcher))
    for (const watcher of watchers) {
      const isNear = watcher.next <= from + (watcher.graceMs > 0 ? 0 : SPAN_LIMITS.rowsMax)
      if (!isNear || wantsPrevKv(watcher) !== readsPrevKv) watchers.delete(watcher)
    }
  }

  serves(watcher: Watcher): boolean {
    return watcher.state === 'waiting' && this.watchers.has(watcher)
  }

  /** Adds the changes of a revision to the rounds of the groups that they match. */
  *match(revision: number, changes: readonly Change[], rounds: Map<WatchGroup, Round>): Task<void> {
    for (let i = 0; i < changes.length; i++) {
      const event = new WatchEvent(revision, changes[i]!)
      for (const group of this.#find(event.key)) {
        if (!this.#groups.has(group)) continue
        let round = rounds.get(group)
        if (round === undefined) rounds.set(group, (round = { events: [], batches: [] }))
        round.events.push(event)
      }
      if ((i + 1) % EVENTS_PER_STEP === 0) yield
    }
  }

  readonly isWanted = (key: string): boolean => this.#find(key).some((group) => this.#groups.has(group))

  #find(key: string): readonly WatchGroup[] {
    this.#found.length = 0
    this.#index.find(key, this.#found)
    return this.#found
  }
}
