import type { Clock, Timer } from './clock.ts'

interface Pending {
  readonly dueMs: number
  readonly order: number
  /** Undefined once cancelled. */
  run: (() => void) | undefined
}

function isBefore(a: Pending, b: Pending): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order)
}

/**
 * A simulated clock that advances only when a test tells it to.
 *
 * Timers fire in order of due time, with ties broken by creation order. Wall time advances with monotonic time, and
 * `stepWall` makes it jump, as an operator or NTP would.
 */
export class SimClock implements Clock {
  #nowMs = 0
  #wallOffsetMs: number
  #order = 0
  /** A binary min-heap, ordered by `isBefore`. */
  readonly #pending: Pending[] = []

  constructor(wallStartMs = Date.UTC(2026, 0, 1)) {
    this.#wallOffsetMs = wallStartMs
  }

  wallMs(): number {
    return Math.floor(this.#nowMs + this.#wallOffsetMs)
  }

  monotonicMs(): number {
    return this.#nowMs
  }

  /** Shifts wall time by `deltaMs`, in either direction. Monotonic time and timers are unaffected. */
  stepWall(deltaMs: number): void {
    this.#wallOffsetMs += deltaMs
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const pending: Pending = { dueMs: this.#nowMs + Math.max(0, delayMs), order: this.#order++, run }
    this.#push(pending)
    return {
      cancel: () => {
        pending.run = undefined
      },
    }
  }

  soon(run: () => void): void {
    this.setTimer(0, run)
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      if (signal?.aborted) {
        resolve(false)
        return
      }
      const timer = this.setTimer(delayMs, () => {
        signal?.removeEventListener('abort', onAbort)
        resolve(true)
      })
      const onAbort = (): void => {
        timer.cancel()
        resolve(false)
      }
      signal?.addEventListener('abort', onAbort, { once: true })
    })
  }

  /** Milliseconds until the next timer is due, or undefined when none is set. */
  untilNextMs(): number | undefined {
    const next = this.#next()
    return next === undefined ? undefined : next.dueMs - this.#nowMs
  }

  /**
   * Advances time by `deltaMs`, and fires each timer at its due time. Microtasks run between timers, so a loop that
   * sleeps repeatedly is woken repeatedly within one call.
   */
  async advance(deltaMs: number): Promise<void> {
    const untilMs = this.#nowMs + deltaMs
    for (;;) {
      const next = this.#next()
      if (next === undefined || next.dueMs > untilMs) break
      this.#nowMs = Math.max(this.#nowMs, next.dueMs)
      this.#pop()
      next.run?.()
      await this.settled()
    }
    this.#nowMs = untilMs
    await this.settled()
  }

  /** Resolves once the microtask queue is empty. */
  protected settled(): Promise<void> {
    return new Promise((resolve) => setImmediate(resolve))
  }

  #next(): Pending | undefined {
    while (this.#pending[0] !== undefined && this.#pending[0].run === undefined) this.#pop()
    return this.#pending[0]
  }

  #push(pending: Pending): void {
    const heap = this.#pending
    let at = heap.length
    while (at > 0) {
      const above = (at - 1) >> 1
      if (!isBefore(pending, heap[above]!)) break
      heap[at] = heap[above]!
      at = above
    }
    heap[at] = pending
  }

  #pop(): void {
    const heap = this.#pending
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return
    let at = 0
    for (;;) {
      let below = 2 * at + 1
      if (below + 1 < heap.length && isBefore(heap[below + 1]!, heap[below]!)) below++
      if (below >= heap.length || !isBefore(heap[below]!, last)) break
      heap[at] = heap[below]!
      at = below
    }
    heap[at] = last
  }
}
