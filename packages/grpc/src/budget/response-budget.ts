import type { Clock } from '@etcd-ts/platform/clock'
import { type Holder, UnsentBytes } from './unsent-bytes.ts'

/** The receiving side of one call. It has at most one reservation, or one place in the queue for it. */
export interface ResponseReader {
  /** Identifies the connection that the call shares with others. Compared by reference only. */
  readonly connection: object
  /** Response bytes that are buffered on that connection, and the number of calls that they belong to. */
  readonly waitingBytes: number
  readonly waitingCalls: number
  /** Whether bytes written now would be sent without buffering. */
  readonly isReading: boolean
  /** True once the caller has gone. */
  readonly ended: boolean
}

/** The `MemoryBudget`, as its part for responses sees it. */
interface WholeBudget {
  readonly clock: Clock
  readonly limitBytes: number
  readonly heldBytes: number
  countTurnover(bytes: number): void
}

interface Waiter {
  readonly reader: ResponseReader
  readonly bytes: number
  readonly resolve: (isReserved: boolean) => void
  readonly sinceMs: number
  /** When its connection was last seen to read, and the `waitingBytes` at the last look. */
  readAtMs: number
  waitingBytes: number
}

/** A response up to this size never waits, because a waiting call takes as much memory. */
export const SMALL_RESPONSE_BYTES = 4096
/** What the calls of a connection may share of the overdraft, so that they need not wait for the large responses of others. */
const MODEST_BYTES = 512 * 1024
const OVERDRAFT = 5 / 4
/** Responses get this share of the whole budget, however much the connections hold. */
const SHARE_MIN = 1 / 8
/** The budget is not notified when a window opens or a caller disconnects, so it polls while responses are waiting. */
const POLL_INTERVAL_MS = 20
/** How long a reservation waits for a client that is not reading. */
const NOT_READING_MS_MAX = 60_000
/** After this time a waiter may exceed the room, and so may the next one after as long again. */
const OVERDUE_MS = 2000
/** How long `admits` keeps memory for a stream that has been told to try again, unless it is still producing. */
const RETRY_MS_MAX = 2000

/**
 * Bounds the memory of unsent responses across all connections, by making their producers wait. A response that has been
 * admitted is dropped only if its client stops reading.
 *
 * Clients that are not reading are admitted to half of the room, so they cannot starve those that are. Waiters are
 * admitted in ascending order of the bytes that their connection already holds, except for one that is overdue.
 */
export class ResponseBudget {
  /** Includes the reservations of responses that are being built. */
  readonly unsent: UnsentBytes
  readonly #whole: WholeBudget
  readonly #bytesMax: number
  readonly #reservations = new Map<ResponseReader, Holder>()
  /** By connection. */
  readonly #reservedBytes = new Map<object, number>()
  readonly #waiters = new Map<ResponseReader, Waiter>()
  #hasReadingWaiter = false
  #overdueAtMs = -Infinity
  /** Since the waiters were last scanned. */
  #releasedBytes = 0
  #isAdmitScheduled = false
  #isPollScheduled = false

