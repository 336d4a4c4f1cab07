/** An object that is checked again and again. */
export interface Sweepable {
  sweep(nowMs: number): void
}

/**
 * One timer for the slow checks of many connections; it runs only while there are any, and keeps no process alive.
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
    // After the turn's reads: a process that was stopped for a while must read before it judges its peers.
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
