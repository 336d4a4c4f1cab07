import type { Clock, Timer } from '@etcd-ts/platform/clock'

export interface Sweepable {
  sweep(nowMs: number): void
}

/**
 * Runs the timeout checks of many connections on one timer. The timer exists only while there are connections, and
 * does not keep the process alive.
 */
export class Sweeper {
  readonly #intervalMs: number
  readonly #items = new Set<Sweepable>()
  readonly #clock: Clock
  #timer: Timer | undefined

  constructor(intervalMs: number, clock: Clock) {
    this.#clock = clock
    this.#intervalMs = intervalMs
  }

  add(item: Sweepable): void {
    this.#items.add(item)
    this.#timer ??= this.#arm()
  }

  #arm(): Timer {
    return this.#clock.setTimer(this.#intervalMs, () => {
      this.#timer = this.#arm()
      // `soon` runs after the I/O poll. A process that was suspended must read its sockets before it declares a
      // peer dead.
      this.#clock.soon(() => this.#sweep())
    })
  }

  delete(item: Sweepable): void {
    this.#items.delete(item)
    if (this.#items.size > 0) return
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const item of this.#items) item.sweep(nowMs)
  }
}
