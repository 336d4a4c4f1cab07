import type { Socket } from 'node:net'
import type { Barrier } from '@etcd-ts/platform/barrier'
import { type Borrowed, endLoan } from '@etcd-ts/platform/borrowed'
import { unpooledCopy } from '@etcd-ts/platform/unpooled'
import type { Account } from '../budget/account.ts'
import type { ResponseReader } from '../budget/response-budget.ts'
import type { WaitingWrite } from '../budget/write-window.ts'
import type { DeadlineItem, DeadlineWheel } from '../call/deadline-wheel.ts'
import { InternalStatus } from '../call/grpc-error.ts'
import { TRUNCATED_MESSAGE, MessageStream } from '../call/message-stream.ts'
import type { CancelReason, Metadata, PartialResponse, StreamCall, UnaryCall } from '../call/service.ts'
import { Code, type Status } from '../call/status.ts'
import type { Connection } from '../http2/connection.ts'
import type { FramedMessages } from '../http2/framed-messages.ts'
import { EVICTED } from '../budget/memory-budget.ts'
import type { MethodEntry } from './method-table.ts'
import type { RequestHead } from './request-head.ts'
import {
  headerPairs,
  type Pair,
  plainBlock,
  plainOkTrailers,
  type ResponseBlocks,
  statusPairs,
} from './response-blocks.ts'

export interface CallHost {
  readonly deadlines: DeadlineWheel
  readonly receiveBytesMax: number
  readonly sendBytesMax: number
  readonly onCallEnded: ((path: string, tookMs: number) => void) | undefined
  readonly barrier: Barrier
  readonly statusOf: (error: unknown) => Status
  receivedBytes: number
  sentBytes: number
}

interface CallConnection extends Connection {
  readonly host: CallHost
  readonly account: Account
  readonly blocks: ResponseBlocks
  countWaiting(bytes: number): void
  spendTurn(): void
  onResponseComplete(stream: ServerStream): void
}

const OK: Status = { code: Code.Ok, message: '' }
const DEADLINE_EXCEEDED: Status = { code: Code.DeadlineExceeded, message: 'context deadline exceeded' }
/** For a unary call whose request is missing or truncated, etcd uses Unknown; for a streaming call, Internal. */
const NO_REQUEST: Status = { code: Code.Unknown, message: 'EOF' }
const TRUNCATED_REQUEST: Status = { code: Code.Unknown, message: 'unexpected EOF' }

/**
 * The status message for a client that has stopped reading. A streaming call gets Unavailable, after which watch
 * clients resume; a unary call gets ResourceExhausted, which clients need not retry.
 */
const STALLED = 'the client has read nothing of its response for too long'

