import type { Clock } from '@etcd-ts/platform'

const NS_PER_MS = 1_000_000
/** The last 100 µs of each millisecond are reserved for breaking ties. */
const FRACTION_NS_MAX = 900_000

/**
 * Generates unique wall-clock timestamps, in nanoseconds since the epoch.
 *
 * etcd expires keys with equal expiration times in an unspecified order, and that order determines their indexes, so
 * ties could make members diverge. The wall clock has millisecond resolution; the lower digits come from the
 * monotonic clock and are arbitrary. Timestamps fall in the previous millisecond, so they are not ahead of the clock.
 */
export class UniqueTimes {
  readonly #clock: Clock
  #last = 0n

  constructor(clock: Clock) {
    this.#clock = clock
  }

  nextNs(): bigint {
    const fraction = Math.floor((this.#clock.monotonicMs() % 1) * FRACTION_NS_MAX)
    const nowNs = BigInt(Math.floor(this.#clock.wallMs()) - 1) * BigInt(NS_PER_MS) + BigInt(fraction)
    this.#last = nowNs > this.#last || this.#last - nowNs > BigInt(NS_PER_MS) ? nowNs : this.#last + 1n
    return this.#last
  }
}

/** The wall-clock time in nanoseconds since the epoch, at the clock's resolution. */
export function wallNs(clock: Clock): bigint {
  return BigInt(Math.round(clock.wallMs() * 1000)) * 1000n
}
