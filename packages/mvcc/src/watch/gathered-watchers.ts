import type { Clock, Timer } from '@etcd-ts/platform'
import type { Watcher, WatcherQueue } from './watcher.ts'

/**
 * Watchers wait only in a burst: at least this many that start in the past, with gaps below `GAP_MS`. A client that
 * creates only a few would be delayed without saving any work.
 */
const BURST_MIN = 32
const GAP_MS = 10
/** How long a burst proceeds between two passes over the history. It is the interval of etcd's sync loop. */
const IDLE_MS = 100
/**
 * Watchers are released after this long at the latest. If the burst continues while others keep reading the history,
 * they would otherwise never get their events.
 */
const WAIT_MS_MAX = 1000

export interface GatheredWatchersOptions {
  readonly clock: Clock
  isReadingHistory(): boolean
  /** It must delete the watcher. */
  release(watcher: Watcher): void
}

/**
 * New watchers that wait to share a pass over the history, while a client recreates its watchers one at a time. If each
 * started its own, the history would be read all the time, and every creation would wait for a time slice.
 */
export class GatheredWatchers implements WatcherQueue {
  readonly #options: GatheredWatchersOptions
  readonly #watchers = new Set<Watcher>()
  #arrivals = 0
  #arrivedMs = -Infinity
  #timer: Timer | undefined

  constructor(options: GatheredWatchersOptions) {
    this.#options = options
  }

  noteArrival(): void {
    const nowMs = this.#options.clock.monotonicMs()
    this.#arrivals = nowMs - this.#arrivedMs < GAP_MS ? this.#arrivals + 1 : 1
    this.#arrivedMs = nowMs
  }

  /** Only then is a watcher worth adding. */
  get isBurst(): boolean {
    return this.#arrivals >= BURST_MIN
  }

  add(watcher: Watcher): void {
    this.#watchers.add(watcher)
    if (this.#timer === undefined) this.#wait(this.#arrivedMs + WAIT_MS_MAX, this.#arrivedMs)
  }

  delete(watcher: Watcher): boolean {
    return this.#watchers.delete(watcher)
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #wait(deadlineMs: number, idleSinceMs: number): void {
    const { clock } = this.#options
    this.#timer = clock.setTimer(GAP_MS, () => {
      const nowMs = clock.monotonicMs()
      if (this.#options.isReadingHistory()) idleSinceMs = nowMs
      if (nowMs < Math.min(this.#arrivedMs + GAP_MS, idleSinceMs + IDLE_MS, deadlineMs))
        return this.#wait(deadlineMs, idleSinceMs)
      this.#timer = undefined
      for (const watcher of this.#watchers) this.#options.release(watcher)
    })
  }
}