/** A server-side call. One object is both the HTTP/2 stream and the call that the handler receives. */
export class ServerStream
  extends MessageStream
  implements UnaryCall, StreamCall, ResponseReader, DeadlineItem, WaitingWrite
{
  declare readonly connection: CallConnection
  readonly path: string
  readonly metadata: Metadata
  onCancel: ((reason: CancelReason) => void) | undefined = undefined
  onEnded: ((code: number) => void) | undefined = undefined
  onMessage: ((message: Uint8Array) => void) | undefined = undefined
  onHalfClose: (() => void) | undefined = undefined
  onDrain: (() => void) | undefined = undefined
  ended = false

  deadlineAtMs: number
  deadlineNext: DeadlineItem | undefined = undefined
  deadlinePrevious: DeadlineItem | undefined = undefined
  deadlineSlot = -1

  readonly #entry: MethodEntry
  readonly #startedMs: number
  /** A unary request that has not reached its handler yet. */
  #waiting: Buffer | undefined = undefined
  /** The size of the unary request that the handler has received, or -1. */
  #startedBytes = -1
  #isInWriteWindow = false
  #headers: Pair[] | undefined = undefined
  #trailers: Pair[] | undefined = undefined

  constructor(connection: CallConnection, id: number, head: RequestHead, entry: MethodEntry) {
    super(
      connection,
      id,
      connection.sender.initialWindow,
      connection.limits.streamWindowBytes,
      connection.host.receiveBytesMax,
    )
    this.#entry = entry
    this.#startedMs = connection.host.onCallEnded === undefined ? 0 : connection.clock.monotonicMs()
    if (entry.class === 'spared') this.spare()
    this.path = head.path
    this.metadata = head.metadata
    this.encoding = head.encoding
    this.contentLeft = head.contentLength
    this.deadlineAtMs = head.timeoutMs < 0 ? Infinity : connection.clock.monotonicMs() + head.timeoutMs
  }

  get account(): Account {
    return this.connection.account
  }

  get socket(): Socket {
    return this.connection.socket
  }

  remainingMs(): number | undefined {
    if (this.deadlineAtMs === Infinity) return undefined
    return Math.max(0, this.deadlineAtMs - this.connection.clock.monotonicMs())
  }

  get bufferedBytes(): number {
    return this.pending === undefined ? 0 : this.pending.bytes
  }

  get reader(): ResponseReader {
    return this
  }

  get waitingBytes(): number {
    return this.connection.sender.pendingBytes
  }

  get waitingCalls(): number {
    return this.connection.sender.pendingStreams
  }

  get isReading(): boolean {
    const { sender, closed } = this.connection
    return !closed && this.sendWindow > 0 && sender.window > 0 && !sender.output.blocked
  }

  setHeader(name: string, value: string): void {
    this.#headers ??= []
    this.#headers.push([name, value])
  }

  setTrailer(name: string, value: string): void {
    this.#trailers ??= []
    this.#trailers.push([name, value])
  }

  // ---- requests

  /** Invokes a streaming handler. A unary handler is invoked later, when its request message has arrived. */
  open(): void {
    const { method } = this.#entry
    if (method.kind !== 'stream') return
    try {
      method.handle(this)
    } catch (error) {
      this.#fail(error)
    }
  }

  protected onMessageBytes(message: Buffer): void {
    const entry = this.#entry
    const { method } = entry
    entry.messagesReceived++
    this.connection.host.receivedBytes += message.length
    if (method.kind === 'stream') {
      this.connection.spendTurn()
      try {
        this.onMessage?.(message)
      } catch (error) {
        this.#fail(error)
      }
      return
    }
    this.wantsMessages = false
    // The request is copied, either to wait here or by its handler.
    this.hold(message.length)
    const { writes } = this.account
    if (entry.class !== 'write' || writes.isOpen) {
      this.#start(message)
      return
    }
    this.#waiting = unpooledCopy(message)
    this.connection.countWaiting(message.length)
    writes.wait(this)
  }

  onTurn(): void {
    const request = this.#takeWaiting()
    if (request === undefined) return
    this.#start(request)
    endLoan(request)
  }

  #takeWaiting(): Buffer | undefined {
    const request = this.#waiting
    this.#waiting = undefined
    if (request !== undefined) this.connection.countWaiting(-request.length)
    return request
  }

  #start(request: Borrowed): void {
    const { method } = this.#entry
    this.#startedBytes = request.length
    this.#isInWriteWindow = this.#entry.class === 'write'
    if (this.#isInWriteWindow) this.account.writes.started(request.length)
    try {
      if (method.kind === 'unary') method.handle(this, request)
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Ends the call because its handler has thrown. */
  #fail(error: unknown): void {
    const status = this.connection.host.statusOf(error)
    if (status instanceof InternalStatus) this.#finish(status)
    else this.#abort(status, 'cancelled')
  }

  protected onMessageError(status: Status): void {
    this.#abort(status, 'cancelled')
  }

  protected onTruncatedMessage(): void {
    this.onMessageError(this.#entry.kind === 'unary' ? TRUNCATED_REQUEST : TRUNCATED_MESSAGE)
  }

  protected onMessagesEnd(): void {
    if (this.ended) return
    if (this.#entry.kind === 'unary') {
      this.#finish(NO_REQUEST)
      return
    }
    try {
      this.onHalfClose?.()
    } catch (error) {
      this.#fail(error)
    }
  }

  // ---- responses

  respond(bytes: Uint8Array, start = 0, end = bytes.length): void {
    if (this.ended || !this.#mayRespond(end - start)) return
    const { sender, blocks } = this.connection
    if (
      this.#headers === undefined &&
      this.#trailers === undefined &&
      sender.fitsUnaryResponse(this, end - start)
    ) {
      this.#markEnded(Code.Ok)
      sender.unaryResponse(this.id, blocks.takeHeaders(), bytes, start, end, blocks.takeOkTrailers())
      this.onLocalEnd()
      return
    }
    this.#sendHeaders()
    sender.message(this, bytes, start, end, false)
    this.#finish(OK)
  }

  /** Resolves immediately, because the sender charges the buffered chunks to the budget itself. */
  respondChunks(chunks: readonly Uint8Array[]): Promise<void> {
    const messageBytes = lengthOf(chunks)
    if (!this.ended && this.#mayRespond(messageBytes, chunks)) {
      this.#sendHeaders()
      this.connection.sender.messageChunks(this, chunks, messageBytes)
      this.#finish(OK)
    }
    return Promise.resolve()
  }

  respondInParts(messageBytes: number, onDrain: () => void): PartialResponse {
    const { sender } = this.connection
    this.onDrain = onDrain
    if (!this.ended && this.#mayRespond(messageBytes, [])) {
      this.#sendHeaders()
      sender.messageChunks(this, [], messageBytes)
    }
    return {
      write: (chunks) => this.ended || sender.moreChunks(this, chunks, messageBytes),
      end: () => this.#finish(OK),
    }
  }

  /** Counts a unary response. If it exceeds the send limit or the memory, fails the call and returns false. */
  #mayRespond(messageBytes: number, chunks?: readonly Uint8Array[]): boolean {
    const { host } = this.connection
    if (messageBytes > host.sendBytesMax) {
      this.#finish(tooLarge('grpc: ', messageBytes, host.sendBytesMax))
      return false
    }
    if (!this.#hasMemoryFor(messageBytes, chunks)) return false
    this.#entry.messagesSent++
    host.sentBytes += messageBytes
    return true
  }

  #hasMemoryFor(messageBytes: number, chunks?: readonly Uint8Array[]): boolean {
    const { account } = this
    const isRejected =
      chunks === undefined ? account.rejectsResponse(messageBytes, this) : account.rejectsChunks(chunks, this)
    if (isRejected) this.evict()
    return !isRejected
  }

  fail(status: Status): void {
    this.#finish(status)
  }

  write(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.ended || !this.#beginMessage(end - start)) return true
    return this.connection.sender.message(this, bytes, start, end, false)
  }

  writeChunks(chunks: readonly Uint8Array[]): boolean {
    const messageBytes = lengthOf(chunks)
    if (this.ended || !this.#beginMessage(messageBytes, chunks)) return true
    return this.connection.sender.messageChunks(this, chunks, messageBytes)
  }

  writeFramed(messages: FramedMessages): boolean {
    const { host, sender } = this.connection
    if (this.ended || messages.messageBytes > host.sendBytesMax) return false
    this.#sendHeaders()
    if (!sender.framedMessages(this, messages)) return false
    this.#entry.messagesSent += messages.count
    host.sentBytes += messages.messageBytes
    return true
  }

  /**
   * Counts a streamed message, and sends the Response-Headers before the first. If it exceeds the send limit, fails
   * the call and returns false.
   */
  #beginMessage(messageBytes: number, chunks?: readonly Uint8Array[]): boolean {
    const { host } = this.connection
    if (messageBytes > host.sendBytesMax) {
      this.#abort(tooLarge('', messageBytes, host.sendBytesMax), 'cancelled')
      return false
    }
    if (!this.#hasMemoryFor(messageBytes, chunks)) return false
    this.#sendHeaders()
    this.#entry.messagesSent++
    host.sentBytes += messageBytes
    return true
  }

  end(status: Status = OK): void {
    this.#finish(status)
  }

  #sendHeaders(): void {
    if (this.hasResponseHeaders) return
    this.hasResponseHeaders = true
    const { sender, blocks } = this.connection
    const block =
      this.#headers === undefined ? blocks.takeHeaders() : plainBlock([...headerPairs(200), ...this.#headers])
    sender.headers(this.id, block, block.length, false)
  }

  /** Ends the call with a status: as Trailers, or as a Trailers-Only response if no headers have been sent. */
  #finish(status: Status): void {
    if (status instanceof InternalStatus) {
      this.connection.host.barrier.report(status.exception)
      this.#abort({ code: status.code, message: status.message }, 'cancelled')
      return
    }
    if (this.ended) return
    const { hasResponseHeaders } = this
    this.#markEnded(status.code)
    const { sender, blocks } = this.connection
    if (status.code === Code.Ok && this.#trailers === undefined && hasResponseHeaders) {
      sender.trailers(this, this.pending === undefined ? blocks.takeOkTrailers() : plainOkTrailers)
      return
    }
    const pairs = hasResponseHeaders ? [] : [...headerPairs(200), ...(this.#headers ?? [])]
    pairs.push(...statusPairs(status), ...(this.#trailers ?? []))
    sender.trailers(this, plainBlock(pairs))
  }

  #markEnded(code: number): void {
    this.ended = true
    this.hasResponseHeaders = true
    this.onCancel = undefined
    this.connection.host.deadlines.remove(this)
    this.#entry.countEnd(code)
    this.onEnded?.(code)
    this.connection.host.onCallEnded?.(
      this.#entry.path,
      this.connection.clock.monotonicMs() - this.#startedMs,
    )
    this.dropMessages()
    this.#takeWaiting()
    this.#leaveWriteWindow()
  }

  applied(): void {
    if (this.#isInWriteWindow) this.hold(-this.#startedBytes)
    this.#leaveWriteWindow()
  }

  #leaveWriteWindow(): void {
    if (this.#isInWriteWindow) this.account.writes.finished(this.#startedBytes)
    this.#isInWriteWindow = false
  }

  onLocalEnd(): void {
    this.connection.onResponseComplete(this)
  }

  // ---- cancellation

  /** Discards the output that the client is not reading, and sends an error status instead. */
  abandon(): void {
    this.#discard(this.#entry.kind === 'unary' ? Code.ResourceExhausted : Code.Unavailable, STALLED)
  }

  /** Ends the call to release its memory. The status tells the client of a write whether that may have been applied. */
  evict(): void {
    if (this.#entry.kind === 'stream') this.#discard(Code.Unavailable, EVICTED)
    else this.#discard(this.#startedBytes < 0 ? Code.ResourceExhausted : Code.Cancelled, EVICTED)
  }

  #discard(code: number, message: string): void {
    const { sender } = this.connection
    const { ended, onCancel, hasResponseHeaders } = this
    sender.forget(this)
    if (!ended) this.#markEnded(code)
    const pairs = [...(hasResponseHeaders ? [] : headerPairs(200)), ...statusPairs({ code, message })]
    sender.trailers(this, plainBlock(pairs))
    if (!ended) this.#notify(onCancel, 'disconnected')
  }

  onDeadline(): void {
    this.#abort(DEADLINE_EXCEEDED, 'deadline')
  }

  /** Ends the call with a status that its handler did not choose. */
  #abort(status: Status, reason: CancelReason): void {
    if (this.ended) return
    const { onCancel } = this
    this.#finish(status)
    this.#notify(onCancel, reason)
  }

  #notify(onCancel: ServerStream['onCancel'], reason: CancelReason): void {
    if (onCancel !== undefined) this.connection.host.barrier.run(() => onCancel(reason))
  }

  onReset(_code: number, byPeer: boolean): void {
    this.#cancel(byPeer ? 'cancelled' : 'disconnected')
  }

  onConnectionLost(): void {
    this.#cancel('disconnected')
  }

  #cancel(reason: CancelReason): void {
    if (this.ended) return
    const { onCancel } = this
    this.#markEnded(Code.Cancelled)
    this.#notify(onCancel, reason)
  }

  onSendDrained(): void {
    try {
      if (!this.ended) this.onDrain?.()
    } catch (error) {
      this.#fail(error)
    }
  }
}

function lengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0)
}

function tooLarge(prefix: string, length: number, max: number): Status {
  return {
    code: Code.ResourceExhausted,
    message: `${prefix}trying to send message larger than max (${length} vs. ${max})`,
  }
}
