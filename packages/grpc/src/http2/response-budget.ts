/** The caller as the reader of an answer. */
export interface ResponseReader {
  /** The connection that it shares with other calls: any object that stands for it. */
  readonly connection: object
  /** Bytes of answers that wait on the connection. */
  readonly waitingBytes: number
  /** Whether what is written now would leave at once. */
  readonly isReading: boolean
}

/** An answer that is to be made when there is room for it. */
interface Waiter {
  readonly reader: ResponseReader
  readonly bytes: number
  readonly isWanted: () => boolean
  readonly sinceMs: number
  readonly resolve: (isReserved: boolean) => void
}

/** Windows open without notice, and callers leave: as long as answers wait, they are looked at this often. */
const POLL_INTERVAL_MS = 20
/** So much may wait for a connection that takes part in a shortage. */
const UNRESERVED_BYTES_MAX = 256 * 1024
/** How long an answer waits for a client that reads nothing. */
const NOT_READING_MS_MAX = 60_000

/**
 * The memory for answers that wait for their readers: one budget for all connections.
 *
 * A large answer is made when there is room for it. Clients that do not read may take up half of the budget, so that the other
 * half is left for those that do. If several answers wait for room, the client for which the least waits comes first.
 */
export class ResponseBudget {
  readonly #bytesMax: number
  /** Bytes that wait for a reader, or that were reserved for an answer that is being made. */
  #usedBytes = 0
  /** The same by connection. */
  readonly #reservedBytes = new Map<object, number>()
  #waiters: Waiter[] = []
  #isPollScheduled = false
  #isAdmitScheduled = false

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** A client that reads waits for room, so nobody should keep it for long without reading. */
  isContended = false

  get isExhausted(): boolean {
    return this.#usedBytes >= this.#bytesMax
  }

  /** Whether a small answer may be made for `reader` without a reservation. */
  allowsMore(reader: ResponseReader): boolean {
    return this.#usedBytes < this.#bytesMax / 2 || reader.waitingBytes < UNRESERVED_BYTES_MAX
  }

  /** Counts bytes that wait for a reader from now on; below zero those that no longer do. */
  count(bytes: number): void {
    this.#usedBytes += bytes
  }

  /**
   * Reserves memory for an answer, as soon as there is room for it.
   *
   * @param isWanted whether the caller is still there
   * @returns false when the client has read nothing for too long. Otherwise `release` has to follow
   */
  reserve(reader: ResponseReader, bytes: number, isWanted: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      this.#waiters.push({ reader, bytes, isWanted, sinceMs: performance.now(), resolve })
      if (this.#waiters.length === 1) this.#admit() // the others have been refused just now
    })
  }

  /** Gives back what was reserved, when the answer waits for its reader or will not be made. */
  release(reader: ResponseReader, bytes: number): void {
    this.#reserve(reader, -bytes)
    // When many callers leave at once, a look at all others for each of them would take long.
    if (this.#waiters.length === 0 || this.#isAdmitScheduled) return
    this.#isAdmitScheduled = true
    setImmediate(() => {
      this.#isAdmitScheduled = false
      this.#admit()
    })
  }

  #reserve({ connection }: ResponseReader, bytes: number): void {
    this.#usedBytes += bytes
    const reserved = (this.#reservedBytes.get(connection) ?? 0) + bytes
    if (reserved === 0) this.#reservedBytes.delete(connection)
    else this.#reservedBytes.set(connection, reserved)
  }

  #heldFor({ connection, waitingBytes }: ResponseReader): number {
    return waitingBytes + (this.#reservedBytes.get(connection) ?? 0)
  }

  /** An answer of any size may begin to be made when half of the budget is free, if its client reads. */
  #fits({ reader, bytes }: Waiter): boolean {
    const half = this.#bytesMax / 2
    return reader.isReading
      ? this.#usedBytes + Math.min(bytes, half) <= this.#bytesMax
      : this.#usedBytes + bytes <= half
  }

  #admit(): void {
    const nowMs = performance.now()
    const waiting = this.#waiters
    this.#waiters = []
    // Hundreds may wait for a minute, and their order matters only to those who can have what there is.
    if (waiting.some((waiter) => this.#fits(waiter)))
      waiting.sort((a, b) => this.#heldFor(a.reader) - this.#heldFor(b.reader))
    for (const waiter of waiting) {
      const { reader, bytes, isWanted, sinceMs, resolve } = waiter
      if (!isWanted() || this.#fits(waiter)) {
        this.#reserve(reader, bytes)
        resolve(true)
      } else if (!reader.isReading && nowMs - sinceMs > NOT_READING_MS_MAX) resolve(false)
      else this.#waiters.push(waiter)
    }
    this.isContended = this.#waiters.some(({ reader }) => reader.isReading)
    if (this.#waiters.length === 0 || this.#isPollScheduled) return
    this.#isPollScheduled = true
    setTimeout(() => {
      this.#isPollScheduled = false
      this.#admit()
    }, POLL_INTERVAL_MS).unref()
  }
}
