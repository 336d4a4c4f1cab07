/**
 * The client's sources of time and randomness. Simulations inject the server's `Clock` and `Random`, which are
 * compatible.
 */

/** A pending timer. */
export interface Timer {
  /** Cancels the timer. Has no effect if it has already fired or been cancelled. */
  cancel(): void
}

/** A source of time. Tests pass a simulated one, such as `TestCluster.clock`. */
export interface Clock {
  /** Fractional milliseconds since an arbitrary origin. Never decreases. */
  monotonicMs(): number
  /** Milliseconds since the Unix epoch, used only for reports. Default: the system's time. */
  wallMs?(): number
  /** Calls `run` once, after at least `delayMs` milliseconds. A negative delay counts as 0. */
  setTimer(delayMs: number, run: () => void): Timer
}

/**
 * The system clock. Its timers are not unref'ed: a process that is only waiting for a retry or a lease renewal must
 * not exit.
 */
export const defaultClock: Clock = {
  monotonicMs: () => performance.now(),
  setTimer(delayMs, run) {
    const handle = setTimeout(run, Math.max(delayMs, 0))
    return { cancel: () => clearTimeout(handle) }
  },
}

/** The time on `clock` in milliseconds since the Unix epoch. */
export function wallMsOf(clock: Clock): number {
  return clock.wallMs?.() ?? Date.now()
}

/** The monotonic time at which a timeout expires. It may be a numeric string, as from an environment variable. */
export function deadlineOf(clock: Clock, timeoutMs: number | string): number {
  return clock.monotonicMs() + Number(timeoutMs)
}

// The client treats a longer timeout as infinite.
export { TIMER_MS_MAX } from '@etcd-ts/platform/clock'

/** Resolves to true after `delayMs`, or to false as soon as `signal` aborts. */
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

/** A source of randomness. Simulations pass a seeded one. */
export interface Random {
  /** Returns a random integer in `[0, bound)`. */
  below(bound: number): number
}

/** Used for jitter only, so it need not be cryptographically secure. */
export const defaultRandom: Random = { below: (bound) => Math.floor(Math.random() * bound) }

/** A jitter factor in `[from, to)`, which keeps clients from retrying in lockstep. */
export function factorBetween(from: number, to: number, random: Random): number {
  const steps = 1000
  return from + ((to - from) * random.below(steps)) / steps
}
