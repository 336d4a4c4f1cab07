/** A counting semaphore with a bounded FIFO queue, which limits concurrent gateway calls. */
export class CallSlots {
  readonly #runningMax: number
  readonly #waitingMax: number
  readonly #waiting: (() => void)[] = []
  #running = 0
  #looping = false

  constructor(runningMax: number, waitingMax: number) {
    this.#runningMax = runningMax
    this.#waitingMax = waitingMax
  }

  /**
   * Calls `run` as soon as a slot is free, possibly synchronously. Each run must be followed by exactly one
   * `release`.
   *
   * @returns false if the queue is full; `run` is then never called
   */
  take(run: () => void): boolean {
    if (this.#running >= this.#runningMax && this.#waiting.length >= this.#waitingMax) return false
    this.#waiting.push(run)
    this.#runWaiting()
    return true
  }

  release(): void {
    this.#running--
    this.#runWaiting()
  }

  // A run may call `release` synchronously. `#looping` turns that recursion into iteration, which bounds the stack.
  #runWaiting(): void {
    if (this.#looping) return
    this.#looping = true
    while (this.#running < this.#runningMax) {
      const run = this.#waiting.shift()
      if (run === undefined) break
      this.#running++
      run()
    }
    this.#looping = false
  }
}
