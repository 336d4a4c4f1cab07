const SUFFIX_VALUES = 2 ** 48

/**
 * Makes the ids of proposals: 16 bits of the member's id, then a 48-bit counter. It begins at the start time of the process
 * (40 bits of milliseconds, 8 bits zero), so that no other member and no later run repeats an id.
 *
 * On the hot path only the counter is used, a plain number; `prefix` and `full` add the rest.
 */
export class RequestIds {
  /** The low 16 bits of the member id, the high 16 bits of every id. */
  readonly prefix: number
  #suffix: number

  constructor(memberId: bigint, startWallMs: number) {
    this.prefix = Number(memberId & 0xffffn)
    this.#suffix = (startWallMs % 2 ** 40) * 256
  }

  /** The next id's counter. */
  next(): number {
    this.#suffix = (this.#suffix + 1) % SUFFIX_VALUES
    return this.#suffix
  }

  /** The whole id of a counter. */
  full(suffix: number): bigint {
    return (BigInt(this.prefix) << 48n) | BigInt(suffix)
  }

  /** The counter of `id`, or -1 when another member has made it. */
  suffixOf(id: bigint): number {
    return Number(id >> 48n) === this.prefix ? Number(id & 0xffffffffffffn) : -1
  }
}
