import type { Histogram } from './histogram.ts'

/** An unchanging copy of histogram buckets, from which the percentiles of an interval can be estimated. */
export class Distribution {
  readonly #bounds: Float64Array
  readonly #counts: readonly number[]

  private constructor(bounds: Float64Array, counts: readonly number[]) {
    this.#bounds = bounds
    this.#counts = counts
  }

  /** The sum of one or more histograms with the same bounds. */
  static of(histograms: readonly Histogram[]): Distribution {
    const { bounds, counts } = histograms[0]!
    const sums = new Array<number>(counts.length).fill(0)
    for (const histogram of histograms)
      for (let at = 0; at < sums.length; at++) sums[at]! += histogram.counts[at]!
    return new Distribution(bounds, sums)
  }

  get count(): number {
    return this.#counts.reduce((sum, count) => sum + count)
  }

  /** What has been observed after the `earlier` copy was made. */
  since(earlier: Distribution): Distribution {
    return new Distribution(
      this.#bounds,
      this.#counts.map((count, at) => count - earlier.#counts[at]!),
    )
  }

  /**
   * Interpolates within a bucket, like Prometheus's `histogram_quantile`.
   *
   * @returns 0 if there are no observations, and at most the last bound
   */
  quantile(fraction: number): number {
    let rank = fraction * this.count
    if (rank === 0) return 0
    let lower = 0
    for (const [at, upper] of this.#bounds.entries()) {
      const count = this.#counts[at]!
      if (rank <= count) return lower + ((upper - lower) * rank) / count
      rank -= count
      lower = upper
    }
    return lower
  }
}
