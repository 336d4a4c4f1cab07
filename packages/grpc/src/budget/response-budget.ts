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
  /** True for JSON, whose clients lack gRPC's default limit on the size of a message. */
  readonly acceptsAnySize?: boolean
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
  /** The memory that other responses have released while this one was first in the queue. */
  missedBytes: number
  /** When its connection was last seen to read, and the `waitingBytes` at the last look. */
  readAtMs: number
  waitingBytes: number
}

/** A response up to this size never waits, because a waiting call takes as much memory. */
export const SMALL_RESPONSE_BYTES = 4096
/**
 * A response is modest, and may use the headroom, if it fits into this size once for itself and once for each unread
 * response on its connection. One client with many calls could otherwise fill the headroom for all.
 */
const MODEST_BYTES = 512 * 1024
/**
 * Modest responses may exceed the room by this share, the headroom. An ordinary get would otherwise wait until other
 * clients have read their large lists.
 */
const HEADROOM_SHARE = 1 / 4
/**
 * Responses get this share of the whole budget, however much the connections hold. Enough watchers or open requests
 * would otherwise leave no room, and ranges would wait for as long as those stay open.
 */
const SHARE_MIN = 1 / 8
/** The budget is not notified when a window opens or a caller disconnects, so it polls while responses are waiting. */
const POLL_INTERVAL_MS = 20
/**
 * A call that waits for memory fails once its client has read nothing for this long. Such a client may never be
 * admitted, and its calls would stay in the queue for as long as it is connected.
 */
const NOT_READING_MS_MAX = 60_000

/**
 * Bounds the memory of unsent responses across all connections, by making their producers wait. A response that has been
 * admitted is dropped only if its client stops reading.
 *
 * Clients that are not reading are admitted to half of the room, so they cannot starve those that are. Waiters are
 * admitted in ascending order of the bytes that their connection already holds, except for one that is starving.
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
  /** The readers that `admits` has told to try again, and whether each still needs its reservation. */
  readonly #retrying = new Map<ResponseReader, () => boolean>()
  #hasReadingWaiter = false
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

  /** What all responses together may take now. */
  get roomBytes(): number {
    const { limitBytes, heldBytes } = this.#whole
    return Math.min(this.#bytesMax, Math.max(limitBytes * SHARE_MIN, limitBytes - heldBytes))
  }

  /** One response may have any size. It counts only in part, or all others would wait until it has been read. */
  get countedBytes(): number {
    const { totalBytes, largestBytes } = this.unsent
    return totalBytes - Math.max(0, Math.min(totalBytes, largestBytes) - Math.floor(this.roomBytes / 4))
  }

  /** Until this is true, a response that is built in one step need not ask for memory. */
  get isTight(): boolean {
    const half = this.roomBytes / 2
    return this.unsent.totalBytes >= half && this.countedBytes >= half
  }

  /** Whether clients that read are short of memory. Those that do not then lose their responses sooner. */
  get isContended(): boolean {
    return this.#hasReadingWaiter || this.countedBytes > this.roomBytes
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
    const room = this.roomBytes
    const { totalBytes, smallHoldersBytes } = this.unsent
    if (totalBytes + bytes <= room / 2) return true
    if (bytes > room / 2) return reader.isReading && totalBytes < room && this.unsent.largestBytes <= room / 2
    const isModest = bytes * (reader.waitingCalls + 1) <= MODEST_BYTES
    if (!isModest) return this.countedBytes + bytes <= (reader.isReading ? room : room / 2)
    // Large responses exceed the room if they were starving, underestimated or unable to wait. That takes no headroom.
    return Math.min(this.countedBytes - room, smallHoldersBytes) + bytes <= room * HEADROOM_SHARE
  }

  /**
   * Like `allows`, for a producer that can make its response again, and keeps nothing of it meanwhile.
   *
   * @param retry called once after a result of false, when it is the reader's turn. It must not throw
   * @param isProducing whether the response is still being made after `retry` has returned. Its memory is kept for that long
   */
  admits(reader: ResponseReader, bytes: number, retry: () => void, isProducing = () => false): boolean {
    if (this.release(reader) >= bytes || this.allows(reader, bytes)) return true
    if (this.#waiters.has(reader)) return false
    void this.reserve(reader, bytes).then(() => {
      if (reader.ended) return void this.release(reader)
      if (this.#reservations.has(reader)) this.#retrying.set(reader, isProducing)
      this.#schedulePoll()
      retry()
    })
    return false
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
        missedBytes: 0,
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
    this.#retrying.delete(reader)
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
    if (this.#isAdmitScheduled || this.#releasedBytes < this.roomBytes / 8) return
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
    const nowMs = this.#whole.clock.monotonicMs()
    this.#admitStarving()
    const waiting = [...this.#waiters.values()]
    // Hundreds may wait for a minute, so sort only when at least one can be admitted.
    if (waiting.some(({ reader, bytes }) => this.allows(reader, bytes)))
      waiting.sort((a, b) => this.#heldFor(a.reader) - this.#heldFor(b.reader))
    this.#releasedBytes = 0
    this.#hasReadingWaiter = false
    for (const waiter of waiting) this.#decide(waiter, nowMs)
    this.#schedulePoll()
  }

  #schedulePoll(): void {
    if (this.#isPollScheduled || this.#waiters.size + this.#retrying.size === 0) return
    this.#isPollScheduled = true
    this.#whole.clock.setTimer(POLL_INTERVAL_MS, () => {
      this.#isPollScheduled = false
      // A producer may have found that it has nothing to send any more.
      for (const [reader, isProducing] of this.#retrying)
        if (reader.ended || !isProducing()) this.release(reader)
      this.#admit()
    })
  }

  /**
   * If a whole room has been released and the first waiter that reads still does not fit, smaller responses keep refilling
   * it. The waiter is then admitted on top of them. Holding them back instead would make all clients wait for the slowest.
   */
  #admitStarving(): void {
    const room = this.roomBytes
    for (const waiter of this.#waiters.values()) {
      const { reader, bytes } = waiter
      if (!reader.isReading || reader.ended) continue
      waiter.missedBytes += this.#releasedBytes
      // Only one response at a time may have any size.
      if (Math.min(bytes, this.unsent.largestBytes) > room / 2) continue
      if (waiter.missedBytes >= room && this.countedBytes - room <= room * HEADROOM_SHARE)
        this.#settle(waiter, true)
      return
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
