import type { Clock, Timer } from '@etcd-ts/platform'

/**
 * An idle timeout. `renew` is cheap enough to call for every chunk: it only records the time, and the timer re-arms
 * itself if it fires early.
 */
export class Deadline {
  readonly #clock: Clock
  readonly #idleMs: number
  readonly #onExpired: () => void
  #lastMs: number
  #timer: Timer | undefined

  constructor(clock: Clock, idleMs: number, onExpired: () => void) {
    this.#clock = clock
    this.#idleMs = idleMs
    this.#onExpired = onExpired
    this.#lastMs = clock.monotonicMs()
    this.#arm(idleMs)
  }

  renew(): void {
    this.#lastMs = this.#clock.monotonicMs()
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #arm(delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, () => {
      if (this.#remainingMs() > 0) this.#arm(this.#remainingMs())
      else {
        // After the process was paused, timers fire before pending I/O is delivered. Let that I/O renew the deadline
        // first.
        this.#clock.soon(() => this.#expire())
      }
    })
  }

  #expire(): void {
    if (this.#timer === undefined) return
    if (this.#remainingMs() > 0) {
      this.#arm(this.#remainingMs())
      return
    }
    this.#timer = undefined
    this.#onExpired()
  }

  #remainingMs(): number {
    return this.#lastMs + this.#idleMs - this.#clock.monotonicMs()
  }
}
