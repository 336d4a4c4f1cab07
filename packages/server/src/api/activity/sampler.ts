/** After this many samples in a second, the mean distance between samples doubles. */
const SAMPLES_PER_STRIDE = 64
/** The mean distance is at most this part of the second's requests so far, or a quiet second after a burst is missed. */
const STRIDE_SHARE_MAX = 1 / 8

/**
 * Picks the requests to look at, which bounds both the cost of the samples and the memory for them. It takes all of up
 * to 64 requests per second, about 150 per second of a steady load, and 700 of a sudden 100,000.
 */
export class Sampler {
  #taken = 0
  /** The sum of the weights of this second's samples. */
  #seen = 0
  #firstStride = 1
  /** The distance from the last sample to the next. */
  #gap = 1
  #left = 1
  /** A linear congruential generator. A fixed distance could always hit the same one of two alternating clients. */
  #seed = 1

  /** Counts a request. @returns how many requests it stands for; 0 if it is not in the sample */
  next(): number {
    return --this.#left > 0 ? 0 : this.#take()
  }

  nextSecond(): void {
    this.#firstStride = Math.max(1, Math.floor(this.#seen / (2 * SAMPLES_PER_STRIDE)))
    this.#taken = this.#seen = 0
    this.#left = this.#gap = 1
  }

  #take(): number {
    const weight = this.#gap
    this.#seen += weight
    let stride = Math.ceil(this.#seen * STRIDE_SHARE_MAX)
    if (stride >= this.#firstStride)
      stride = this.#firstStride << Math.floor(++this.#taken / SAMPLES_PER_STRIDE)
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) | 0
    this.#left = this.#gap = 1 + ((this.#seed >>> 8) % (2 * stride - 1))
    return weight
  }
}
