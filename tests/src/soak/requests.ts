import { createHistogram } from 'node:perf_hooks'

const DEADLINE_EXCEEDED = 4
const UNAVAILABLE = 14

/** The timeout of a request. It outlasts an election. */
export const LIMITS = { timeoutMs: 5_000 }

/** The requests since the previous sample. */
export interface Interval {
  readonly succeeded: number
  readonly failed: number
  /** Includes the requests that failed. */
  readonly p99Ms: number
}

/** Whether a client must expect this error while members fail. */
function isOutage(error: unknown): error is Error {
  const { code } = error as { code?: unknown }
  return code === UNAVAILABLE || code === DEADLINE_EXCEEDED
}

/** Counts and times requests. */
export class Requests {
  readonly #latencyUs = createHistogram()
  readonly #failures = new Map<string, number>()
  #failedInInterval = 0
  #succeeded = 0

  /**
   * @returns the response, or undefined after an outage, when a write may or may not have been applied
   * @throws any other error
   */
  async send<Response>(request: () => Promise<Response>): Promise<Response | undefined> {
    const startMs = performance.now()
    try {
      const response = await request()
      this.#succeeded++
      return response
    } catch (error) {
      this.noteOutage(error)
      this.#failedInInterval++
      return undefined
    } finally {
      this.#latencyUs.record(Math.ceil((performance.now() - startMs) * 1000))
    }
  }

  /** Counts an error that a client must expect while members fail. @throws any other error */
  noteOutage(error: unknown): void {
    if (!isOutage(error)) throw error
    // Addresses would make every message different.
    this.noteFailure(error.message.replace(/\d+/g, 'N'))
  }

  /** Counts a failure for the summary. */
  noteFailure(text: string): void {
    this.#failures.set(text, (this.#failures.get(text) ?? 0) + 1)
  }

  /** Ends the current interval. */
  takeInterval(): Interval {
    const failed = this.#failedInInterval
    const interval = {
      succeeded: this.#latencyUs.count - failed,
      failed,
      p99Ms: this.#latencyUs.percentile(99) / 1000,
    }
    this.#latencyUs.reset()
    this.#failedInInterval = 0
    return interval
  }

  get hasFailures(): boolean {
    return this.#failures.size > 0
  }

  summary(): string {
    const failures = [...this.#failures].map(([text, count]) => `\n  ${count} failed: ${text}`)
    return `${this.#succeeded} requests succeeded${failures.join('')}`
  }
}