  constructor(whole: WholeBudget, bytesMax: number) {
    this.#whole = whole
    this.#bytesMax = Math.min(bytesMax, whole.limitBytes / 2)
    this.unsent = new UnsentBytes((bytes) => {
      whole.countTurnover(bytes)
      if (this.#waiters.size > 0) this.#onReleased(bytes)
    })
  }

  get #roomBytes(): number {
    const { limitBytes, heldBytes } = this.#whole
    return Math.min(this.#bytesMax, Math.max(limitBytes * SHARE_MIN, limitBytes - heldBytes))
  }

  /** One response may have any size. It counts only in part, or all others would wait until it has been read. */
  get countedBytes(): number {
    const { totalBytes, largestBytes } = this.unsent
    return totalBytes - Math.max(0, Math.min(totalBytes, largestBytes) - Math.floor(this.#roomBytes / 4))
  }

  /** Until this is true, a response that is built in one step need not ask for memory. */
  get isTight(): boolean {
    const half = this.#roomBytes / 2
    return this.unsent.totalBytes >= half && this.countedBytes >= half
  }

  /** Whether clients that read are short of memory. Those that do not then lose their responses sooner. */
  get isContended(): boolean {
    return this.#hasReadingWaiter || this.countedBytes > this.#roomBytes
  }

  /** Whether responses would take more than the whole budget with this one. Those that are admitted never do. */
  isOverrunBy(bytes: number): boolean {
    const { limitBytes } = this.#whole
    if (bytes <= SMALL_RESPONSE_BYTES || this.unsent.totalBytes + bytes <= limitBytes) return false
    // Of this response and the largest so far, only the smaller counts in full.
    return this.countedBytes + Math.min(bytes, this.unsent.largestBytes) > limitBytes
  }

  /** Whether one response is larger than the whole budget, so that the process may not survive building it. */
  isBeyondLimit(bytes: number): boolean {
    return bytes > this.#whole.limitBytes
  }

  /** Whether a response may be written now. */
  allows(reader: ResponseReader, bytes: number): boolean {
    if (bytes <= SMALL_RESPONSE_BYTES) return true
    const room = this.#roomBytes
    const { totalBytes } = this.unsent
    if (totalBytes + bytes <= room / 2) return true
    if (bytes > room / 2) return reader.isReading && totalBytes <= room / 2
    const isModest = bytes * (reader.waitingCalls + 1) <= MODEST_BYTES
    return this.countedBytes + bytes <= (isModest ? room * OVERDRAFT : reader.isReading ? room : room / 2)
  }

  /**
   * Like `allows`, for a producer that can make its response again, and keeps nothing of it meanwhile.
   *
   * @param retry called once after a result of false, when it is the reader's turn. It must not throw
   * @param isProducing whether the response is being made again. Slow producers would otherwise lose every turn to each other
   */
  admits(reader: ResponseReader, bytes: number, retry: () => void, isProducing?: () => boolean): boolean {
    if (this.release(reader) >= bytes || this.allows(reader, bytes)) return true
    if (this.#waiters.has(reader)) return false
    void this.reserve(reader, bytes).then(() => {
      if (reader.ended) return void this.release(reader)
      this.#releaseIfUnused(reader, isProducing)
      retry()
    })
    return false
  }

  /** The producer may find that it has nothing to send any more. */
  #releaseIfUnused(reader: ResponseReader, isProducing: (() => boolean) | undefined): void {
    const reservation = this.#reservations.get(reader)
    if (reservation === undefined) return
    this.#whole.clock.setTimer(RETRY_MS_MAX, () => {
      if (this.#reservations.get(reader) !== reservation) return
      if (!reader.ended && isProducing?.() === true) this.#releaseIfUnused(reader, isProducing)
      else this.release(reader)
    })
  }

  /**
   * Reserves memory for a response that takes time to build, waiting until it fits.
   *
   * @returns true if the caller must call `release`; false if it has gone, or has read nothing for too long
   */
  reserve(reader: ResponseReader, bytes: number): Promise<boolean> {
    return new Promise((resolve) => {
      const readAtMs = this.#whole.clock.monotonicMs()
      const waiter = {
        reader,
        bytes,
        resolve,
        sinceMs: readAtMs,
        readAtMs,
        waitingBytes: reader.waitingBytes,
      }
      this.#waiters.set(reader, waiter)
      // Otherwise a poll is already scheduled.
      if (this.#waiters.size === 1) this.#admit()
      else if (bytes <= MODEST_BYTES) this.#decide(waiter, readAtMs)
    })
  }

  /** Ends the reader's reservation, unless its response has taken its place. @returns the bytes that were reserved */
  release(reader: ResponseReader): number {
    const reservation = this.#reservations.get(reader)
    if (reservation === undefined) return 0
    const { heldBytes } = reservation
    this.#reservations.delete(reader)
    this.#count(reader, reservation, -heldBytes)
    return heldBytes
  }

  #count({ connection }: ResponseReader, reservation: Holder, bytes: number): void {
    this.unsent.count(reservation, bytes)
    const reserved = (this.#reservedBytes.get(connection) ?? 0) + bytes
    if (reserved === 0) this.#reservedBytes.delete(connection)
    else this.#reservedBytes.set(connection, reserved)
  }

  /** Scanning all waiters for every frame that is sent would be quadratic, so small releases wait for the poll. */
  #onReleased(bytes: number): void {
    this.#releasedBytes += bytes
    if (this.#isAdmitScheduled || this.#releasedBytes < this.#roomBytes / 8) return
    this.#isAdmitScheduled = true
    this.#whole.clock.soon(() => {
      this.#isAdmitScheduled = false
      this.#admit()
    })
  }

  #heldFor({ connection, waitingBytes }: ResponseReader): number {
    return waitingBytes + (this.#reservedBytes.get(connection) ?? 0)
  }

  #admit(): void {
    const { clock } = this.#whole
    const nowMs = clock.monotonicMs()
    this.#admitOverdue(nowMs)
    const waiting = [...this.#waiters.values()]
    // Hundreds may wait for a minute, so sort only when at least one can be admitted.
    if (waiting.some(({ reader, bytes }) => this.allows(reader, bytes)))
      waiting.sort((a, b) => this.#heldFor(a.reader) - this.#heldFor(b.reader))
    this.#releasedBytes = 0
    this.#hasReadingWaiter = false
    for (const waiter of waiting) this.#decide(waiter, nowMs)
    if (this.#waiters.size === 0 || this.#isPollScheduled) return
    this.#isPollScheduled = true
    clock.setTimer(POLL_INTERVAL_MS, () => {
      this.#isPollScheduled = false
      this.#admit()
    })
  }

  /**
   * Smaller responses can refill the room for ever, so the oldest waiter that reads is admitted on top of them. Holding
   * them back instead would make all clients wait for the slowest.
   */
  #admitOverdue(nowMs: number): void {
    const room = this.#roomBytes
    if (nowMs - this.#overdueAtMs < OVERDUE_MS || this.countedBytes > room * OVERDRAFT) return
    for (const waiter of this.#waiters.values()) {
      const { reader, bytes, sinceMs } = waiter
      if (nowMs - sinceMs < OVERDUE_MS) return
      // Only one response at a time may have any size.
      if (!reader.isReading || reader.ended || Math.min(bytes, this.unsent.largestBytes) > room / 2) continue
      this.#overdueAtMs = nowMs
      return this.#settle(waiter, true)
    }
  }

  /** Admits a waiter, gives it up, or leaves it in the queue. */
  #decide(waiter: Waiter, nowMs: number): void {
    const { reader, bytes } = waiter
    const { isReading, waitingBytes, ended } = reader
    if (isReading || waitingBytes < waiter.waitingBytes) waiter.readAtMs = nowMs
    waiter.waitingBytes = waitingBytes
    const isAdmitted = !ended && this.allows(reader, bytes)
    if (isAdmitted || ended || nowMs - waiter.readAtMs > NOT_READING_MS_MAX) this.#settle(waiter, isAdmitted)
    else this.#hasReadingWaiter ||= isReading
  }

  #settle({ reader, bytes, resolve }: Waiter, isAdmitted: boolean): void {
    if (isAdmitted) {
      const reservation = { heldBytes: 0 }
      this.#reservations.set(reader, reservation)
      this.#count(reader, reservation, bytes)
    }
    this.#waiters.delete(reader)
    resolve(isAdmitted)
  }
}
