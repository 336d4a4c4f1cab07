import type { Clock, Timer } from '@etcd-ts/platform'

/** A clock that never waits: sleeps resolve immediately, and timers never fire. */
export class FastClock implements Clock {
  #nowMs = 0
  /** The duration of every sleep. */
  readonly slept: number[] = []

  wallMs(): number {
    return this.#nowMs
  }

  monotonicMs(): number {
    return this.#nowMs
  }

  setTimer(_delayMs: number, _run: () => void): Timer {
    return {
      cancel() {
        // It never fires.
      },
    }
  }

  soon(run: () => void): void {
    setImmediate(run)
  }

  /** A sleep with a signal is a timeout, which should not expire in a test. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<boolean> {
    if (signal !== undefined) {
      return new Promise((resolve) => {
        signal.addEventListener('abort', () => resolve(false), { once: true })
      })
    }
    this.#nowMs += delayMs
    this.slept.push(delayMs)
    return Promise.resolve(true)
  }
}
