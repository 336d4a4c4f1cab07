/** A condition variable. A waiter checks its predicate in a loop, and whoever may have made the predicate true calls `notify`. */
export class Condition {
  readonly #waiters = new Set<() => void>()

  /** Resolves at the next `notify`. Rejects with the signal's reason if the signal aborts first. */
  async wait(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        this.#waiters.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      this.#waiters.add(wake)
      signal.addEventListener('abort', wake)
    })
    signal.throwIfAborted()
  }

  /** Wakes all waiters, which continue after the caller has returned. Without waiters it is cheap enough for a hot path. */
  notify(): void {
    if (this.#waiters.size > 0) for (const wake of this.#waiters) wake()
  }
}
