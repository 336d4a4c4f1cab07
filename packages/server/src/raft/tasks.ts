import type { Clock, Timer } from '@etcd-ts/platform'

/** Owns a member's periodic timers, the promises that shutdown waits for, and the handling of fatal errors. */
export class Tasks {
  /** Aborts when the member stops. */
  readonly signal: AbortSignal
  /** Called synchronously on a fatal error, to halt the components that must not continue. */
  onFailure: (() => void) | undefined
  readonly #stopping = new AbortController()
  readonly #clock: Clock
  readonly #fatal: (error: unknown) => void
  readonly #running = new Set<Promise<void>>()
  readonly #timers = new Set<Timer>()

  /** @param fatal called once, after a fatal error has stopped the member */
  constructor(clock: Clock, fatal: (error: unknown) => void) {
    this.#clock = clock
    this.#fatal = fatal
    this.signal = this.#stopping.signal
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted
  }

  /** Calls `run` every `intervalMs` until the member stops. An exception is fatal to the member. */
  every(intervalMs: number, run: () => void): void {
    const timer = this.#clock.setTimer(intervalMs, () => {
      this.#timers.delete(timer)
      try {
        run()
      } catch (error) {
        this.fail(error)
      }
      if (!this.isStopped) this.every(intervalMs, run)
    })
    this.#timers.add(timer)
  }

  /** Makes `settled` wait for `work`, which must not reject. */
  track(work: Promise<void>): void {
    this.#running.add(work)
    void work.finally(() => this.#running.delete(work))
  }

  stop(): void {
    this.#stopping.abort()
    for (const timer of this.#timers) timer.cancel()
  }

  /** Stops the member on an unrecoverable error, such as a disk failure or a violated invariant. */
  fail(error: unknown): void {
    if (this.isStopped) return
    this.stop()
    this.onFailure?.()
    this.#fatal(error)
  }

  /** Resolves when all tracked work has settled. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#running)
  }
}
