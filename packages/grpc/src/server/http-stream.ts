import type { Socket } from 'node:net'
import type { Barrier } from '@etcd-ts/platform/barrier'
import { unpooledCopy } from '@etcd-ts/platform/unpooled'
import type { Account, RequestMemory } from '../budget/account.ts'
import type { Connection } from '../http2/connection.ts'
import { ErrorCode } from '../http2/frames.ts'
import { Stream } from '../http2/stream.ts'
import { type Pair, plainBlock } from './response-blocks.ts'

/** The memory of a chunk of the body beyond its bytes. */
const CHUNK_BYTES = 128

interface HttpConnection extends Connection {
  readonly host: { readonly barrier: Barrier }
  readonly account: Account
  onResponseComplete(stream: Stream): void
}

/** The request line and headers of a non-gRPC request. */
export interface HttpHead {
  readonly method: string
  /** Path and query. */
  readonly target: string
  /** The header fields in their received order, with `:authority` as `host`. */
  readonly fields: readonly Pair[]
}

/** A non-gRPC HTTP/2 request and its response. */
export class HttpStream extends Stream implements RequestMemory {
  declare readonly connection: HttpConnection
  readonly head: HttpHead
  /** Receives a copy of each chunk of the request body. Call `readMore` once it has been consumed. */
  onBody: ((bytes: Buffer) => void) | undefined
  onBodyEnd: (() => void) | undefined
  /** `write` may be called again. */
  onDrain: (() => void) | undefined
  /** The final event: the response is complete, or the stream or connection was closed. */
  onClose: (() => void) | undefined
  /** The memory of what `onBody` has received since the last `consumed`. */
  #inputBytes = 0

  constructor(connection: HttpConnection, id: number, head: HttpHead) {
    super(connection, id, connection.sender.initialWindow, connection.limits.streamWindowBytes)
    this.head = head
  }

  get account(): Account {
    return this.connection.account
  }

  get socket(): Socket {
    return this.connection.socket
  }

  /** Response bytes that have not been sent yet. */
  get bufferedBytes(): number {
    return this.pending === undefined ? 0 : this.pending.bytes
  }

  // ---- request

  open(onRequest: (stream: HttpStream) => void): void {
    this.#guard(() => onRequest(this))
  }

  /** Runs code that serves this request behind the server's barrier. */
  #guard(work: () => void): void {
    this.connection.host.barrier.run(work, () => this.cancel())
  }

  onData(bytes: Buffer, start: number, end: number): void {
    this.#inputBytes += end - start + CHUNK_BYTES
    this.hold(end - start + CHUNK_BYTES)
    this.#guard(() => this.onBody?.(unpooledCopy(bytes.subarray(start, end))))
  }

  /** Marks the delivered chunks as read, which replenishes the client's window. */
  readMore(): void {
    if (!this.remoteClosed) this.returnWindow()
  }

  consumed(): void {
    this.hold(-this.#inputBytes)
    this.#inputBytes = 0
  }

  onRemoteEnd(): void {
    if (!this.localClosed) this.#guard(() => this.onBodyEnd?.())
  }

  // ---- response

  /** @param isWhole true if no body follows */
  sendHead(status: number, fields: readonly Pair[], isWhole = false): void {
    if (this.localClosed) return
    const block = plainBlock([[':status', String(status)], ...fields])
    this.connection.sender.headers(this.id, block, block.length, isWhole)
    this.hasResponseHeaders = true
    if (isWhole) this.onLocalEnd()
  }

  /**
   * Sends a chunk of the body.
   *
   * @param bytes not copied; the caller must not modify them afterwards
   * @param isLast whether this chunk ends the response
   * @returns false if the caller should stop writing until `onDrain`
   */
  write(bytes: Buffer, isLast = false): boolean {
    if (!this.localClosed && this.account.rejectsResponse(bytes.length)) this.evict()
    return this.localClosed || this.connection.sender.data(this, bytes, isLast)
  }

  /** Ends the response. `sendHead` must have been called. */
  end(trailers: readonly Pair[] = []): void {
    if (this.localClosed) return
    const { sender } = this.connection
    if (trailers.length === 0) sender.endStream(this)
    else sender.trailers(this, plainBlock(trailers))
  }

  /** Aborts the response with RST_STREAM INTERNAL_ERROR. */
  cancel(): void {
    this.#reset(ErrorCode.InternalError)
  }

  /** Aborts the request to release its memory. */
  evict(): void {
    this.#reset(ErrorCode.EnhanceYourCalm)
  }

  #reset(code: number): void {
    if (this.localClosed) return
    this.connection.cancelStream(this, code)
    this.#close()
  }

  // ---- called by the connection

  onSendDrained(): void {
    this.#guard(() => this.onDrain?.())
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
    const { onClose } = this
    this.onClose = undefined
    if (onClose !== undefined) this.#guard(onClose)
  }
}
