import type { DeadlineItem } from '../call/deadline-wheel.ts'
import { TRUNCATED_MESSAGE, MessageStream } from '../call/message-stream.ts'
import { MetadataList } from '../call/metadata.ts'
import type { Metadata } from '../call/service.ts'
import { Code, type Status } from '../call/status.ts'
import { ErrorCode } from '../http2/frames.ts'
import type { HpackDecoder } from '../http2/hpack/decoder.ts'
import type { CallStream, ClientConnection } from './client-connection.ts'
import { nonGrpcStatus, readResponseHead, resetStatus } from './response-head.ts'
import type { CallOptions } from '../call/transport.ts'

export interface CallListener {
  onHeaders?: ((metadata: Metadata) => void) | undefined
  /** The message is a view that is valid only during the callback. */
  onMessage?: ((message: Uint8Array) => void) | undefined
  /** `write` may be called again. */
  onDrain?: (() => void) | undefined
  /**
   * The final event, also for status OK. `unprocessed` means that the server is known not to have processed the call.
   * `isLocal` means that the status is not one that the server sent.
   */
  onEnd?: ((status: Status, trailers: Metadata, unprocessed: boolean, isLocal: boolean) => void) | undefined
}

const CANCELLED: Status = { code: Code.Cancelled, message: 'context canceled' }
const DEADLINE_EXCEEDED: Status = { code: Code.DeadlineExceeded, message: 'context deadline exceeded' }

function tooLarge(sizeBytes: number, bytesMax: number): Status {
  return {
    code: Code.ResourceExhausted,
    message: `trying to send message larger than max (${sizeBytes} vs. ${bytesMax})`,
  }
}

/** A client-side call. It has no stream id while it is queued behind the server's SETTINGS_MAX_CONCURRENT_STREAMS. */
export class ClientCall extends MessageStream implements CallStream {
  declare readonly connection: ClientConnection
  readonly path: string
  readonly options: CallOptions
  ended = false
  awaitsResponse = false

  deadlineAtMs: number
  deadlineNext: DeadlineItem | undefined = undefined
  deadlinePrevious: DeadlineItem | undefined = undefined
  deadlineSlot = -1

  readonly #listener: CallListener
  readonly #onAbort: (() => void) | undefined
  #halfClosed = false
  /** The call was half-closed while it was queued, with no buffered message to carry END_STREAM. */
  #isEndPending = false
  /** The received trailers, kept until all messages have been delivered. */
  #finalStatus: { status: Status; trailers: Metadata } | undefined

