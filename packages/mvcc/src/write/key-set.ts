import { isOpenEnd } from '@etcd-ts/api'
import { SortedMap, latin1 } from '@etcd-ts/platform'

/** A key or a range, as in a request. */
interface Keys {
  readonly key: Uint8Array
  readonly rangeEnd?: Uint8Array
}

/** Sorts after every latin1 string. */
const NO_END = '\u0100'

export function compareKeys(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/** A union of keys and ranges. */
export class KeySet {
  /** The start of each range by its exclusive end. Invariant: the ranges are disjoint and not empty. */
  readonly #starts = new SortedMap<string, { start: string }>(compareKeys)

  add(keys: Keys): void {
    const [from, to] = boundsOf(keys)
    if (from >= to) return
    // Stored bounds are never compared with each other: they may be far longer than the new ones.
    const first = this.#firstAfter(from)
    const start = first !== undefined && first.start < from ? first.start : from
    const last = this.#firstAfter(to)
    this.#starts.deleteRange(`${from}\0`, `${to}\0`)
    if (last !== undefined && last.start < to) last.start = start
    else this.#starts.set(to, { start })
  }

  intersects(keys: Keys): boolean {
    const [from, to] = boundsOf(keys)
    return from < to && (this.#firstAfter(from)?.start ?? to) < to
  }

  /** The first range that ends after `key`. */
  #firstAfter(key: string): { start: string } | undefined {
    const [entry] = this.#starts.entries(`${key}\0`)
    return entry?.[1]
  }
}

function boundsOf({ key, rangeEnd }: Keys): [from: string, to: string] {
  const from = latin1(key)
  if (rangeEnd === undefined || rangeEnd.length === 0) return [from, `${from}\0`]
  return [from, isOpenEnd(rangeEnd) ? NO_END : latin1(rangeEnd)]
}
