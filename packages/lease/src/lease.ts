import { SortedMap } from '@etcd-ts/platform'

/** In a put, means no lease. In a grant, lets the server choose the id. */
export const LEASE_ID_NONE = 0n

/** A TTL and a set of keys that are deleted when the lease expires or is revoked. */
export class Lease {
  readonly id: bigint
  /** Granted TTL, in seconds. */
  readonly ttl: number
  /** Remaining TTL at the last checkpoint, in seconds; 0 if there is none. */
  remainingTtl = 0
  /**
   * Other members may have a checkpoint that `remainingTtl` does not reflect: one that has been proposed but not applied,
   * or one that was only in memory when this member loaded the lease.
   */
  mayHaveCheckpoint = false
  /**
   * The lease's row holds a checkpoint. A renewal must clear it even while checkpoints are not persisted, as after a
   * downgrade, or it would shorten the lease once they are again.
   */
  hasStoredCheckpoint = false
  /** The lessor epoch in which the timer was started. The fields below are valid only during that epoch. */
  epoch = 0
  /** Monotonic time of expiry. */
  expiryMs = Infinity
  /** Heap key and position; see `DueHeap`. Until the lease expires, `dueMs <= expiryMs`. */
  dueMs = 0
  heapIndex = 0
  /** Keys as latin1 strings. Most leases have at most one key, which is stored without a map. */
  #keys: SortedMap<string, undefined> | string | undefined

  constructor(id: bigint, ttl: number) {
    this.id = id
    this.ttl = ttl
  }

  /** The TTL that a new leader restarts: the checkpointed remainder if there is one, otherwise the full TTL. */
  get restartTtl(): number {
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

  /** Detaches the keys in `[from, to)`. @param to undefined means unbounded */
  detachRange(from: string, to: string | undefined): void {
    const keys = this.#keys
    if (typeof keys === 'object') keys.deleteRange(from, to)
    else if (keys !== undefined && keys >= from && (to === undefined || keys < to)) this.#keys = undefined
  }

  get keyCount(): number {
    if (this.#keys === undefined) return 0
    return typeof this.#keys === 'string' ? 1 : this.#keys.size
  }

  /** The keys in order, as latin1 strings. Iterates over a snapshot taken when the first key is requested. */
  *keys(): Iterable<string> {
    for (const run of this.keyRuns()) yield* run
  }

  /** Like `keys`, in sorted runs of up to 128. */
  keyRuns(): Iterable<readonly string[]> {
    if (typeof this.#keys === 'object') return this.#keys.copy().keyRuns()
    return this.#keys === undefined ? [] : [[this.#keys]]
  }

  /** The smallest and the largest key, or undefined if there are none. */
  span(): { readonly first: string; readonly last: string } | undefined {
    const keys = this.#keys
    if (typeof keys === 'string') return { first: keys, last: keys }
    return keys === undefined || keys.size === 0 ? undefined : { first: keys.firstKey!, last: keys.lastKey! }
  }
}

function compare(a: string, b: string): number {
  return a > b ? 1 : a === b ? 0 : -1
}
