import { Fifo } from './fifo.ts'

/** A stream whose unfinished message needs a larger window than streams have. */
export interface WindowWaiter {
  /** Bytes still wanted; 0 when the message or the stream has ended. */
  readonly neededWindow: number
  /** The wanted bytes have been reserved: give them to the peer. */
  onWindowReserved(bytes: number): void
}

/**
 * Bounds the windows that one connection promises to large unfinished messages. Messages that do not fit wait in
 * order until earlier ones are complete. A single message always fits.
 */
export class AssemblyBudget {
  readonly #bytesMax: number
  #reserved = 0
  readonly #waiting = new Fifo<WindowWaiter>()

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  request(waiter: WindowWaiter): void {
    this.#waiting.push(waiter)
    this.#serve()
  }

  release(bytes: number): void {
    this.#reserved -= bytes
    this.#serve()
  }

  #next: WindowWaiter | undefined

  #serve(): void {
    for (;;) {
      this.#next ??= this.#waiting.shift()
      const waiter = this.#next
      if (waiter === undefined) return
      const bytes = waiter.neededWindow
      if (bytes > 0 && this.#reserved > 0 && this.#reserved + bytes > this.#bytesMax) return
      this.#next = undefined
      if (bytes === 0) continue
      this.#reserved += bytes
      waiter.onWindowReserved(bytes)
    }
  }
}
