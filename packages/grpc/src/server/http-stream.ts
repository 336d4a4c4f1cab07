import type { Socket } from 'node:net'
import type { Connection } from '../http2/connection.ts'
import { ErrorCode } from '../http2/frames.ts'
import { Stream } from '../http2/stream.ts'
import { type Pair, plainBlock } from './response-blocks.ts'

/** The connection of an `HttpStream`. */
interface HttpConnection extends Connection {
  onResponseComplete(stream: Stream): void
}

/** The head of a request that is not gRPC's. */
export interface HttpHead {
  readonly method: string
  /** Path and query. */
  readonly target: string
  /** All fields in their order, with the authority as `host`. */
  readonly fields: readonly Pair[]
}

/** A request that is not gRPC's, and its response: a body in each direction. */
export class HttpStream extends Stream {
  declare readonly connection: HttpConnection
  readonly head: HttpHead
  /** A part of the request's body. Ask for the next one with `readMore`. */
  onBody: ((bytes: Buffer) => void) | undefined
  onBodyEnd: (() => void) | undefined
  /** `write` may be called again. */
  onDrain: (() => void) | undefined
  /** The last event: the response is complete, or the client has gone. */
  onClose: (() => void) | undefined
  /** Bytes that the owner has got since it last asked for more. */
  #unread = 0

  constructor(connection: HttpConnection, id: number, head: HttpHead) {
    super(connection, id, connection.sender.initialWindow, connection.limits.streamWindowBytes)
    this.head = head
  }

  get socket(): Socket {
    return this.connection.socket
  }

  /** Bytes of the response that wait for the client. */
  get bufferedBytes(): number {
    return this.pending === undefined ? 0 : this.pending.bytes
  }

  // ---- the request

  onData(bytes: Buffer, start: number, end: number): void {
    if (!this.connection.store(this, end - start)) return
    this.#unread += end - start
    this.onBody?.(Buffer.from(bytes.subarray(start, end)))
  }

  /** The owner has read what it got, so the client may send more. */
  readMore(): void {
    this.#release()
    if (!this.remoteClosed) this.returnWindow()
  }

  #release(): void {
    this.connection.assemblyBytes -= this.#unread
    this.#unread = 0
  }

  onRemoteEnd(): void {
    if (!this.localClosed) this.onBodyEnd?.()
  }

  // ---- the response

  /** Sends the head of the response. @param isWhole whether no body follows */
  sendHead(status: number, fields: readonly Pair[], isWhole = false): void {
    if (this.localClosed) return
    const block = plainBlock([[':status', String(status)], ...fields])
    this.connection.sender.headers(this.id, block, block.length, isWhole)
    this.hasResponseHeaders = true
    if (isWhole) this.onLocalEnd()
  }

  /**
   * Sends a part of the body.
   *
   * @param bytes not to be changed afterwards
   * @param isLast whether the response ends with it
   * @returns false: write no more until `onDrain`
   */
  write(bytes: Buffer, isLast = false): boolean {
    return this.localClosed || this.connection.sender.data(this, bytes, isLast)
  }

  /** Ends a response after its head. */
  end(trailers: readonly Pair[] = []): void {
    if (this.localClosed) return
    const { sender } = this.connection
    if (trailers.length === 0) sender.endStream(this)
    else sender.trailers(this, plainBlock(trailers))
  }

  /** Ends a request whose response cannot be completed. */
  cancel(): void {
    if (this.localClosed) return
    this.connection.cancelStream(this, ErrorCode.InternalError)
    this.#close()
  }

  // ---- the connection's side

  onSendDrained(): void {
    this.onDrain?.()
  }

  onLocalEnd(): void {
    this.connection.onResponseComplete(this)
    this.#close()
  }

  onReset(): void {
    this.#close()
  }

  onConnectionLost(): void {
    this.#close()
  }

  #close(): void {
    this.#release()
    const { onClose } = this
    this.onClose = undefined
    onClose?.()
  }
}
