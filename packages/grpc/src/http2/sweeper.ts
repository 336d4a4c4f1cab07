export interface Sweepable {
  sweep(nowMs: number): void
}

/**
 * Runs the timeout checks of many connections on one timer. The timer exists only while there are connections, and
 * does not keep the process alive.
 */
export class Sweeper {
  readonly #intervalMs: number
  readonly #items = new Set<Sweepable>()
  #timer: NodeJS.Timeout | undefined

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  add(item: Sweepable): void {
    this.#items.add(item)
    // setImmediate runs after the I/O poll. A process that was suspended must read its sockets before it declares a
    // peer dead.
    this.#timer ??= setInterval(() => setImmediate(() => this.#sweep()), this.#intervalMs).unref()
  }

  delete(item: Sweepable): void {
    this.#items.delete(item)
    if (this.#items.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #sweep(): void {
    const nowMs = performance.now()
    for (const item of this.#items) item.sweep(nowMs)
  }
}
