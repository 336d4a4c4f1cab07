/** A latency histogram with a resolution of 10 µs. Values above 10 s are clamped. */
export class Latencies {
  #counts = new Uint32Array(1_000_001)
  #total = 0
  #sumMs = 0

  add(ms) {
    this.#counts[Math.min(1_000_000, Math.round(ms * 100))]++
    this.#sumMs += ms
    this.#total++
  }

  get meanUs() {
    return (this.#sumMs * 1000) / this.#total
  }

  /** @returns the `fraction` quantile, in microseconds */
  percentileUs(fraction) {
    let left = this.#total * fraction
    const index = this.#counts.findIndex((count) => (left -= count) <= 0)
    return index * 10
  }
}
