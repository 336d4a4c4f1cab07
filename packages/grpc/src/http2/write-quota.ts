/** Bytes of waiting answers that may leave in one turn of the event loop, whatever their connections would take. */
const ITERATION_BYTES_MAX = 512 * 1024

interface Pump {
  pump(): void
}

/**
 * Has all connections of the process share the turns of the event loop. The system takes megabytes for a client that reads fast,
 * and everybody else would have to wait until they are written.
 */
class WriteQuota {
  #leftBytes = ITERATION_BYTES_MAX
  #isRefillScheduled = false
  readonly #waiting = new Set<Pump>()

  /** Whether there is nothing left of this turn. Then `pump` goes on in the next one. */
  isExhausted(pump: Pump): boolean {
    if (this.#leftBytes > 0) return false
    this.#waiting.add(pump)
    return true
  }

  spend(bytes: number): void {
    this.#leftBytes -= bytes
    if (this.#isRefillScheduled) return
    this.#isRefillScheduled = true
    setImmediate(this.#refill)
  }

  readonly #refill = (): void => {
    this.#isRefillScheduled = false
    this.#leftBytes = ITERATION_BYTES_MAX
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const pump of waiting) pump.pump()
  }
}

export const writeQuota = new WriteQuota()
