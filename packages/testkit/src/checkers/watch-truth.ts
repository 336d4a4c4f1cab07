import type { KeyValue } from '../model/kv-types.ts'
import type { StoreRevision } from './revision-order.ts'
import { type WatchAsk, type WatchEvent, wants } from './watch-history.ts'

/** The complete, ordered event history of a store. */
export class WatchTruth {
  /** The events as watchers must receive them. `prevKv` applies only to watchers that request it. */
  readonly events: readonly WatchEvent[]
  /** The newest revision. */
  readonly revision: number
  readonly #places = new Map<string, number[]>()

  /**
   * @param store the ordered changes of every revision, starting with the first
   * @throws TypeError if a revision is missing
   */
  constructor(store: readonly StoreRevision[]) {
    const events: WatchEvent[] = []
    const live = new Map<string, KeyValue>()
    let last = 1
    for (const { revision, events: changes } of store) {
      if (revision !== last + 1) throw new TypeError(`revision ${revision} after ${last}`)
      last = revision
      const first = events.length
      for (const change of changes) {
        const kv = change.kind === 'put' ? change.kv : tombstone(change.key, revision)
        const name = `${revision} ${kv.key}`
        this.#places.set(name, [...(this.#places.get(name) ?? []), events.length])
        // A revision can delete and put the same key. `prevKv` always comes from the preceding revision.
        const prevKv = kv.createRevision === revision ? undefined : live.get(kv.key)
        events.push({ kind: change.kind, kv, prevKv })
      }
      for (const { kind, kv } of events.slice(first)) {
        if (kind === 'put') live.set(kv.key, kv)
        else live.delete(kv.key)
      }
    }
    this.events = events
    this.revision = last
  }

  /**
   * The index in `events` of the event with this key and revision, or undefined.
   *
   * @param from if there are several, selects the first of the same kind at or after this index
   */
  placeOf({ kind, kv }: WatchEvent, from = 0): number | undefined {
    const places = this.#places.get(`${kv.modRevision} ${kv.key}`)
    return places?.find((place) => place >= from && this.events[place]?.kind === kind) ?? places?.[0]
  }

  /** The index in `events` of the first event at or after a revision. */
  placeFrom(revision: number): number {
    let low = 0
    let high = this.events.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.events[middle]?.kv.modRevision ?? Infinity) < revision) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Whether any event at or after `revision` matches the watcher. */
  hasMoreFor(ask: WatchAsk, revision: number): boolean {
    for (let place = this.placeFrom(revision); place < this.events.length; place++) {
      const event = this.events[place]
      if (event !== undefined && wants(ask, event)) return true
    }
    return false
  }
}

function tombstone(key: string, modRevision: number): KeyValue {
  return { key, createRevision: 0, modRevision, version: 0, value: '', lease: 0n }
}
