import type { Clock } from '@etcd-ts/platform/clock'
import { perClock } from './per-clock.ts'

/** Buffered response bytes that all connections together may send per event-loop iteration. */
const ITERATION_BYTES_MAX = 256 * 1024

interface Pump {
  pump(): void
}

/**
 * Bounds the time that one event-loop iteration spends on writing buffered responses. The kernel accepts megabytes at
 * a time for a fast reader, and copying them would delay every other request.
 */
export class WriteQuota {
  #leftBytes = ITERATION_BYTES_MAX
  #isRefillScheduled = false
  readonly #waiting = new Set<Pump>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether this iteration's quota is used up. If so, `pump` is called in the next iteration. */
  isExhausted(pump: Pump): boolean {
    if (this.#leftBytes > 0) return false
    this.#waiting.add(pump)
    return true
  }

  spend(bytes: number): void {
    this.#leftBytes -= bytes
    if (this.#isRefillScheduled) return
    this.#isRefillScheduled = true
    this.#clock.soon(this.#refill)
  }

  readonly #refill = (): void => {
    this.#isRefillScheduled = false
    this.#leftBytes = ITERATION_BYTES_MAX
    // One that uses up the quota queues again, behind those that have not had their turn.
    for (const pump of this.#waiting) {
      if (this.#leftBytes <= 0) return
      this.#waiting.delete(pump)
      pump.pump()
    }
  }
}

export const writeQuotaOf = perClock(WriteQuota)
