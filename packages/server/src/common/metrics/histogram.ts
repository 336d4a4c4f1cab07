/** Resolves latencies down to 1/16 of the first published bound. */
export const FINER_BUCKETS = 4

/** A histogram with fixed buckets, cheap enough to update on every request. */
export class Histogram {
  /** Inclusive upper bounds, ascending. Values above the last bound fall into an extra overflow bucket. */
  readonly bounds: Float64Array
  /** Non-cumulative count per bucket, with the overflow bucket last. */
  readonly counts: Float64Array
  /** The number of leading buckets that the metrics page leaves out. */
  readonly unpublished: number
  sum = 0

  /**
   * @param unpublished how many buckets to add below the first bound, each half as wide as the next. The published
   * bounds must be etcd's, which are too coarse for the percentiles of `etcdctl top`.
   */
  constructor(bounds: readonly number[], unpublished = 0) {
    const finer = exponentialBounds(bounds[0]! / 2 ** unpublished, 2, unpublished)
    this.bounds = Float64Array.from([...finer, ...bounds])
    this.counts = new Float64Array(this.bounds.length + 1)
    this.unpublished = unpublished
  }

  observe(value: number): void {
    const { bounds } = this
    let at = 0
    // Most observations fall into the first few buckets, so a linear scan beats a binary search.
    while (at < bounds.length && value > (bounds[at] ?? 0)) at++
    this.counts[at] = (this.counts[at] ?? 0) + 1
    this.sum += value
  }
}

/** Returns `count` bounds from `start`, each `factor` times the previous one. */
export function exponentialBounds(start: number, factor: number, count: number): readonly number[] {
  // Rounding to 12 digits removes floating-point error, which would otherwise appear in the `le` label.
  return Array.from({ length: count }, (_, index) => Number((start * factor ** index).toPrecision(12)))
}
