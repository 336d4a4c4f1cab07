import type { KeyValue } from '../model/kv-types.ts'
import type { StoreRevision } from './revision-order.ts'
import { type WatchAsk, type WatchEvent, wants } from './watch-history.ts'

/** Everything that ever happened in a store, in order. */
export class WatchTruth {
  /** As they have to be told; `prevKv` is the pair before the event, for those who ask for it. */
  readonly events: readonly WatchEvent[]
  /** The newest revision. */
  readonly revision: number
  readonly #places = new Map<string, number[]>()

  /**
   * @param store what each revision changed, in the order of the changes, from the first revision on
   * @throws TypeError when a revision is missing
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
        // A revision can delete and put one key. The previous pair is always that of the revision before.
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
   * Where in `events` an event stands that changes this key at this revision; undefined when there is none.
   *
   * @param from of several such events, the first of the same kind from this place on is meant
   */
  placeOf({ kind, kv }: WatchEvent, from = 0): number | undefined {
    const places = this.#places.get(`${kv.modRevision} ${kv.key}`)
    return places?.find((place) => place >= from && this.events[place]?.kind === kind) ?? places?.[0]
  }

  /** Where in `events` the first event stands at or after a revision. */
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

  /** Whether a watcher that knows of everything before `revision` is still to be told something. */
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
