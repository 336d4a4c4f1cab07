import { Fifo } from '@etcd-ts/platform/fifo'

/** A stream whose incomplete message is larger than its receive window. */
export interface WindowWaiter {
  /** Additional window that the message needs; 0 once the message or the stream has ended. */
  readonly neededWindow: number
  /** The window has been reserved, and the stream should grant it to the peer. */
  onWindowReserved(bytes: number): void
}

/**
 * Bounds the extra window that one connection grants to large incomplete messages. Requests that do not fit wait in
 * FIFO order for earlier messages to complete. A request always fits when nothing is reserved, so the queue cannot
 * deadlock.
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
