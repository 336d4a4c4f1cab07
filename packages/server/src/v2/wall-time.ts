import type { Clock } from '@etcd-ts/platform'

const NS_PER_MS = 1_000_000
/** The rest of a millisecond is left for times that would otherwise be equal. */
const FRACTION_NS_MAX = 900_000

/**
 * Times of day in nanoseconds since the epoch, no two of them equal. Members of etcd expire keys that end at the same moment
 * in no certain order, and the order decides the indexes. The wall clock has only milliseconds, so the digits below come from
 * the monotonic clock, and are arbitrary. They lie within the last full millisecond: no time is ahead of the clock.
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

/** The time of day in nanoseconds since the epoch, as exact as the clock. */
export function wallNs(clock: Clock): bigint {
  return BigInt(Math.round(clock.wallMs() * 1000)) * 1000n
}
