/** At a million requests per second, a counter that starts below this takes at least four years to wrap. */
export const FIRST_COUNTER_LIMIT = 2 ** 47

/**
 * Generates request ids: 16 bits of the member id, as in etcd, followed by a 48-bit counter.
 *
 * Two members can have the same 16 bits. etcd seeds the counter from the wall clock, so the ranges of members that
 * start together overlap, and a clock that steps back repeats ids. Here the seed is random. Collisions remain
 * possible, which is why `Proposals.match` also compares the bytes.
 *
 * The hot path uses only the counter, which fits a number; `prefix` and `full` supply the rest.
 */
export class RequestIds {
  /** The low 16 bits of the member id, which are the high 16 bits of every request id. */
  readonly prefix: number
  #suffix: number

  constructor(memberId: bigint, firstCounter: number) {
    this.prefix = Number(memberId & 0xffffn)
    this.#suffix = firstCounter
  }

  /** Returns the counter of a new id. */
  next(): number {
    this.#suffix = (this.#suffix + 1) % 2 ** 48
    return this.#suffix
  }

  full(suffix: number): bigint {
    return (BigInt(this.prefix) << 48n) | BigInt(suffix)
  }

  /** The counter of `id`, or -1 if the id has another member's prefix. */
  suffixOf(id: bigint): number {
    return Number(id >> 48n) === this.prefix ? Number(id & 0xffffffffffffn) : -1
  }
}
