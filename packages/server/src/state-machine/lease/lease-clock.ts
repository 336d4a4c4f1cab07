import type { Clock } from '@etcd-ts/platform'

/** The time by which leases expire. It stands still while the member is paused or stalled, and so could not renew them. */
export class LeaseClock {
  readonly #clock: Clock
  readonly #gapMsMax: number
  #tickedMs: number
  #skippedMs = 0
  #isStalled = false

  /** @param gapMsMax the longest time between two ticks that is not a pause */
  constructor(clock: Clock, gapMsMax: number) {
    this.#clock = clock
    this.#gapMsMax = gapMsMax
    this.#tickedMs = clock.monotonicMs()
  }

  monotonicMs(): number {
    return this.#at(this.#clock.monotonicMs())
  }

  tick(isStalled: boolean): void {
    const nowMs = this.#clock.monotonicMs()
    this.#skippedMs = nowMs - this.#at(nowMs)
    this.#tickedMs = nowMs
    this.#isStalled = isStalled
  }

  /** After a pause, a renewal or an expiry may come before the next tick. */
  #at(nowMs: number): number {
    return Math.min(nowMs, this.#tickedMs + (this.#isStalled ? 0 : this.#gapMsMax)) - this.#skippedMs
  }
}
