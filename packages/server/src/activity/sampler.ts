/** After this many samples, the mean distance between samples doubles. */
const SAMPLES_PER_STRIDE = 64

/**
 * Picks the requests to look at. It takes the first ones after each `restart`, and then ever fewer: about 700 of
 * 100,000, and 900 of a million. That bounds both the cost of the samples and the memory for them.
 */
export class Sampler {
  #taken = 0
  /** The distance from the last sample to the next. */
  #gap = 1
  #left = 1
  /** A linear congruential generator. A fixed distance could always hit the same one of two alternating clients. */
  #seed = 1

  /** Counts a request. @returns how many requests it stands for; 0 if it is not in the sample */
  next(): number {
    if (--this.#left > 0) return 0
    const weight = this.#gap
    const stride = 2 ** Math.floor(++this.#taken / SAMPLES_PER_STRIDE)
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) | 0
    this.#left = this.#gap = 1 + ((this.#seed >>> 8) % (2 * stride - 1))
    return weight
  }

  restart(): void {
    this.#taken = 0
    this.#left = this.#gap = 1
  }
}
