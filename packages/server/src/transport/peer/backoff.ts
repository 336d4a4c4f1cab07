import type { Clock } from '@etcd-ts/platform'
import { isTlsRejection } from './dial-error.ts'

/** The delay is this fraction of the outage so far, so backoff extends any outage by at most that fraction. */
const PAUSE_PER_OUTAGE = 1 / 4
/** Equal to the default election timeout. Bounds how long a recovered network stays unused. */
export const PAUSE_MAX_MS = 1000
/**
 * Longer after a TLS rejection: each attempt costs both members a handshake, and only an operator can fix the cause.
 */
const REJECTED_PAUSE_MAX_MS = 4000

export class Backoff {
  readonly #clock: Clock
  readonly #pauseMinMs: number
  #pauseMaxMs = PAUSE_MAX_MS
  #attemptedMs = -Infinity
  #failingSinceMs: number | undefined

  /** @param pauseMinMs minimum time between the starts of two attempts, even if none has failed */
  constructor(clock: Clock, pauseMinMs = 0) {
    this.#clock = clock
    this.#pauseMinMs = pauseMinMs
  }

  /** Time until the next attempt may start; 0 if it may start now. */
  get waitMs(): number {
    const outageMs = this.#failingSinceMs === undefined ? 0 : this.#attemptedMs - this.#failingSinceMs
    const pauseMs = Math.max(this.#pauseMinMs, Math.min(outageMs * PAUSE_PER_OUTAGE, this.#pauseMaxMs))
    return Math.max(0, this.#attemptedMs + pauseMs - this.#clock.monotonicMs())
  }

  attempt(): void {
    this.#attemptedMs = this.#clock.monotonicMs()
  }

  failed(error?: unknown): void {
    this.#pauseMaxMs = isTlsRejection(error) ? REJECTED_PAUSE_MAX_MS : PAUSE_MAX_MS
    this.#failingSinceMs ??= this.#clock.monotonicMs()
  }

  /** Call after a success, or when there is evidence that the peer is reachable again. */
  reset(): void {
    this.#failingSinceMs = undefined
  }
}
