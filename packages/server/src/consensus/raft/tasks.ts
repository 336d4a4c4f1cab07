import { setMaxListeners } from 'node:events'
import type { Clock, Timer } from '@etcd-ts/platform'

interface Periodic {
  readonly intervalMs: number
  readonly run: () => void
  /** Time of the next call, since the member's start. */
  dueMs: number
}

/** Owns a member's periodic work, the promises that shutdown waits for, and the handling of fatal errors. */
export class Tasks {
  /** Aborts when the member stops. */
  readonly signal: AbortSignal
  /** Called synchronously on a fatal error, to halt the components that must not continue. */
  onFailure: (() => void) | undefined
  readonly #stopping = new AbortController()
  readonly #clock: Clock
  readonly #fatal: (error: unknown) => void
  readonly #running = new Set<Promise<void>>()
  readonly #periodic: Periodic[] = []
  readonly #startMs: number
  #timer: Timer | undefined

  /** @param fatal called once, after a fatal error has stopped the member */
  constructor(clock: Clock, fatal: (error: unknown) => void) {
    this.#clock = clock
    this.#startMs = clock.monotonicMs()
    this.#fatal = fatal
    this.signal = this.#stopping.signal
    // Every sleeping loop and waiting write listens, and Node would print a warning into the log beyond ten.
    setMaxListeners(0, this.signal)
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted
  }

  /**
   * Calls `run` every `intervalMs` until the member stops, the first time after at most that long. Calls that were
   * missed during a stall are not made up for. An exception is fatal to the member.
   *
   * Waking an idle process costs far more than most periodic work, so all calls are made at multiples of their interval
   * since the member's start, from one timer. An interval that is a multiple of another then adds no wake-up.
   */
  every(intervalMs: number, run: () => void): void {
    if (this.isStopped) return
    this.#periodic.push({ intervalMs, run, dueMs: nextMultiple(intervalMs, this.#elapsedMs()) })
    this.#arm()
  }

  #elapsedMs(): number {
    return this.#clock.monotonicMs() - this.#startMs
  }

  #arm(): void {
    let dueMs = Infinity
    for (const work of this.#periodic) dueMs = Math.min(dueMs, work.dueMs)
    this.#timer?.cancel()
    this.#timer = this.#clock.setTimer(Math.ceil(dueMs - this.#elapsedMs()), () => this.#runDue(dueMs))
  }

  #runDue(armedForMs: number): void {
    // Node's timers count whole milliseconds, and can fire a fraction early.
    const nowMs = Math.max(armedForMs, this.#elapsedMs())
    for (const work of this.#periodic) {
      if (work.dueMs > nowMs) continue
      work.dueMs = nextMultiple(work.intervalMs, nowMs)
      try {
        work.run()
      } catch (error) {
        this.fail(error)
      }
      if (this.isStopped) return
    }
    this.#arm()
  }

  /** Makes `settled` wait for `work`, which must not reject. */
  track(work: Promise<void>): void {
    this.#running.add(work)
    void work.finally(() => this.#running.delete(work))
  }

  stop(): void {
    this.#stopping.abort()
    this.#timer?.cancel()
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

function nextMultiple(intervalMs: number, afterMs: number): number {
  return (Math.floor(afterMs / intervalMs) + 1) * intervalMs
}
