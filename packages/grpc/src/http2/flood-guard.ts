import type { Clock } from '@etcd-ts/platform/clock'
import { FloodCredit, type Limits } from './limits.ts'

/**
 * Rate-limits frames that are cheap to send but cost us work: RST_STREAM, PING, SETTINGS, empty DATA (RFC 9113,
 * 10.5). Each connection pays for them from a token bucket that is refilled by time, by its calls and by our
 * responses. An empty bucket closes the connection with ENHANCE_YOUR_CALM.
 */
export class FloodGuard {
  readonly frames: Balance
  /** Streams reset right after opening. A separate bucket, so that opening a stream cannot pay for its reset. */
  readonly rapidResets: Balance
  responseFrames = 0

  constructor(limits: Limits, clock: Clock) {
    // All streams may close together, and the frames that the peer sends in reaction arrive only after the last has
    // closed. The bucket must be able to hold the credit for all of them.
    const creditPerStream = FloodCredit.call + FloodCredit.responseFrame + FloodCredit.earlyEnd
    const earnedMax = limits.floodCreditMax + limits.creditedStreams * creditPerStream
    this.frames = new Balance(clock, limits.floodCreditMax, limits.floodCreditPerSecond, earnedMax)
    this.rapidResets = new Balance(
      clock,
      limits.rapidResetsMax,
      limits.rapidResetsPerSecond,
      limits.rapidResetsMax,
    )
  }

  /** Called for every response frame. */
  earn(): void {
    this.responseFrames++
    this.frames.earn(FloodCredit.responseFrame)
    this.rapidResets.earn(1)
  }
}

/** A token bucket. */
export class Balance {
  readonly #refillMax: number
  readonly #perSecond: number
  readonly #earnedMax: number
  #credit: number
  #refilledAtMs: number
  readonly #clock: Clock

  /** `refillMax` is the initial credit and caps refilling by time. `earnedMax` caps `earn`. */
  constructor(clock: Clock, refillMax: number, perSecond: number, earnedMax: number) {
    this.#refillMax = refillMax
    this.#perSecond = perSecond
    this.#earnedMax = earnedMax
    this.#credit = refillMax
    this.#clock = clock
    this.#refilledAtMs = clock.monotonicMs()
  }

  earn(credit: number): void {
    if (this.#credit < this.#earnedMax) this.#credit += credit
  }

  /** Returns false if the bucket holds less than `cost`. */
  spend(cost: number): boolean {
    this.#credit -= cost
    return this.#credit >= 0 || this.#refill()
  }

  #refill(): boolean {
    const nowMs = this.#clock.monotonicMs()
    const earned = ((nowMs - this.#refilledAtMs) / 1000) * this.#perSecond
    this.#credit = Math.min(this.#refillMax, this.#credit + Math.floor(earned))
    this.#refilledAtMs = nowMs
    return this.#credit >= 0
  }
}
