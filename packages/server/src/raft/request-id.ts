/** Counters start below this. So they ascend for four years, at a million requests a second, before they wrap. */
export const FIRST_COUNTER_LIMIT = 2 ** 47

/**
 * Makes the ids of proposals: 16 bits of the member's id, as in etcd, then a 48-bit counter.
 *
 * Two members can share those 16 bits. etcd starts the counter at the time of day, so the counters of members that start together
 * cross, and a clock that steps back repeats them. Here it starts at a random number. An id alone still proves nothing: see
 * `Proposals.match`.
 *
 * On the hot path only the counter is used, a plain number; `prefix` and `full` add the rest.
 */
export class RequestIds {
  /** The low 16 bits of the member id, the high 16 bits of every id. */
  readonly prefix: number
  #suffix: number

  constructor(memberId: bigint, firstCounter: number) {
    this.prefix = Number(memberId & 0xffffn)
    this.#suffix = firstCounter
  }

  /** The next id's counter. */
  next(): number {
    this.#suffix = (this.#suffix + 1) % 2 ** 48
    return this.#suffix
  }

  /** The whole id of a counter. */
  full(suffix: number): bigint {
    return (BigInt(this.prefix) << 48n) | BigInt(suffix)
  }

  /** The counter of `id`, or -1 when its prefix is not that of this member. */
  suffixOf(id: bigint): number {
    return Number(id >> 48n) === this.prefix ? Number(id & 0xffffffffffffn) : -1
  }
}
