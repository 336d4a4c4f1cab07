import type { Random } from '@etcd-ts/platform'

/**
 * A deterministic random generator: a seed gives the same sequence on every machine.
 *
 * The algorithm is sfc32 (Chris Doty-Humphrey's small fast counter, 128 bits of state). It is not cryptographically
 * secure.
 */
export class SeededRandom implements Random {
  readonly seed: number
  #a: number
  #b: number
  #c: number
  #counter: number

  /** @param seed an integer, of which the low 32 bits are used */
  constructor(seed: number) {
    this.seed = seed >>> 0
    this.#a = 0x9e3779b9
    this.#b = 0x243f6a88
    this.#c = this.seed
    this.#counter = 1
    // Discard the first outputs, which correlate with the seed.
    for (let i = 0; i < 16; i++) this.uint32()
  }

  /** An integer in `[0, 2^32)`. */
  uint32(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0
    this.#counter = (this.#counter + 1) | 0
    this.#a = this.#b ^ (this.#b >>> 9)
    this.#b = (this.#c + (this.#c << 3)) | 0
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0
    return sum >>> 0
  }

  /** A number in `[0, 1)` with 53 random bits. */
  fraction(): number {
    return ((this.uint32() >>> 5) * 0x4000000 + (this.uint32() >>> 6)) / 0x20000000000000
  }

  below(bound: number): number {
    return Math.floor(this.fraction() * bound)
  }

  bytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length)
    for (let i = 0; i < length; i++) bytes[i] = this.uint32() & 0xff
    return bytes
  }

  /** True with the given probability. */
  chance(probability: number): boolean {
    return this.fraction() < probability
  }

  /** An integer in `[low, high]`. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1)
  }

  /** One of `choices`, which must not be empty. */
  pick<T>(choices: readonly T[]): T {
    if (choices.length === 0) throw new RangeError('pick from an empty list')
    return choices[this.below(choices.length)] as T
  }

  /** One of the values, with a probability proportional to its weight. */
  weighted<T>(choices: readonly (readonly [weight: number, value: T])[]): T {
    let left = this.fraction() * choices.reduce((sum, [weight]) => sum + weight, 0)
    for (const [weight, value] of choices) {
      left -= weight
      if (left < 0) return value
    }
    return this.pick(choices)[1]
  }

  /** A new generator whose sequence depends on this one's state; use one per independent actor. */
  fork(): SeededRandom {
    return new SeededRandom(this.uint32())
  }
}