  constructor(connection: ClientConnection, path: string, options: CallOptions, listener: CallListener) {
    super(connection, 0, 0, connection.limits.streamWindowBytes, connection.settings.receiveBytesMax)
    this.path = path
    this.options = options
    this.#listener = listener
    this.deadlineAtMs =
      options.deadlineMs === undefined ? Infinity : this.connection.clock.monotonicMs() + options.deadlineMs
    if (options.signal !== undefined) {
      this.#onAbort = () => this.cancel()
      options.signal.addEventListener('abort', this.#onAbort, { once: true })
    }
  }

  /** Called once the request headers have been written. Opening the send window releases any buffered messages. */
  onOpened(): void {
    this.connection.sender.addStreamWindow(this, this.connection.sender.initialWindow)
    if (this.#isEndPending) this.connection.sender.endStream(this)
  }

  get isOnExhaustedConnection(): boolean {
    return this.connection.isExhausted
  }

  /** @returns false if the caller should wait for `onDrain` */
  write(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.ended || this.#halfClosed) return true
    const { sender, settings } = this.connection
    if (end - start > settings.sendBytesMax) {
      this.#stop(tooLarge(end - start, settings.sendBytesMax))
      return true
    }
    this.awaitsResponse = true
    return sender.message(this, bytes, start, end, false)
  }

  /** Sends the call's only message, with END_STREAM. */
  writeLast(bytes: Uint8Array): void {
    if (this.ended) return
    const { sendBytesMax } = this.connection.settings
    if (bytes.length > sendBytesMax) this.#stop(tooLarge(bytes.length, sendBytesMax), true)
    else {
      this.#halfClosed = true
      this.awaitsResponse = true
      this.connection.sender.message(this, bytes, 0, bytes.length, true)
    }
  }

  halfClose(): void {
    if (this.ended || this.#halfClosed) return
    this.#halfClosed = true
    if (this.id !== 0 || this.pending !== undefined) this.connection.sender.endStream(this)
    else this.#isEndPending = true
  }

  cancel(): void {
    this.#stop(CANCELLED)
  }

  giveUp(status: Status): void {
    this.#stop(status, this.options.movable === true)
  }

  get bufferedBytes(): number {
    return this.pending === undefined ? 0 : this.pending.bytes
  }

  // ---- response

  onHeaderBlock(decoder: HpackDecoder, endStream: boolean): void {
    const { connection } = this
    if (decoder.overflowed) {
      this.#stop({ code: Code.Internal, message: 'peer header list size exceeded limit' })
      return
    }
    const head = readResponseHead(decoder.fields, decoder.count, this.hasResponseHeaders)
    if (head === undefined || (this.hasResponseHeaders && !endStream)) {
      connection.resetStream(this, ErrorCode.ProtocolError)
      return
    }
    // Skip interim 1xx responses (RFC 9113, 8.1).
    if (!this.hasResponseHeaders && head.httpStatus < 200 && !endStream) return
    const first = !this.hasResponseHeaders
    this.hasResponseHeaders = true
    if (first && (head.httpStatus !== 200 || !head.isGrpc)) {
      this.#stop(nonGrpcStatus(head))
      return
    }
    if (!endStream) {
      this.encoding = head.encoding
      this.#listener.onHeaders?.(head.metadata)
      return
    }
    this.remoteClosed = true
    if (head.status === undefined) this.onMessagesEnd()
    else this.#endAfterMessages(head.status, head.metadata)
  }

  override onData(bytes: Buffer, start: number, end: number): void {
    if (this.hasResponseHeaders) super.onData(bytes, start, end)
    else this.connection.resetStream(this, ErrorCode.ProtocolError)
  }

  /** The status must not overtake messages, so it waits while delivery is paused. */
  #endAfterMessages(status: Status, trailers: Metadata): void {
    this.#finalStatus = { status, trailers }
    this.onRemoteEnd()
  }

  protected onMessageBytes(message: Buffer): void {
    const { settings } = this.connection
    settings.receivedBytes += message.length
    settings.lastStatus = undefined
    this.awaitsResponse = false
    this.#listener.onMessage?.(message)
  }

  protected onMessageError(status: Status): void {
    this.#stop(status)
  }

  protected onTruncatedMessage(): void {
    // If the server failed in the middle of a message, its status says more than "unexpected EOF".
    if (this.#finalStatus !== undefined && this.#finalStatus.status.code !== Code.Ok) this.onMessagesEnd()
    else this.#stop(TRUNCATED_MESSAGE)
  }

  protected onMessagesEnd(): void {
    const final = this.#finalStatus
    this.connection.settings.lastStatus = final?.status
    if (final !== undefined) this.#end(final.status, final.trailers, false)
    else
      this.#end(
        { code: Code.Internal, message: 'server closed the stream without sending trailers' },
        MetadataList.empty,
        false,
      )
    if (this.localClosed) this.connection.removeStream(this)
    // The server finished before it had received the whole request, and does not need the rest.
    else this.connection.cancelStream(this, ErrorCode.NoError)
  }

  onLocalEnd(): void {
    this.localClosed = true
    if (this.remoteClosed) this.connection.removeStream(this)
  }

  // ---- termination

  onReset(code: number, byPeer: boolean): void {
    // That reset only ends the request. A paused call has yet to deliver the complete response (RFC 9113, 8.1).
    if (code === ErrorCode.NoError && this.#finalStatus !== undefined) {
      this.#halfClosed = true
      return
    }
    const refused = byPeer && code === ErrorCode.RefusedStream
    // A Go server cancels the stream at the call's deadline, which may be before the timer here has fired.
    const isTimeout = code === ErrorCode.Cancel && this.connection.clock.monotonicMs() >= this.deadlineAtMs
    this.#end(isTimeout ? DEADLINE_EXCEEDED : resetStatus(code), MetadataList.empty, refused)
  }

  onConnectionLost(): void {
    this.#end(this.connection.lostStatus, MetadataList.empty, false)
  }

  /** Ends a call that the server has not processed, and that may therefore be retried elsewhere. */
  refused(status: Status): void {
    this.#end(status, MetadataList.empty, true)
  }

  onDeadline(): void {
    this.#stop(DEADLINE_EXCEEDED)
  }

  onSendDrained(): void {
    if (!this.ended) this.#listener.onDrain?.()
  }

  /** Ends the call locally, and resets its stream. */
  #stop(status: Status, unprocessed = false): void {
    if (this.ended) return
    this.connection.abandon(this)
    this.#end(status, MetadataList.empty, unprocessed)
  }

  #end(status: Status, trailers: Metadata, unprocessed: boolean): void {
    if (this.ended) return
    this.ended = true
    this.connection.settings.deadlines.remove(this)
    if (this.#onAbort !== undefined) this.options.signal!.removeEventListener('abort', this.#onAbort)
    this.dropMessages()
    this.#listener.onEnd?.(status, trailers, unprocessed, status !== this.#finalStatus?.status)
  }
}
