import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { DeadlineItem, DeadlineWheel } from '../call/deadline-wheel.ts'
import { encodeTimeout } from '../call/grpc-timeout.ts'
import type { Metadata } from '../call/service.ts'
import { Code, type Status } from '../call/status.ts'
import type { CallOptions } from '../call/transport.ts'
import { Fifo } from '@etcd-ts/platform/fifo'
import { unpooledCopy } from '@etcd-ts/platform/unpooled'
import { FramedConnection } from '../http2/framed-connection.ts'
import { ErrorCode, errorCodeName, Setting, STREAM_ID_MAX } from '../http2/frames.ts'
import { HpackDecoder } from '../http2/hpack/decoder.ts'
import { fieldBytesMax, HpackEncoder, writePlainField, writeSecretField } from '../http2/hpack/encoder.ts'
import { FIELD_OVERHEAD_BYTES } from '../http2/hpack/header-field.ts'
import { isTls } from '../http2/is-tls.ts'
import type { ConnectionSettings } from '../http2/connection.ts'
import type { Stream } from '../http2/stream.ts'
import { dialErrorMessage, handshakeFailed, lostMessage } from './dial-error.ts'

export interface ClientSettings extends ConnectionSettings {
  readonly authority: string
  readonly userAgent: string
  readonly deadlines: DeadlineWheel
  readonly receiveBytesMax: number
  readonly sendBytesMax: number
  receivedBytes: number
  /** The status with which the server last ended a call, unless it has sent a message since. */
  lastStatus: Status | undefined
  /** The server's SETTINGS frame has arrived. */
  onReady(connection: ClientConnection): void
  /** The connection accepts no new calls. */
  onUnusable(connection: ClientConnection): void
  forget(connection: ClientConnection): void
}

/** A call that has been sent and has not ended. */
export interface OpenCall {
  readonly options: CallOptions
  /** Whether the call has sent a message since it last received one. */
  readonly awaitsResponse: boolean
  /** Whether its connection has used up its stream IDs. */
  readonly isOnExhaustedConnection: boolean
  /** Resets the call, and ends it with `status`. A `movable` one counts as unprocessed. */
  giveUp(status: Status): void
}

export interface CallStream extends Stream, DeadlineItem, OpenCall {
  readonly path: string
  readonly ended: boolean
  onOpened(): void
  showProgress(): void
  onHeaderBlock(decoder: HpackDecoder, endStream: boolean): void
  refused(status: Status): void
}

/** Credentials, which are sent as never-indexed literals (RFC 7541, 7.1.3). */
const secretNames: ReadonlySet<string> = new Set(['authorization', 'token'])

const FIXED_FIELDS_BYTES = 512

/** An encoded header block, valid only while the encoder's table has this epoch. */
interface CachedBlock {
  readonly epoch: number
  readonly bytes: Buffer
}

/** The cache holds one block per path, and is cleared when it is full. */
const CACHED_BLOCKS_MAX = 256

export class ClientConnection extends FramedConnection<CallStream> {
  readonly settings: ClientSettings
  /** The status that open calls get when the connection closes. */
  lostStatus: Status = { code: Code.Unavailable, message: 'error reading from server: EOF' }
  /** Whether every stream ID has been given to a call. */
  isExhausted = false
  #lossKnown = false
  readonly #scheme: string
  readonly #decoder: HpackDecoder
  readonly #encoder = new HpackEncoder()
  readonly #cache = new Map<string, CachedBlock>()
  readonly #waiting = new Fifo<CallStream>()
  #nextId = 1
  #usable = true
  #scratch = Buffer.alloc(1024)
  /** Server push is disabled, so the server initiates no streams. */
  protected readonly lastProcessedId = 0
  protected readonly withholdsWindow = false

  constructor(socket: Socket, settings: ClientSettings) {
    super(socket, settings, false)
    this.settings = settings
    this.#scheme = isTls(socket) ? 'https' : 'http'
    this.#decoder = new HpackDecoder(settings.limits.headerListBytesMax)
    if (isTls(socket)) socket.once('secureConnect', () => this.#checkAlpn(socket))
    this.writeOpening([
      [Setting.EnablePush, 0],
      [Setting.InitialWindowSize, settings.limits.streamWindowBytes],
      [Setting.MaxHeaderListSize, settings.limits.headerListBytesMax],
    ])
  }

  #checkAlpn(socket: TLSSocket): void {
    if (socket.alpnProtocol === 'h2') return
    this.#loseWith(handshakeFailed('credentials: cannot check peer: missing selected ALPN property'))
    socket.destroy()
  }

