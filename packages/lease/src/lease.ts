const NO_KEYS: readonly string[] = []

/** Several keys, and two between which they lie. */
interface Keys {
  readonly names: Set<string>
  first: string
  last: string
}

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
  /** One character per byte. Most leases have one key at most, which needs no set. */
  #keys: Keys | string | undefined

  constructor(id: bigint, ttl: number) {
    this.id = id
    this.ttl = ttl
  }

  /** Seconds that it lives for from the moment that a leader takes over. */
  get lifeSeconds(): number {
    return this.remainingTtl > 0 ? this.remainingTtl : this.ttl
  }

  attach(key: string): void {
    if (this.#keys === undefined || this.#keys === key) this.#keys = key
    else {
      if (typeof this.#keys === 'string') {
        const only = this.#keys
        this.#keys = { names: new Set([only]), first: only, last: only }
      }
      this.#keys.names.add(key)
      if (key < this.#keys.first) this.#keys.first = key
      else if (key > this.#keys.last) this.#keys.last = key
    }
  }

  detach(key: string): void {
    if (this.#keys === key) this.#keys = undefined
    else if (typeof this.#keys === 'object') this.#keys.names.delete(key)
  }

  get keyCount(): number {
    if (this.#keys === undefined) return 0
    return typeof this.#keys === 'string' ? 1 : this.#keys.names.size
  }

  /** In no particular order, one character per byte. */
  keys(): Iterable<string> {
    if (this.#keys === undefined) return NO_KEYS
    return typeof this.#keys === 'string' ? [this.#keys] : this.#keys.names
  }

  /** Two keys between which all keys lie, or which they are; undefined without keys. */
  span(): { readonly first: string; readonly last: string } | undefined {
    if (typeof this.#keys === 'string') return { first: this.#keys, last: this.#keys }
    return this.#keys === undefined || this.#keys.names.size === 0 ? undefined : this.#keys
  }
}
