import { type Clock, systemClock } from '@etcd-ts/platform/clock'

/** The receiving side of a response, as the budget sees it. */
export interface ResponseReader {
  /** Identifies the connection that the call shares with others. Compared by reference only. */
  readonly connection: object
  /** Is charged with the reservations. Undefined for an in-process call. */
  readonly account?: { chargeReservation(bytes: number): void } | undefined
  /** Response bytes that are buffered on that connection. */
  readonly waitingBytes: number
  /** Whether bytes written now would be sent without buffering. */
  readonly isReading: boolean
}

interface Waiter {
  readonly reader: ResponseReader
  readonly bytes: number
  readonly isWanted: () => boolean
  readonly sinceMs: number
  readonly resolve: (isReserved: boolean) => void
}

/** The budget is not notified when a window opens or a caller disconnects, so it polls while responses are waiting. */
const POLL_INTERVAL_MS = 20
/** Bytes that a connection may buffer without a reservation once half of the budget is in use. */
const UNRESERVED_BYTES_MAX = 256 * 1024
/** How long a reservation waits for a client that is not reading. */
const NOT_READING_MS_MAX = 60_000

/**
 * Bounds the memory of unsent responses across all connections.
 *
 * A large response is built only after its size has been reserved. Clients that are not reading may hold at most half
 * of the budget, so they cannot starve those that are. Waiters are admitted in ascending order of the bytes that
 * their connection already holds.
 */
export class ResponseBudget {
  readonly #bytesMax: number
  /** Buffered bytes plus the reservations of responses that are being built. */
  #usedBytes = 0
  readonly #reservedBytes = new Map<object, number>()
  #waiters: Waiter[] = []
  #isPollScheduled = false
  #isAdmitScheduled = false
  readonly #clock: Clock

  constructor(bytesMax: number, clock = systemClock) {
    this.#clock = clock
    this.#bytesMax = bytesMax
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** True while a reading client is waiting for memory. Stalled streams then time out sooner. */
  isContended = false

  get isExhausted(): boolean {
    return this.#usedBytes >= this.#bytesMax
  }

  /** Whether a small response may be built for `reader` without a reservation. */
  allowsMore(reader: ResponseReader): boolean {
    return this.#usedBytes < this.#bytesMax / 2 || reader.waitingBytes < UNRESERVED_BYTES_MAX
  }

  /** Adjusts the count of buffered bytes; `bytes` is negative when they have been sent or dropped. */
  count(bytes: number): void {
    this.#usedBytes += bytes
  }

  /**
   * Reserves memory for a response, waiting until it fits.
   *
   * @param isWanted false once the caller has gone
   * @returns true if the caller must call `release`; false if it has gone, or has read nothing for too long
   */
  reserve(reader: ResponseReader, bytes: number, isWanted: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      this.#waiters.push({ reader, bytes, isWanted, sinceMs: this.#clock.monotonicMs(), resolve })
      if (this.#waiters.length === 1) this.#admit() // otherwise a poll is already scheduled
    })
  }

  hasReservation({ connection }: ResponseReader): boolean {
    return this.#reservedBytes.has(connection)
  }

  /** Releases a reservation once the response has been buffered or abandoned. */
  release(reader: ResponseReader, bytes: number): void {
    this.#reserve(reader, -bytes)
    // Batched: scanning all waiters on every release would be quadratic when many callers disconnect together.
    if (this.#waiters.length === 0 || this.#isAdmitScheduled) return
    this.#isAdmitScheduled = true
    this.#clock.soon(() => {
      this.#isAdmitScheduled = false
      this.#admit()
    })
  }

  #reserve({ connection, account }: ResponseReader, bytes: number): void {
    account?.chargeReservation(bytes)
    this.#usedBytes += bytes
    const reserved = (this.#reservedBytes.get(connection) ?? 0) + bytes
    if (reserved === 0) this.#reservedBytes.delete(connection)
    else this.#reservedBytes.set(connection, reserved)
  }

  #heldFor({ connection, waitingBytes }: ResponseReader): number {
    return waitingBytes + (this.#reservedBytes.get(connection) ?? 0)
  }

  /** A reading client's size is capped at half of the budget, so that any response is eventually admitted. */
  #fits({ reader, bytes }: Waiter): boolean {
    const half = this.#bytesMax / 2
    return reader.isReading
      ? this.#usedBytes + Math.min(bytes, half) <= this.#bytesMax
      : this.#usedBytes + bytes <= half
  }

  #admit(): void {
    const nowMs = this.#clock.monotonicMs()
    const waiting = this.#waiters
    this.#waiters = []
    // Hundreds may wait for a minute, so sort only when at least one can be admitted.
    if (waiting.some((waiter) => this.#fits(waiter)))
      waiting.sort((a, b) => this.#heldFor(a.reader) - this.#heldFor(b.reader))
    for (const waiter of waiting) {
      const { reader, bytes, isWanted, sinceMs, resolve } = waiter
      if (!isWanted()) resolve(false)
      else if (this.#fits(waiter)) {
        this.#reserve(reader, bytes)
        resolve(true)
      } else if (!reader.isReading && nowMs - sinceMs > NOT_READING_MS_MAX) resolve(false)
      else this.#waiters.push(waiter)
    }
    this.isContended = this.#waiters.some(({ reader }) => reader.isReading)
    if (this.#waiters.length === 0 || this.#isPollScheduled) return
    this.#isPollScheduled = true
    this.#clock.setTimer(POLL_INTERVAL_MS, () => {
      this.#isPollScheduled = false
      this.#admit()
    })
  }
}
