/** The number of leases that etcd revokes per second. With fewer in total, no spreading is needed. */
const SPREAD_FROM = 1000
/** Three quarters of that rate, leaving the rest for leases that expire normally. */
const PER_SECOND_MAX = 750

/**
 * Delays expiries so that only a bounded number fall into each second. A new leader restarts every TTL, so leases
 * with equal TTLs would otherwise all expire together.
 */
export class ExpirySpread {
  readonly #isNeeded: boolean
  readonly #counts = new Map<number, number>()
  /** Maps a full second to a later candidate. `#firstFree` compresses the chains. */
  readonly #later = new Map<number, number>()

  constructor(leases: number) {
    this.#isNeeded = leases >= SPREAD_FROM
  }

  /** Reserves an expiry time at or after `expiryMs`. */
  place(expiryMs: number): number {
    if (!this.#isNeeded) return expiryMs
    const wanted = Math.floor(expiryMs / 1000)
    const second = this.#firstFree(wanted)
    const count = (this.#counts.get(second) ?? 0) + 1
    this.#counts.set(second, count)
    if (count >= PER_SECOND_MAX) this.#later.set(second, second + 1)
    return expiryMs + (second - wanted) * 1000
  }

  #firstFree(second: number): number {
    const passed: number[] = []
    for (let next = this.#later.get(second); next !== undefined; next = this.#later.get(second)) {
      passed.push(second)
      second = next
    }
    for (const full of passed) this.#later.set(full, second)
    return second
  }
}
