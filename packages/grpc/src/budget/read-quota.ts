import type { Socket } from 'node:net'
import { resumeReading, stopReading } from '@etcd-ts/platform/sockets'
import type { Clock } from '@etcd-ts/platform/clock'

const ITERATION_BYTES_DEFAULT = 4 * 1024 * 1024
/**
 * Only a socket that delivers this much in a row counts as an upload, so that small requests do not queue behind
 * uploads. Consecutive reads are added up, because TLS delivers one record at a time and small records would escape the
 * quota.
 */
const BULK_BYTES = 16 * 1024
/**
 * A resumed socket is read at least once before it can be stopped again, so resuming all of them together would overrun
 * the quota.
 */
const RESUMED_PER_ITERATION = 16
const THROTTLED_MS = 100

/**
 * Bounds the time and memory that one event-loop iteration spends on uploads. Node reads up to 2 MiB from each ready
 * socket, so a thousand uploads would delay heartbeats by seconds, and outrun the garbage collector.
 */
export class ReadQuota {
  /** Set while the process is short of memory. The quota then lasts `THROTTLED_MS`, so that the collector can catch up. */
  isThrottled = false
  readonly #iterationBytesMax: number
  #leftBytes: number
  #isRefillScheduled = false
  /** In the order of their turns. A stopped socket may be stopped again, because its stream can restart it. */
  readonly #stopped = new Set<Socket>()
  #lastSocket: Socket | undefined
  #uncountedBytes = 0
  readonly #clock: Clock

  /** @param iterationBytesMax the bulk input that all connections together may read per event-loop iteration */
  constructor(clock: Clock, iterationBytesMax = ITERATION_BYTES_DEFAULT) {
    this.#clock = clock
    this.#iterationBytesMax = iterationBytesMax
    this.#leftBytes = iterationBytesMax
  }

  /** Counts a read. Beyond the quota, the socket is not read again until its turn comes. */
  spend(socket: Socket, bytes: number): void {
    this.#uncountedBytes = socket === this.#lastSocket ? this.#uncountedBytes + bytes : bytes
    this.#lastSocket = socket
    if (this.#uncountedBytes < BULK_BYTES) return
    this.#leftBytes -= this.#uncountedBytes
    this.#uncountedBytes = 0
    if (this.#leftBytes < 0) {
      stopReading(socket)
      this.#stopped.add(socket)
    }
    if (!this.#isRefillScheduled) this.#scheduleRefill()
  }

  #scheduleRefill(): void {
    this.#isRefillScheduled = true
    if (this.isThrottled) this.#clock.setTimer(THROTTLED_MS, this.#refill)
    else this.#clock.soon(this.#refill)
  }

  readonly #refill = (): void => {
    this.#leftBytes = this.#iterationBytesMax
    this.#resume()
  }

  readonly #resume = (): void => {
    let left = this.#leftBytes > 0 ? RESUMED_PER_ITERATION : 0
    for (const socket of this.#stopped) {
      if (left-- === 0) break
      this.#stopped.delete(socket)
      resumeReading(socket)
    }
    if (this.#stopped.size === 0) this.#isRefillScheduled = false
    // Only a quota that is used up is worth a pause, or small uploads would wait for seconds.
    else if (this.isThrottled && this.#leftBytes > 0) this.#clock.soon(this.#resume)
    else this.#scheduleRefill()
  }
}
