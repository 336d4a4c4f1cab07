import type { Clock } from '@etcd-ts/platform'
import type { WatchReceiver, Watcher, WatcherQueue } from './watcher.ts'

interface Held {
  /** When the first of them was held. */
  readonly sinceMs: number
  /** In the order in which they were held. */
  readonly watchers: Set<Watcher>
}

/** The watchers whose receivers are full. The time that they spend here uses up their grace period (`Watcher.graceMs`). */
export class HeldWatchers implements WatcherQueue {
  readonly #clock: Clock
  readonly #byReceiver = new Map<WatchReceiver, Held>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(watcher: Watcher): void {
    let held = this.#byReceiver.get(watcher.receiver)
    if (held === undefined) {
      held = { sinceMs: this.#clock.monotonicMs(), watchers: new Set() }
      this.#byReceiver.set(watcher.receiver, held)
    }
    held.watchers.add(watcher)
    watcher.busyAt = watcher.next
  }

  delete(watcher: Watcher): boolean {
    const watchers = this.#byReceiver.get(watcher.receiver)?.watchers
    if (watchers?.delete(watcher) !== true) return false
    if (watchers.size === 0) this.#byReceiver.delete(watcher.receiver)
    return true
  }

  /** Charges a receiver's watchers for the time that they were held. @returns them, for the caller to delete */
  charge(receiver: WatchReceiver): Iterable<Watcher> {
    const held = this.#byReceiver.get(receiver)
    if (held === undefined) return []
    const heldMs = this.#heldMs(held)
    for (const watcher of held.watchers) watcher.graceMs = Math.max(0, watcher.graceMs - heldMs)
    return held.watchers
  }

  /** The grace period that is left to one of the watchers whose next revision is at most `revision`, or 0 if none has any. */
  graceLeftMs(revision: number): number {
    for (const held of this.#byReceiver.values()) {
      const heldMs = this.#heldMs(held)
      for (const { graceMs, next } of held.watchers)
        if (graceMs > heldMs && next <= revision) return graceMs - heldMs
    }
    return 0
  }

  /** A whole number, which V8 stores in a watcher without an allocation. */
  #heldMs({ sinceMs }: Held): number {
    return Math.ceil(this.#clock.monotonicMs() - sinceMs)
  }
}
