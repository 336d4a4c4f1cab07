import type { Clock } from '@etcd-ts/platform/clock'

/**
 * How long connections may handle their input in one event-loop iteration: once for new reads, and once for those that
 * have waited. Waiting costs a copy and two system calls, so this is more than a thousand small requests need.
 */
const ITERATION_MS = 20
/** The time counts from this read on, so that a quiet server does not schedule a callback for each request. */
const FIRST_TIMED_READ = 16

/**
 * Bounds the time that one event-loop iteration spends on requests. Node reads every ready socket before it runs a
 * timer, so thousands of clients that reconnect together would otherwise delay heartbeats until an election starts.
 */
export class ReadTurns {
  #reads = 0
  #endMs = Infinity
  #isScheduled = false
  /** In the order of their turns. */
  readonly #waiting: (() => void)[] = []
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Counts a read.
   *
   * @param nowMs monotonic time
   * @returns whether it may be handled now. Otherwise its connection must `wait`
   */
  admits(nowMs: number): boolean {
    if (++this.#reads === FIRST_TIMED_READ) {
      this.#endMs = nowMs + ITERATION_MS
      this.#schedule()
    }
    return nowMs < this.#endMs
  }

  /** Calls `resume` after the reads of this or a later iteration, and after those that have waited longer. */
  wait(resume: () => void): void {
    this.#waiting.push(resume)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(this.#endIteration)
  }

  readonly #endIteration = (): void => {
    this.#isScheduled = false
    this.#reads = 0
    this.#endMs = Infinity
    const waiting = this.#waiting
    // A connection that waits again gets its next turn in a later iteration.
    const count = waiting.length
    if (count === 0) return
    const endMs = this.#clock.monotonicMs() + ITERATION_MS
    let served = 0
    do waiting[served++]!()
    while (served < count && this.#clock.monotonicMs() < endMs)
    waiting.splice(0, served)
    if (waiting.length > 0) this.#schedule()
  }
}