  get usable(): boolean {
    return this.#usable && !this.closed
  }

  /** Whether a new call would have to wait for another one to end. */
  get isFull(): boolean {
    return this.streams.size >= this.peerStreamsMax
  }

  // ---- opening calls

  open(call: CallStream): void {
    if (call.deadlineAtMs !== Infinity) this.settings.deadlines.add(call)
    // Each queued call needs a stream ID too, so this one may get the last.
    if (this.#nextId + 2 * this.#waiting.size >= STREAM_ID_MAX) {
      this.isExhausted = true
      this.#becomeUnusable()
    }
    if (this.isFull) this.#waiting.push(call)
    else this.#start(call)
  }

  #start(call: CallStream): void {
    const id = this.#nextId
    this.#nextId += 2
    const length = this.#writeRequestHead(call)
    if (length < 0) {
      this.#nextId = id
      call.refused({
        code: Code.Internal,
        message: `header list size to send violates the maximum size (${this.peerHeaderListMax} bytes) set by server`,
      })
      return
    }
    call.id = id
    this.addStream(call)
    this.sender.headers(id, this.#scratch, length, false)
    call.onOpened()
  }

  /**
   * Encodes the request headers into the scratch buffer. Returns their length, or -1 if they may exceed the server's
   * SETTINGS_MAX_HEADER_LIST_SIZE.
   */
  #writeRequestHead(call: CallStream): number {
    const { metadata } = call.options
    const extra = this.#metadataBytes(metadata)
    if (FIXED_FIELDS_BYTES + extra > this.peerHeaderListMax) return -1
    this.#makeScratch(FIXED_FIELDS_BYTES + 2 * call.path.length + extra)
    let at = this.#writeFixedFields(call.path)
    const out = this.#scratch
    if (call.deadlineAtMs !== Infinity)
      at = writePlainField(
        out,
        at,
        'grpc-timeout',
        encodeTimeout(call.deadlineAtMs - this.clock.monotonicMs()),
      )
    if (metadata === undefined) return at
    for (const [name, value] of metadata.entries())
      at = secretNames.has(name)
        ? writeSecretField(out, at, name, value)
        : writePlainField(out, at, name, value)
    return at
  }

  #metadataBytes(metadata: Metadata | undefined): number {
    let bytes = 0
    if (metadata !== undefined)
      for (const [name, value] of metadata.entries())
        bytes += fieldBytesMax(name, value) + FIELD_OVERHEAD_BYTES
    return bytes
  }

  #makeScratch(bytes: number): void {
    const { authority, userAgent } = this.settings
    const needed = bytes + 2 * (authority.length + userAgent.length)
    if (this.#scratch.length < needed) this.#scratch = Buffer.alloc(needed * 2)
  }

  #writeFixedFields(path: string): number {
    const encoder = this.#encoder
    const cached = this.#cache.get(path)
    if (cached !== undefined && cached.epoch === encoder.table.epoch) return cached.bytes.copy(this.#scratch)
    const out = this.#scratch
    const from = encoder.begin(out, 0)
    const { epoch } = encoder.table
    let at = encoder.write(out, from, ':method', 'POST')
    at = encoder.write(out, at, ':scheme', this.#scheme)
    at = encoder.write(out, at, ':path', path)
    at = encoder.write(out, at, ':authority', this.settings.authority)
    at = encoder.write(out, at, 'content-type', 'application/grpc')
    at = encoder.write(out, at, 'user-agent', this.settings.userAgent)
    at = encoder.write(out, at, 'te', 'trailers')
    // A block that modifies the dynamic table cannot be reused.
    if (epoch === encoder.table.epoch) this.#addToCache(path, epoch, out, from, at)
    return at
  }

  #addToCache(path: string, epoch: number, out: Buffer, from: number, to: number): void {
    if (this.#cache.size >= CACHED_BLOCKS_MAX) this.#cache.clear()
    this.#cache.set(path, { epoch, bytes: unpooledCopy(out.subarray(from, to)) })
  }

  /** Resets a call's stream. A call that is still queued only has its buffered messages discarded. */
  abandon(call: CallStream): void {
    if (call.id !== 0) this.cancelStream(call, ErrorCode.Cancel)
    else this.sender.forget(call)
  }

  protected onStreamRemoved(): void {
    while (this.#waiting.size > 0 && !this.isFull && !this.closed) {
      const call = this.#waiting.shift()!
      if (!call.ended) this.#start(call)
    }
    if (!this.#usable && this.streams.size === 0) this.finish('no calls left')
  }

  protected onSettings(): void {
    this.settings.onReady(this)
  }

  // ---- responses

  override sweep(nowMs: number): void {
    super.sweep(nowMs)
    for (const call of this.streams.values()) call.showProgress()
  }

  protected onHeaderBlock(
    streamId: number,
    buffer: Buffer,
    start: number,
    end: number,
    endStream: boolean,
    _selfDependent: boolean,
  ): void {
    this.#decoder.decode(buffer, start, end)
    const call = this.streams.get(streamId)
    if (call === undefined) {
      if (this.isIdle(streamId)) this.fail(ErrorCode.ProtocolError, 'HEADERS on an idle stream')
    } else if (call.remoteClosed) this.resetStream(call, ErrorCode.StreamClosed)
    else call.onHeaderBlock(this.#decoder, endStream)
  }

  protected isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || streamId >= this.#nextId
  }

  protected onPeerTableSize(size: number): void {
    this.#encoder.limitTable(Math.min(size, 4096))
  }

  protected onPing(): void {}
  protected onPingAck(): void {}

  protected onGoAway(lastStreamId: number, code: number, debug: string): void {
    this.#becomeUnusable()
    const calm = code === ErrorCode.EnhanceYourCalm && debug === 'too_many_pings'
    const reason = `received prior goaway: code: ${errorCodeName(code)}, debug data: ${JSON.stringify(debug)}`
    this.#lossKnown = true
    this.lostStatus = {
      code: Code.Unavailable,
      message: `closing transport due to: connection error: desc = "error reading from server: EOF", ${reason}`,
    }
    const status: Status = {
      code: Code.Unavailable,
      message: calm ? this.lostStatus.message : `the connection is draining: ${reason}`,
    }
    this.#refuseWaiting(status)
    for (const stream of this.streams.values())
      if (stream.id > lastStreamId) {
        this.cancelStream(stream, ErrorCode.RefusedStream)
        stream.refused(status)
      }
    if (this.streams.size === 0) this.finish('no calls left')
  }

  #refuseWaiting(status: Status): void {
    for (let call = this.#waiting.shift(); call !== undefined; call = this.#waiting.shift())
      call.refused(status)
  }

  #becomeUnusable(): void {
    if (!this.#usable) return
    this.#usable = false
    this.settings.onUnusable(this)
  }

  // ---- shutdown

  /** Takes no new calls, and closes once the open ones have ended. */
  drain(): void {
    this.#becomeUnusable()
    if (this.streams.size === 0) this.finish('no calls left')
  }

  shutDown(): void {
    this.#lossKnown = true
    this.lostStatus = { code: Code.Cancelled, message: 'grpc: the client connection is closing' }
    this.fail(ErrorCode.NoError, '')
    this.socket.destroy()
  }

  #loseWith(message: string): void {
    this.#lossKnown = true
    this.lostStatus = { code: Code.Unavailable, message }
    this.lost(message)
  }

  override lost(reason: string, cause?: Error): void {
    if (this.closed) return
    const message = this.#lostMessage(reason, cause)
    if (message !== undefined) this.lostStatus = { code: Code.Unavailable, message }
    super.lost(reason, cause)
    this.#becomeUnusable()
    this.#refuseWaiting(this.lostStatus)
  }

  /** @returns undefined if `lostStatus` is already correct */
  #lostMessage(reason: string, cause: Error | undefined): string | undefined {
    if (cause !== undefined) return this.handshaken ? lostMessage(cause) : dialErrorMessage(cause)
    if (this.#lossKnown || (this.handshaken && reason === 'EOF')) return undefined
    return `connection error: desc = "${this.handshaken ? reason : `error reading server preface: ${reason}`}"`
  }

  protected onSocketClosed(): void {
    this.settings.forget(this)
  }
}
