import type { Clock, Timer } from './clock.ts'
import { type SharedOutput, openSharedOutput } from './shared-output.ts'
import { unpooledCopy } from './unpooled.ts'

/** Limit on output queued for a slow reader. Further lines are dropped and counted. */
const QUEUED_BYTES_MAX = 1024 * 1024
const RETRY_MS = 20
/** Bounds `flush` to about one second, because the reader may never resume. */
const FLUSH_ATTEMPTS_MAX = 200
const FLUSH_PAUSE_MS = 5

/**
 * Logs to stdout, stderr or a pipe. Lines are written synchronously, so none is lost when the process exits. If the reader is
 * slow, lines are queued instead of blocking the event loop.
 */
export class StreamSink {
  readonly #output: SharedOutput
  readonly #clock: Clock
  readonly #onDropped: (lines: number) => void
  #queue: Buffer[] = []
  #queuedBytes = 0
  #dropped = 0
  #retry: Timer | undefined
  /** Prevents writes after `close`, when the descriptor number may have been reused for another file. */
  #closed = false

  /** @param onDropped receives the number of dropped lines once the reader has caught up */
  constructor(target: number | SharedOutput, clock: Clock, onDropped: (lines: number) => void) {
    this.#output = typeof target === 'number' ? openSharedOutput(target) : target
    this.#clock = clock
    this.#onDropped = onDropped
  }

  get isDrained(): boolean {
    return this.#queue.length === 0
  }

  write(line: string | Uint8Array): void {
    if (this.#closed) return
    const bytes = Buffer.from(line)
    if (this.#queue.length === 0) {
      const rest = writeSome(this.#output, bytes)
      if (rest.length === 0) return
      // Always queue the rest of a partial write, even over the limit, so that lines are never torn.
      this.#enqueue(rest)
    } else if (this.#queuedBytes + bytes.length > QUEUED_BYTES_MAX) {
      this.#dropped++
    } else {
      this.#enqueue(bytes)
    }
  }

  flush(): void {
    const pause = new Int32Array(new SharedArrayBuffer(4))
    for (let attempt = 0; attempt < FLUSH_ATTEMPTS_MAX && !this.#drain(); attempt++) {
      Atomics.wait(pause, 0, 0, FLUSH_PAUSE_MS)
    }
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#retry?.cancel()
    this.#queue = []
    this.#output.close()
  }

  #enqueue(bytes: Buffer): void {
    this.#queue.push(unpooledCopy(bytes))
    this.#queuedBytes += bytes.length
    if (this.#retry === undefined) this.#retryLater()
  }

  #retryLater(): void {
    this.#retry = this.#clock.setTimer(RETRY_MS, () => {
      this.#retry = undefined
      if (!this.#drain() && this.#retry === undefined) this.#retryLater()
    })
  }

  /** @returns whether the queue is empty */
  #drain(): boolean {
    let written = 0
    for (const bytes of this.#queue) {
      const rest = writeSome(this.#output, bytes)
      this.#queuedBytes -= bytes.length - rest.length
      if (rest.length > 0) {
        this.#queue = [rest, ...this.#queue.slice(written + 1)]
        return false
      }
      written++
    }
    this.#queue = []
    const dropped = this.#dropped
    this.#dropped = 0
    if (dropped > 0) this.#onDropped(dropped)
    return this.#queue.length === 0
  }
}

/** Whether a write has failed because the reader is behind, or has not opened the FIFO yet. */
export function awaitsReader(error: unknown): boolean {
  return error instanceof Error && 'code' in error && (error.code === 'EAGAIN' || error.code === 'ENXIO')
}

/** @returns the part that could not be written yet */
function writeSome(output: SharedOutput, bytes: Buffer): Buffer {
  let rest = bytes
  try {
    while (rest.length > 0) rest = rest.subarray(output.write(rest))
  } catch (error) {
    // The reader is gone, so the line is dropped.
    if (!awaitsReader(error)) return rest.subarray(rest.length)
  }
  return rest
}
