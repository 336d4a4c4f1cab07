/** The rate is computed over at most this many requests. */
const SAMPLES_MAX = 200
/** After this long without a request, the rate is reported as 0 and the window restarts. */
const IDLE_MS = 1000

/** Counts requests, and computes their recent rate for `/v2/stats`. */
export class RequestRate {
  count = 0
  /** Ring buffers with the arrival time and size of the latest requests. */
  readonly #times = new Float64Array(SAMPLES_MAX)
  readonly #sizes = new Float64Array(SAMPLES_MAX)
  #samples = 0
  #newest = -1

  record(sizeBytes: number, nowMs: number): void {
    this.count++
    if (this.#isIdle(nowMs)) this.#samples = 0
    this.#newest = (this.#newest + 1) % SAMPLES_MAX
    this.#times[this.#newest] = nowMs
    this.#sizes[this.#newest] = sizeBytes
    if (this.#samples < SAMPLES_MAX) this.#samples++
  }

  /** Requests and bytes per second; both are 0 when idle or with fewer than two samples. */
  perSecond(nowMs: number): { readonly requests: number; readonly bytes: number } {
    if (this.#samples < 2 || this.#isIdle(nowMs)) return { requests: 0, bytes: 0 }
    const oldest = (this.#newest - this.#samples + 1 + SAMPLES_MAX) % SAMPLES_MAX
    const seconds = ((this.#times[this.#newest] ?? 0) - (this.#times[oldest] ?? 0)) / 1000
    if (seconds === 0) return { requests: 0, bytes: 0 }
    let bytes = 0
    for (let i = 0; i < this.#samples; i++) bytes += this.#sizes[(oldest + i) % SAMPLES_MAX] ?? 0
    return { requests: this.#samples / seconds, bytes: bytes / seconds }
  }

  #isIdle(nowMs: number): boolean {
    return this.#samples > 0 && nowMs - (this.#times[this.#newest] ?? 0) > IDLE_MS
  }
}

/** Latency statistics for appends to one follower, in milliseconds. */
export class AppendLatency {
  successes = 0
  failures = 0
  current = 0
  /** etcd reports this value until the first sample. */
  minimum = 2 ** 63
  maximum = 0
  #sum = 0
  #sumOfSquares = 0

  succeeded(tookMs: number): void {
    this.successes++
    this.current = tookMs
    this.#sum += tookMs
    this.#sumOfSquares += tookMs * tookMs
    if (tookMs < this.minimum) this.minimum = tookMs
    if (tookMs > this.maximum) this.maximum = tookMs
  }

  get average(): number {
    return this.successes === 0 ? 0 : this.#sum / this.successes
  }

  get standardDeviation(): number {
    if (this.successes === 0) return 0
    return Math.sqrt(Math.max(0, this.#sumOfSquares / this.successes - this.average ** 2))
  }
}
