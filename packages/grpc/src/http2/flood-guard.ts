import { FloodCredit, type Limits } from './limits.ts'

/**
 * Bounds the frames that cost a peer nothing and us something: resets, pings, settings, empty frames. Each peer has a
 * balance of credits. Such frames are paid from it; time, its calls and our responses fill it up again. A peer that has
 * spent its balance is flooding.
 */
export class FloodGuard {
  readonly frames: Balance
  /** Counts calls that are cancelled as soon as they arrive. It is separate, so that opening a call cannot pay for its reset. */
  readonly rapidResets: Balance
  /** Frames of answers sent so far. */
  responseFrames = 0

  constructor(limits: Limits) {
    // All streams may end at the same moment, and what the peer sends in return arrives only after the last of them.
    const creditPerStream = FloodCredit.call + FloodCredit.responseFrame + FloodCredit.earlyEnd
    const earnedMax = limits.floodCreditMax + limits.streamsMax * creditPerStream
    this.frames = new Balance(limits.floodCreditMax, limits.floodCreditPerSecond, earnedMax)
    this.rapidResets = new Balance(limits.rapidResetsMax, limits.rapidResetsPerSecond, limits.rapidResetsMax)
  }

  /** Called for every frame of an answer. */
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
  #refilledAtMs = performance.now()

  /**
   * @param refillMax the credit at the start, and the most that time restores
   * @param earnedMax the most that `earn` accumulates
   */
  constructor(refillMax: number, perSecond: number, earnedMax: number) {
    this.#refillMax = refillMax
    this.#perSecond = perSecond
    this.#earnedMax = earnedMax
    this.#credit = refillMax
  }

  earn(credit: number): void {
    if (this.#credit < this.#earnedMax) this.#credit += credit
  }

  /** Returns false when the peer cannot pay `cost`. */
  spend(cost: number): boolean {
    this.#credit -= cost
    return this.#credit >= 0 || this.#refill()
  }

  #refill(): boolean {
    const nowMs = performance.now()
    const earned = ((nowMs - this.#refilledAtMs) / 1000) * this.#perSecond
    this.#credit = Math.min(this.#refillMax, this.#credit + Math.floor(earned))
    this.#refilledAtMs = nowMs
    return this.#credit >= 0
  }
}
