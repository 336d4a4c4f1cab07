import type { Clock } from '@etcd-ts/platform'
import { isTlsRejection } from './dial-error.ts'

/** The pause is this part of the time for which attempts have failed, so it adds little to an outage of any length. */
const PAUSE_PER_OUTAGE = 1 / 4
/** The default election timeout. It bounds how long a network that has recovered stays unused. */
export const PAUSE_MAX_MS = 1000
/** Each rejection costs both members a TLS handshake, and it takes an operator to end them. */
const REJECTED_PAUSE_MAX_MS = 4000

/** Spaces out the attempts to reach another member for as long as they fail. */
export class Backoff {
  readonly #clock: Clock
  readonly #pauseMinMs: number
  #pauseMaxMs = PAUSE_MAX_MS
  #attemptedMs = -Infinity
  #failingSinceMs: number | undefined

  /** @param pauseMinMs the least time from the start of one attempt to that of the next, even without failures */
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

  /** An attempt starts. */
  attempt(): void {
    this.#attemptedMs = this.#clock.monotonicMs()
  }

  failed(error?: unknown): void {
    this.#pauseMaxMs = isTlsRejection(error) ? REJECTED_PAUSE_MAX_MS : PAUSE_MAX_MS
    this.#failingSinceMs ??= this.#clock.monotonicMs()
  }

  /** An attempt has succeeded, or there is reason to expect that the next one will. */
  reset(): void {
    this.#failingSinceMs = undefined
  }
}
