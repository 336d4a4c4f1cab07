import { SortedMap } from '@etcd-ts/platform'

/** Stands for no lease in a put. In a grant it asks the member to choose an id. */
export const LEASE_ID_NONE = 0n

/** A lease: an id, a life, and the keys that end with it. */
export class Lease {
  readonly id: bigint
  /** Seconds granted. */
  readonly ttl: number
  /** Seconds that were left at the last checkpoint, 0 without one. */
  remainingTtl = 0
  /** A checkpoint is on its way through the log: what it will set is not in `remainingTtl` yet. */
  isCheckpointing = false
  /** The leadership for which its clock was started: what follows belongs to that one. */
  reign = 0
  /** Monotonic time at which it ends. */
  expiryMs = Infinity
  /** Monotonic time at which it is looked at, its expiry or earlier, and its place among those that are; see `DueHeap`. */
  dueMs = 0
  place = 0
  /** One character per byte. Most leases have one key at most, which needs no map. */
  #keys: SortedMap<string, undefined> | string | undefined

  constructor(id: bigint, ttl: number) {
    this.id = id
    this.ttl = ttl
  }

  /** Seconds that it lives for from the moment that a leader takes over. */
  get lifeSeconds(): number {
    return this.remainingTtl > 0 ? this.remainingTtl : this.ttl
  }

  attach(key: string): void {
    if (this.#keys === undefined || this.#keys === key) {
      this.#keys = key
      return
    }
    if (typeof this.#keys === 'string') {
      const only = this.#keys
      this.#keys = new SortedMap(compare)
      this.#keys.set(only, undefined)
    }
    this.#keys.set(key, undefined)
  }

  detach(key: string): void {
    if (this.#keys === key) this.#keys = undefined
    else if (typeof this.#keys === 'object') this.#keys.delete(key)
  }

  /** Detaches the keys of `[from, to)`. @param to undefined for no upper end */
  detachRange(from: string, to: string | undefined): void {
    const keys = this.#keys
    if (typeof keys === 'object') keys.deleteRange(from, to)
    else if (keys !== undefined && keys >= from && (to === undefined || keys < to)) this.#keys = undefined
  }

  get keyCount(): number {
    if (this.#keys === undefined) return 0
    return typeof this.#keys === 'string' ? 1 : this.#keys.size
  }

  /** The keys in order, one character per byte. Those that are attached or detached after the first one make no difference. */
  *keys(): Iterable<string> {
    for (const run of this.keyRuns()) yield* run
  }

  /** The same as `keys`, in runs of up to 128. */
  keyRuns(): Iterable<readonly string[]> {
    if (typeof this.#keys === 'object') return this.#keys.copy().keyRuns()
    return this.#keys === undefined ? [] : [[this.#keys]]
  }

  /** The first key and the last one; undefined without keys. */
  span(): { readonly first: string; readonly last: string } | undefined {
    const keys = this.#keys
    if (typeof keys === 'string') return { first: keys, last: keys }
    return keys === undefined || keys.size === 0 ? undefined : { first: keys.firstKey!, last: keys.lastKey! }
  }
}

function compare(a: string, b: string): number {
  return a > b ? 1 : a === b ? 0 : -1
}
