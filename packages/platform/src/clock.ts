/** A call that `Clock.setTimer` will make. `cancel` prevents it, and does nothing once it has been made or cancelled. */
export interface Timer {
  cancel(): void
}

/**
 * The program's source of time. A simulation passes one of its own, so simulated code never uses `Date`, `performance` or
 * timers itself.
 */
export interface Clock {
  /** Milliseconds since the Unix epoch, which may jump in either direction: only for people, ids and logs. */
  wallMs(): number
  /** Milliseconds since an arbitrary start, with fractions. It never goes back: use it for every duration and deadline. */
  monotonicMs(): number
  /** Calls `run` once, after at least `delayMs` milliseconds (negative: soon). The timer does not keep the process alive. */
  setTimer(delayMs: number, run: () => void): Timer
  /** Calls `run` once, after the events that have already arrived have been handled. Cheaper than a timer. */
  soon(run: () => void): void
  /** Resolves to true after `delayMs`, or to false at once when `signal` aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<boolean>
}

/** About 25 days. Node ends a longer timeout after 1 ms. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

function startTimer(delayMs: number, run: () => void, keepsProcessAlive: boolean): Timer {
  let handle: NodeJS.Timeout
  const wait = (leftMs: number): void => {
    handle =
      leftMs > TIMEOUT_MS_MAX
        ? setTimeout(wait, TIMEOUT_MS_MAX, leftMs - TIMEOUT_MS_MAX)
        : setTimeout(run, Math.max(leftMs, 0))
    if (!keepsProcessAlive) handle.unref()
  }
  wait(delayMs)
  return { cancel: () => clearTimeout(handle) }
}

/** The machine's own clock. */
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
