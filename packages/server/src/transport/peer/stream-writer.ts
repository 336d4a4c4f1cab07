import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Barrier, Clock, Timer } from '@etcd-ts/platform'
import { type Message, MessageType } from '@etcd-ts/raft'
import { cancelOnHalfClose } from '../../api/http/responses.ts'
import type { PeerMetrics } from '../../common/metrics/index.ts'
import { messageSizeBound } from './append-stream.ts'
import { FrameBuffer } from './frame-buffer.ts'

/** A connection is closed after this long without progress in either direction. */
export const IDLE_TIMEOUT_MS = 5000
const LINK_HEARTBEAT_MS = IDLE_TIMEOUT_MS / 3
/** Queue limits. Messages beyond them are dropped. */
const QUEUED_MESSAGES_MAX = 4096
const QUEUED_BYTES_MAX = 32 * 1024 * 1024
/** Maximum size of one socket write, which must complete within `IDLE_TIMEOUT_MS`. */
const WRITE_BYTES_MAX = 256 * 1024
/** Chunks are cut at this size, so that a large backlog is encoded over several event-loop iterations. */
const CHUNK_BYTES = 128 * 1024

const LAST_CHUNK = '0\r\n\r\n'

const RESOLVED = Promise.resolve()

/** Like `queueMicrotask`, for which Node creates an `AsyncResource` each time. */
function inMicrotask(run: () => void): void {
  // oxlint-disable-next-line typescript/no-floating-promises -- `#schedule` catches what `run` throws
  RESOLVED.then(run)
}

export interface FrameEncoder {
  linkHeartbeat(out: FrameBuffer): void
  encode(message: Message, out: FrameBuffer): void
}

export interface StreamWriterOptions {
  readonly encoder: FrameEncoder
  readonly barrier: Barrier
  readonly clock: Clock
  readonly metrics: PeerMetrics
  /** @param lostMessages whether messages were still queued or being written, and may have been lost */
  readonly onClosed: (lostMessages: boolean, error: string) => void
}

/**
 * The sending end of a stream: an unbounded chunked response to the peer's GET.
 *
 * Messages queued in one event-loop iteration are coalesced into one write, up to `CHUNK_BYTES`. While a write is in
 * flight, later messages accumulate in a bounded queue. This class does its own HTTP chunking and writes directly to
 * the socket, bypassing the response object.
 */
export class StreamWriter {
  readonly #options: StreamWriterOptions
  readonly #socket: Socket
  readonly #buffer = new FrameBuffer()
  /** Messages not yet encoded, and an upper bound of their encoded size. */
  #queue: Message[] = []
  #queuedBytes = 0
  /** The unwritten remainder of the current chunk. */
  #segments: Uint8Array[] = []
  /** Set if the last chunk was cut short. The rest of the queue is encoded in a later event-loop iteration. */
  #isCut = false
  #isWriting = false
  #writeStartMs = 0
  #isScheduled = false
  #isClosed = false
  #timer: Timer

