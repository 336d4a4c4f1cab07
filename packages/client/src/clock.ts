/** Time and chance as clients see them. A simulation passes its own: the `Clock` and `Random` of etcd-ts members fit. */

/** A pending call of a function; `cancel` may come late, or twice. */
export interface Timer {
  /** Keeps the function from being called. */
  cancel(): void
}

/** Where a client takes the time from. */
export interface Clock {
  /** Milliseconds since an arbitrary start, with fractions; never goes back. */
  monotonicMs(): number
  /** Calls `run` once, `delayMs` milliseconds from now or later; soon when that is below zero. */
  setTimer(delayMs: number, run: () => void): Timer
}

/**
 * The machine's clock. Its timers keep the process alive: a program that only waits for its next attempt, or for the renewal of
 * a lease, is not done.
 */
export const defaultClock: Clock = {
  monotonicMs: () => performance.now(),
  setTimer(delayMs, run) {
    const handle = setTimeout(run, Math.max(delayMs, 0))
    return { cancel: () => clearTimeout(handle) }
  },
}

/** A timer of the machine cannot count further; a longer limit is none. */
export const TIMER_MS_MAX = 2 ** 31 - 1

/** Resolves to true after `delayMs`, or to false at once when `signal` aborts. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const onAbort = (): void => {
      timer.cancel()
      resolve(false)
    }
    const timer = clock.setTimer(delayMs, () => {
      signal?.removeEventListener('abort', onAbort)
      resolve(true)
    })
    if (signal?.aborted === true) onAbort()
    else signal?.addEventListener('abort', onAbort, { once: true })
  })
}

export interface Random {
  /** A whole number in `[0, bound)`. */
  below(bound: number): number
}

/** Good enough to spread attempts in time; no secret depends on it. */
export const defaultRandom: Random = { below: (bound) => Math.floor(Math.random() * bound) }

/** A random factor between `from` and `to`, for a pause that many clients make at the same time. */
export function factorBetween(from: number, to: number, random: Random): number {
  const steps = 1000
  return from + ((to - from) * random.below(steps)) / steps
}
