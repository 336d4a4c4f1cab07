import type { Socket } from 'node:net'
import { Fifo } from '@etcd-ts/platform/fifo'

/** Bulk input that all connections together may read per event-loop iteration. */
const ITERATION_BYTES_MAX = 4 * 1024 * 1024
/** A read of this size, which is a full TLS record, suggests that more is waiting. Smaller reads are not counted. */
const BULK_BYTES = 16 * 1024
const RESUMED_PER_ITERATION = 16

/** Below the stream, whose `pause` and `resume` belong to the protocol's own backpressure. */
interface Handle {
  /** Whether the stream wants input. */
  readonly reading?: boolean
  readStart(): void
  readStop(): void
}

const handleOf = (socket: Socket): Handle | null | undefined =>
  (socket as { _handle?: Handle | null })._handle

/**
 * Bounds the time and memory that one event-loop iteration spends on uploads. Node reads up to 2 MiB from each ready
 * socket, so a thousand uploads would delay heartbeats by seconds, and outrun the garbage collector.
 */
export class ReadQuota {
  #leftBytes = ITERATION_BYTES_MAX
  #isRefillScheduled = false
  readonly #stopped = new Fifo<Socket>()

  /** Counts a read. Beyond the quota, the socket is not read again until its turn comes. */
  spend(socket: Socket, bytes: number): void {
    if (bytes < BULK_BYTES) return
    this.#leftBytes -= bytes
    if (this.#leftBytes < 0) {
      handleOf(socket)?.readStop()
      this.#stopped.push(socket)
    }
    if (this.#isRefillScheduled) return
    this.#isRefillScheduled = true
    setImmediate(this.#refill)
  }

  readonly #refill = (): void => {
    this.#leftBytes = ITERATION_BYTES_MAX
    for (let left = RESUMED_PER_ITERATION; left > 0 && this.#stopped.size > 0; left--) {
      const handle = handleOf(this.#stopped.shift()!)
      if (handle?.reading === true) handle.readStart()
    }
    this.#isRefillScheduled = this.#stopped.size > 0
    if (this.#isRefillScheduled) setImmediate(this.#refill)
  }
}