  /** @param response must not have been written to; its headers are sent immediately */
  constructor(response: ServerResponse, socket: Socket, options: StreamWriterOptions) {
    this.#options = options
    this.#socket = socket
    response.writeHead(200)
    response.flushHeaders()
    cancelOnHalfClose(response)
    response.on('close', () => this.#closed('the connection was closed'))
    response.on('error', () => socket.destroy())
    this.#timer = this.#armHeartbeat()
  }

  /** Whether a quarter of the queue is in use. */
  get isCongested(): boolean {
    return 4 * this.#queue.length >= QUEUED_MESSAGES_MAX || 4 * this.#queuedBytes >= QUEUED_BYTES_MAX
  }

  /** @returns false if the message was dropped because the queue is full or the stream is closed */
  send(message: Message, sizeBound: number): boolean {
    if (this.#isClosed) return false
    if (message.type === MessageType.MsgApp) this.#dropAppendsAfter(message.index)
    const queuedBytes = this.#queuedBytes
    if (
      this.#queue.length >= QUEUED_MESSAGES_MAX ||
      (queuedBytes > 0 && queuedBytes + sizeBound > QUEUED_BYTES_MAX)
    ) {
      return false
    }
    this.#queue.push(message)
    this.#queuedBytes += sizeBound
    this.#schedule(inMicrotask)
    return true
  }

  /**
   * After a rejection or a lost message, Raft goes back and sends all later entries again. The duplicates would fill the
   * queue, and each message that is then dropped would make Raft go back once more.
   */
  #dropAppendsAfter(index: number): void {
    const queue = this.#queue
    for (let last = queue.at(-1); last?.type === MessageType.MsgApp; last = queue.at(-1)) {
      if (last.index + last.entries.length <= index) return
      this.#queuedBytes -= messageSizeBound(last)
      queue.pop()
    }
  }

  /** Closes the stream, cleanly unless a write is in flight. Queued messages are dropped. */
  close(): void {
    if (this.#isClosed) return
    const isClean = !this.#isWriting
    this.#closed('the stream was closed')
    if (isClean) {
      this.#socket.write(LAST_CHUNK, 'latin1')
      this.#socket.destroySoon()
    } else {
      this.#socket.destroy()
    }
  }

  #armHeartbeat(): Timer {
    const { clock, encoder } = this.#options
    // All streams use the same multiples of the interval, so that they share a wake-up here and on the peer.
    const nowMs = clock.monotonicMs()
    const dueMs = (Math.round(nowMs / LINK_HEARTBEAT_MS) + 1) * LINK_HEARTBEAT_MS
    return clock.setTimer(dueMs - nowMs, () => {
      this.#timer = this.#armHeartbeat()
      if (this.#isWriting && clock.monotonicMs() - this.#writeStartMs > IDLE_TIMEOUT_MS) {
        this.#closed('i/o timeout')
        this.#socket.destroy()
        return
      }
      // A heartbeat behind a blocked write would only lengthen the queue.
      if (this.#isWriting) return
      encoder.linkHeartbeat(this.#buffer)
      this.#schedule(inMicrotask)
    })
  }

  #schedule(when: (run: () => void) => void): void {
    if (this.#isScheduled || this.#isWriting) return
    this.#isScheduled = true
    when(() => {
      this.#isScheduled = false
      try {
        if (!this.#isClosed) this.#flush()
      } catch (error) {
        this.#options.barrier.fail(error, () => this.#socket.destroy())
      }
    })
  }

  #flush(): void {
    this.#encodeSome()
    this.#options.metrics.sentBytes += this.#buffer.sizeBytes
    this.#segments = this.#buffer.takeChunk()
    this.#writeSome()
  }

  #encodeSome(): void {
    const queue = this.#queue
    const buffer = this.#buffer
    let count = 0
    while (count < queue.length && buffer.sizeBytes < CHUNK_BYTES)
      this.#options.encoder.encode(queue[count++]!, buffer)
    this.#isCut = count < queue.length
    this.#queue = this.#isCut ? queue.slice(count) : []
    this.#queuedBytes = this.#isCut ? this.#queuedBytes - buffer.sizeBytes : 0
  }

  #writeSome(): void {
    this.#isWriting = true
    this.#writeStartMs = this.#options.clock.monotonicMs()
    const socket = this.#socket
    const segments = this.#takeSegments()
    const last = segments.pop()
    // Corking would take a single segment through the stream's queue for nothing.
    if (segments.length > 0) socket.cork()
    for (const segment of segments) socket.write(segment)
    if (last !== undefined) socket.write(last, this.#onWritten)
    if (segments.length > 0) socket.uncork()
  }

  /** Takes as many segments as fit in one write, or a prefix of the first if it is too large. */
  #takeSegments(): Uint8Array[] {
    const segments = this.#segments
    let count = 0
    let sizeBytes = 0
    for (; count < segments.length; count++) {
      sizeBytes += segments[count]?.length ?? 0
      if (sizeBytes > WRITE_BYTES_MAX) break
    }
    const first = segments[0]
    if (count === 0 && first !== undefined) {
      segments[0] = first.subarray(WRITE_BYTES_MAX)
      return [first.subarray(0, WRITE_BYTES_MAX)]
    }
    return segments.splice(0, count)
  }

  readonly #onWritten = (error?: Error | null): void => {
    this.#isWriting = false
    // After a write error the socket closes, and the close handler ends this stream.
    if ((error !== undefined && error !== null) || this.#isClosed) return
    try {
      this.#continue()
    } catch (exception) {
      this.#options.barrier.fail(exception, () => this.#socket.destroy())
    }
  }

  #continue(): void {
    if (this.#segments.length > 0) {
      this.#writeSome()
      return
    }
    this.#buffer.recycle()
    if (this.#isCut) this.#schedule((run) => this.#options.clock.soon(run))
    else if (this.#queue.length > 0) this.#flush()
  }

  #closed(error: string): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#timer.cancel()
    const lostMessages = this.#queue.length > 0 || this.#isWriting
    this.#segments = []
    this.#options.onClosed(lostMessages, error)
  }
}
