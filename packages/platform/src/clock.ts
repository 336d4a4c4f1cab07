/** A pending `Clock.setTimer` callback. `cancel` is a no-op once the timer has fired or been cancelled. */
export interface Timer {
  cancel(): void
}

/**
 * The source of time. Simulations inject their own, so code that runs in them must not use `Date`, `performance` or
 * timers.
 */
export interface Clock {
  /** Milliseconds since the Unix epoch. It can jump in either direction, so use it only for display, IDs and logs. */
  wallMs(): number
  /** Fractional milliseconds since an arbitrary origin. It never decreases: use it for all durations and deadlines. */
  monotonicMs(): number
  /** Calls `run` after at least `delayMs`; a negative delay counts as 0. The timer does not keep the process alive. */
  setTimer(delayMs: number, run: () => void): Timer
  /** Calls `run` after the pending I/O events have been handled. Cheaper than a timer. */
  soon(run: () => void): void
  /** Resolves to true after `delayMs`, or to false as soon as `signal` aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<boolean>
}

/** The longest delay that `setTimeout` supports, about 25 days. Node fires a longer timeout after 1 ms. */
export const TIMER_MS_MAX = 2 ** 31 - 1

/** Chains timeouts for a delay above `TIMER_MS_MAX`. */
function startTimer(delayMs: number, run: () => void, keepsProcessAlive: boolean): Timer {
  let handle: NodeJS.Timeout
  const wait = (leftMs: number): void => {
    handle =
      leftMs > TIMER_MS_MAX
        ? setTimeout(wait, TIMER_MS_MAX, leftMs - TIMER_MS_MAX)
        : setTimeout(run, Math.max(leftMs, 0))
    if (!keepsProcessAlive) handle.unref()
  }
  wait(delayMs)
  return { cancel: () => clearTimeout(handle) }
}

export const systemClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  setTimer: (delayMs, run) => startTimer(delayMs, run, false),
  soon: (run) => void setImmediate(run),
  sleep(delayMs, signal) {
    return new Promise((resolve) => {
      if (signal?.aborted) {
        resolve(false)
        return
      }
      const onAbort = (): void => {
        timer.cancel()
        resolve(false)
      }
      const onTime = (): void => {
        signal?.removeEventListener('abort', onAbort)
        resolve(true)
      }
      const timer = startTimer(delayMs, onTime, true)
      signal?.addEventListener('abort', onAbort, { once: true })
    })
  },
}
