import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock, Timer } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { PeerMetrics } from '../metrics/index.ts'
import { FrameBuffer } from './frame-buffer.ts'

/** A connection is closed when nothing moves on it for this long, in either direction. */
export const IDLE_TIMEOUT_MS = 5000
const LINK_HEARTBEAT_MS = IDLE_TIMEOUT_MS / 3
/** How many messages may wait for the connection; more are dropped. */
const QUEUED_MESSAGES_MAX = 4096
const QUEUED_BYTES_MAX = 32 * 1024 * 1024
/** The largest write: the connection has to take it within `IDLE_TIMEOUT_MS`. */
const WRITE_BYTES_MAX = 256 * 1024
/** With so many bytes a chunk is complete. A member that has missed thousands of entries gets them in several turns. */
const CHUNK_BYTES = 128 * 1024

/** How long a message that can wait waits for another one to leave with. */
const HOLD_MS = 5

const LAST_CHUNK = '0\r\n\r\n'

/** Writes the frames of one type of stream. */
export interface FrameEncoder {
  linkHeartbeat(out: FrameBuffer): void
  encode(message: Message, out: FrameBuffer): void
}

export interface StreamWriterOptions {
  readonly encoder: FrameEncoder
  readonly clock: Clock
  readonly metrics: PeerMetrics
  /** @param lostMessages some messages had not been handed to the system, and are lost */
  readonly onClosed: (lostMessages: boolean, error: string) => void
}

/**
 * The sending end of a stream: the endless answer to another member's request.
 *
 * The messages of one turn leave in one write, unless they are very many. While the connection has not taken it, later messages
 * gather for the next one, up to a bound. Messages that can wait do so for a moment, to leave with another one. This class makes
 * the HTTP chunks itself, and writes them past the response object.
 */
export class StreamWriter {
  readonly #options: StreamWriterOptions
  readonly #socket: Socket
  readonly #buffer = new FrameBuffer()
  /** Messages that are not encoded yet, and the bytes that they will take at most. */
  #queue: Message[] = []
  #queuedBytes = 0
  /** The part of the chunk that has not been written yet. */
  #segments: Uint8Array[] = []
  /** The last chunk has left messages in the queue, for another turn of the event loop. */
  #isCut = false
  #isWriting = false
  #writeStartMs = 0
  #isScheduled = false
  #isClosed = false
  #timer: Timer
  /** Set while there are only messages that can wait. */
  #holdTimer: Timer | undefined

  /** @param response still untouched; its header is sent at once */
  constructor(response: ServerResponse, socket: Socket, options: StreamWriterOptions) {
    this.#options = options
    this.#socket = socket
    response.writeHead(200)
    response.flushHeaders()
    response.on('close', () => this.#closed('the connection was closed'))
    response.on('error', () => socket.destroy())
    this.#timer = this.#armHeartbeat()
  }

  /**
   * @param canWait whether the message may leave a few milliseconds later, so that the other member need not wake up for it alone
   * @returns false when too many messages wait already, and this one is dropped
   */
  send(message: Message, sizeBound: number, canWait = false): boolean {
    if (this.#isClosed) return false
    const queuedBytes = this.#queuedBytes
    if (
      this.#queue.length >= QUEUED_MESSAGES_MAX ||
      (queuedBytes > 0 && queuedBytes + sizeBound > QUEUED_BYTES_MAX)
    ) {
      return false
    }
    this.#queue.push(message)
    this.#queuedBytes += sizeBound
    if (canWait) {
      this.#holdTimer ??= this.#options.clock.setTimer(HOLD_MS, () => this.#schedule(queueMicrotask))
    } else {
      this.#schedule(queueMicrotask)
    }
    return true
  }

  /** Ends the answer regularly, and drops the messages that wait. */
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
    return this.#options.clock.setTimer(LINK_HEARTBEAT_MS, () => {
      this.#timer = this.#armHeartbeat()
      const { clock, encoder } = this.#options
      if (this.#isWriting && clock.monotonicMs() - this.#writeStartMs > IDLE_TIMEOUT_MS) {
        this.#closed('i/o timeout')
        this.#socket.destroy()
        return
      }
      // Behind an unfinished write, a heartbeat would only lengthen the queue.
      if (this.#isWriting) return
      encoder.linkHeartbeat(this.#buffer)
      this.#schedule(queueMicrotask)
    })
  }

  #schedule(when: (run: () => void) => void): void {
    if (this.#isScheduled || this.#isWriting) return
    this.#isScheduled = true
    when(() => {
      this.#isScheduled = false
      if (!this.#isClosed) this.#flush()
    })
  }

  #flush(): void {
    this.#holdTimer?.cancel()
    this.#holdTimer = undefined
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
    socket.cork()
    for (const segment of segments) socket.write(segment)
    if (last !== undefined) socket.write(last, this.#onWritten)
    socket.uncork()
  }

  /** The next pieces that fit into one write, or the beginning of one that is too large. */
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
    // The socket then closes by itself, and ends this stream.
    if ((error !== undefined && error !== null) || this.#isClosed) return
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
    this.#holdTimer?.cancel()
    const lostMessages = this.#queue.length > 0 || this.#isWriting
    this.#segments = []
    this.#options.onClosed(lostMessages, error)
  }
}
