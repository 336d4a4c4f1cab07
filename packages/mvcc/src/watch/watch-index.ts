import { isOpenEnd } from '@etcd-ts/api'
import type { KeyRange } from '../late-reads.ts'
import { latin1 } from '../latin1.ts'
import type { WatchBatch, WatchEvent } from './event.ts'
import { IntervalIndex } from './interval-index.ts'
import type { Round } from './round.ts'
import type { Watcher } from './watcher.ts'

/** Greater than every key, of which each character is a byte. */
const NO_END = '\u0100'
const NO_EVENTS: WatchEvent[] = []
const NO_BATCHES: (WatchBatch | undefined)[][] = []

/** All watchers of the same key or range, with the present round of its synced ones. */
export class WatchGroup implements Round {
  readonly key: string
  /** Empty for a single key. */
  readonly end: string
  /** The newest of its synced watchers, which are linked: most groups have a single one, and an array for it would take memory. */
  synced: Watcher | undefined = undefined
  /** The number of the last piece of history that was read for some of its watchers. */
  piece = 0
  members = 0
  events: WatchEvent[] = NO_EVENTS
  batches: ((WatchBatch | undefined)[] | undefined)[] = NO_BATCHES

  constructor(key: string, end: string) {
    this.key = key
    this.end = end
  }

  get range(): KeyRange {
    const { key, end } = this
    return { key: Buffer.from(key, 'latin1'), rangeEnd: Buffer.from(end === NO_END ? '\0' : end, 'latin1') }
  }

  get isTouched(): boolean {
    return this.events !== NO_EVENTS
  }

  touch(): void {
    this.events = []
    this.batches = []
  }

  addSynced(watcher: Watcher): void {
    const older = this.synced
    watcher.older = older
    if (older !== undefined) older.newer = watcher
    this.synced = watcher
  }

  removeSynced(watcher: Watcher): void {
    const { older, newer } = watcher
    if (newer === undefined) this.synced = older
    else newer.older = older
    if (older !== undefined) older.newer = newer
    watcher.older = undefined
    watcher.newer = undefined
  }

  endRound(): void {
    this.events = NO_EVENTS
    this.batches = NO_BATCHES
  }
}

/** Finds the watchers of a key: those of the key itself, and those of each range that contains it. */
export class WatchIndex {
  readonly #keys = new Map<string, WatchGroup>()
  readonly #ranges = new IntervalIndex<WatchGroup>()

  /**
   * The group of a key or range, which is made if need be.
   *
   * @param rangeEnd exclusive; empty for the single key, one zero byte for no end
   */
  join(key: Uint8Array, rangeEnd: Uint8Array): WatchGroup {
    const start = latin1(key)
    const end = isOpenEnd(rangeEnd) ? NO_END : latin1(rangeEnd)
    let group = end === '' ? this.#keys.get(start) : this.#ranges.get(start, end)
    if (group === undefined) {
      group = new WatchGroup(start, end)
      if (end === '') this.#keys.set(start, group)
      else this.#ranges.add(start, end, group)
    }
    group.members++
    return group
  }

  leave(group: WatchGroup): void {
    if (--group.members > 0) return
    if (group.end === '') this.#keys.delete(group.key)
    else this.#ranges.delete(group.key, group.end)
  }

  /** Adds to `found` the groups that `key` belongs to. */
  find(key: string, found: WatchGroup[]): void {
    const exact = this.#keys.get(key)
    if (exact !== undefined) found.push(exact)
    if (this.#ranges.size > 0) this.#ranges.stab(key, found)
  }

  *groups(): Generator<WatchGroup> {
    yield* this.#keys.values()
    yield* this.#ranges.values()
  }
}
