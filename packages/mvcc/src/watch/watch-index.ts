import { isOpenEnd } from '@etcd-ts/api'
import { latin1 } from '@etcd-ts/platform'
import { IntervalIndex } from './interval-index.ts'
import { NO_END, WatchGroup } from './watcher.ts'

/** Finds the watchers of a key: those of the key itself, and those of each range that contains it. */
export class WatchIndex {
  readonly #keys = new Map<string, WatchGroup>()
  readonly #ranges = new IntervalIndex<WatchGroup>()

  /** Finds or creates a group. @param rangeEnd exclusive; empty for the single key, a zero byte for no bound */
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
