import type { Socket } from 'node:net'
import type { Clock } from '@etcd-ts/platform/clock'
import type { Account, Multiplexer } from '../budget/account.ts'
import type { MemoryBudget } from '../budget/memory-budget.ts'
import { writeGoAway, writePing } from '../http2/control-frames.ts'
import { FramedConnection } from '../http2/framed-connection.ts'
import { ErrorCode, Setting, STREAM_ID_MAX } from '../http2/frames.ts'
import { isTls } from '../http2/is-tls.ts'
import { DECODER_TABLE_BYTES, HpackDecoder } from '../http2/hpack/decoder.ts'
import { isPseudo } from '../http2/hpack/header-field.ts'
import { FloodCost, FloodCredit, type Limits, PING_STRIKES_MAX } from '../http2/limits.ts'
import type { KeepaliveProbe } from '../http2/liveness.ts'
import type { Stream } from '../http2/stream.ts'
import { HttpStream } from './http-stream.ts'
import type { MethodTable } from './method-table.ts'
import { type Rejection, type RequestHead, RequestHeadReader } from './request-head.ts'
import { headerPairs, type Pair, plainBlock, ResponseBlocks, statusPairs } from './response-blocks.ts'
import { type CallHost, ServerStream } from './server-stream.ts'

export interface ServerHost extends CallHost {
  readonly methods: MethodTable
  readonly limits: Limits
  readonly clock: Clock
  readonly budget: MemoryBudget
  /** SETTINGS_MAX_CONCURRENT_STREAMS, or Infinity. */
  readonly concurrentStreamsMax: number
  readonly probe: KeepaliveProbe
  readonly pingPolicy: PingPolicy
  /** Handles requests whose content type is not gRPC. */
  readonly onRequest: ((stream: HttpStream) => void) | undefined
  openStreams: number
  forget(connection: ServerConnection): void
}

/** How often clients may ping: grpc-go's keepalive enforcement policy. */
export interface PingPolicy {
  readonly minTimeMs: number
  readonly permitWithoutStream: boolean
}

/** Minimum interval between pings on a connection without streams, unless `permitWithoutStream` is set. */
const IDLE_PING_INTERVAL_MS = 2 * 60 * 60 * 1000

const DRAIN_PING = Buffer.from('drain\0\0\0', 'latin1')

/** The memory of an open call, apart from its metadata and messages. */
const UNARY_CALL_BYTES = 768
const STREAMING_CALL_BYTES = 2048
const HTTP_REQUEST_BYTES = 8192

/** The server side of a connection: turns request header blocks into calls. */
export class ServerConnection extends FramedConnection<ServerStream | HttpStream> implements Multiplexer {
  declare readonly account: Account
  readonly host: ServerHost
  readonly blocks = new ResponseBlocks()
  readonly #decoder: HpackDecoder
  readonly #heads: RequestHeadReader
  /** The complete requests that wait in the `WriteWindow`. */
  #waitingBytes = 0
  #pingStrikes = 0
  #lastPingAtMs = -Infinity
  /** The value of `guard.responseFrames` at the last ping. */
  #responseFramesAtLastPing = -1
  #draining: 'no' | 'announced' | 'last id sent' = 'no'
  /** The highest stream id that the client has used. Skipped lower ids are implicitly closed (RFC 9113, 5.1.1). */
  #lastId = 0
  /** The highest stream id that was not refused because of draining. */
  protected lastProcessedId = 0

  constructor(socket: Socket, host: ServerHost) {
    super(socket, host, true, host.budget.accountOf(socket))
    this.host = host
    this.account.multiplexer = this
    this.#decoder = new HpackDecoder(host.limits.headerListBytesMax)
    this.#heads = new RequestHeadReader(this.#decoder, host.methods, host.limits.headerListBytesMax)
    const settings: [number, number][] = [
      [Setting.InitialWindowSize, host.limits.streamWindowBytes],
      [Setting.MaxHeaderListSize, host.limits.headerListBytesMax],
    ]
    if (host.concurrentStreamsMax < 0xffff_ffff)
      settings.push([Setting.MaxConcurrentStreams, host.concurrentStreamsMax])
    this.writeOpening(settings)
  }

  // ---- the barrier, for the entries that are not events of the socket

  protected override onBytes(chunk: Buffer, hasWaited: boolean): void {
    this.#guard(() => super.onBytes(chunk, hasWaited))
  }

  override sweep(nowMs: number): void {
    this.#guard(() => {
      super.sweep(nowMs)
      if (this.sender.pendingBytes > 0) this.#endStalledStreams(nowMs)
    })
  }

  #guard(work: () => void): void {
    this.host.barrier.run(work, this.#abort)
  }

  readonly #abort = (): void => {
    this.fail(ErrorCode.InternalError, 'internal error; see the server log')
  }

  // ---- requests

  protected onHeaderBlock(
    streamId: number,
    buffer: Buffer,
    start: number,
    end: number,
    endStream: boolean,
    selfDependent: boolean,
  ): void {
    if (streamId > this.#lastId && (streamId & 1) === 1) {
      const head = this.#heads.read(buffer, start, end)
      this.#lastId = streamId
      // This stream is above the final GOAWAY's Last-Stream-ID. The client retries it on another connection.
      if (this.#draining === 'last id sent') {
        this.#refuse(streamId, ErrorCode.RefusedStream, FloodCost.refusedStream)
        return
      }
      this.lastProcessedId = streamId
      if (head.malformed || selfDependent || (endStream && head.contentLength > 0))
        this.#refuse(streamId, ErrorCode.ProtocolError, FloodCost.streamError)
      else this.#open(streamId, head, endStream)
      return
    }
    this.#decoder.decode(buffer, start, end)
    const stream = this.streams.get(streamId)
    if (stream !== undefined) this.#onTrailers(stream, endStream, selfDependent)
    else if (this.resetIds.has(streamId)) this.charge(FloodCost.closedStreamFrame)
    else if (this.endedIds.has(streamId)) this.fail(ErrorCode.StreamClosed, 'HEADERS on a closed stream')
    else this.fail(ErrorCode.ProtocolError, 'HEADERS has an invalid stream id')
  }

  /** Resets a stream without creating any state for it. */
  #refuse(streamId: number, code: number, cost: number): void {
    this.writeReset(streamId, code)
    this.charge(cost)
  }

  #open(streamId: number, head: RequestHead, endStream: boolean): void {
    const { host } = this
    if (this.streams.size >= host.concurrentStreamsMax) {
      this.#refuse(streamId, ErrorCode.RefusedStream, FloodCost.refusedStream)
      return
    }
    host.budget.contention.requested(this.account, this.readAtMs)
    const { entry, http } = head
    if (http !== undefined && host.onRequest !== undefined) {
      const stream = new HttpStream(this, streamId, http)
      stream.contentLeft = head.contentLength
      this.#begin(stream, head, endStream, HTTP_REQUEST_BYTES)
      stream.open(host.onRequest)
      if (endStream) stream.onRemoteEnd()
      return
    }
    if (head.rejection !== undefined || entry === undefined) {
      this.#reject(streamId, head.rejection!, endStream)
      return
    }
    entry.started++
    const stream = new ServerStream(this, streamId, head, entry)
    this.#begin(stream, head, endStream, entry.kind === 'unary' ? UNARY_CALL_BYTES : STREAMING_CALL_BYTES)
    if (head.timeoutMs >= 0) host.deadlines.add(stream)
    stream.open()
    if (endStream) stream.onRemoteEnd()
  }

  #begin(stream: ServerStream | HttpStream, head: RequestHead, endStream: boolean, callBytes: number): void {
    this.host.openStreams++
    stream.hold(callBytes + head.listBytes)
    this.guard.frames.earn(FloodCredit.call)
    stream.remoteClosed = endStream
    this.addStream(stream)
  }

  /** Sends a Trailers-Only response for a request that reaches no handler. */
  #reject(streamId: number, rejection: Rejection, endStream: boolean): void {
    const pairs: Pair[] = [...headerPairs(rejection.httpStatus), ...statusPairs(rejection)]
    if (rejection.message.startsWith('grpc: Decompressor')) pairs.push(['grpc-accept-encoding', 'gzip'])
    const block = plainBlock(pairs)
    this.sender.headers(streamId, block, block.length, true)
    if (endStream) this.endedIds.add(streamId)
    else this.#endEarly(streamId)
  }

  /** Called after the last frame of a response has been written. */
  onResponseComplete(stream: Stream): void {
    stream.localClosed = true
    if (!stream.remoteClosed) {
      stream.remoteClosed = true
      this.#endEarly(stream.id)
    }
    this.removeStream(stream)
  }

  /**
   * Tells the client to stop sending its request, with RST_STREAM NO_ERROR after a complete response (RFC 9113, 8.1).
   */
  #endEarly(streamId: number): void {
    this.guard.frames.earn(FloodCredit.earlyEnd)
    this.writeReset(streamId, ErrorCode.NoError)
  }

  #onTrailers(stream: Stream, endStream: boolean, selfDependent: boolean): void {
    if (stream.remoteClosed) {
      this.resetStream(stream, ErrorCode.StreamClosed)
      return
    }
    const { fields, count } = this.#decoder
    let malformed = !endStream || selfDependent || stream.contentLeft > 0
    for (let i = 0; i < count; i++) if (!fields[i]!.valid || isPseudo(fields[i]!.kind)) malformed = true
    if (malformed) {
      this.resetStream(stream, ErrorCode.ProtocolError)
      return
    }
    stream.remoteClosed = true
    stream.onRemoteEnd()
  }

  protected isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || streamId > this.#lastId
  }

  protected onPeerTableSize(size: number): void {
    if (size >= DECODER_TABLE_BYTES) return
    this.blocks.disableTable()
    this.sender.isTableClearPending = true
  }

  protected onSettings(): void {}

  protected onStreamRemoved(stream: Stream): void {
    this.account.charge(-stream.heldBytes)
    this.host.openStreams--
    if (this.#draining === 'last id sent' && this.streams.size === 0) this.finish('drained')
  }

  override lost(reason: string, cause?: Error): void {
    if (!this.closed) this.host.openStreams -= this.streams.size
    for (const stream of this.streams.values()) this.account.charge(-stream.heldBytes)
    super.lost(reason, cause)
  }

  protected onSocketClosed(): void {
    this.host.forget(this)
  }

  // ---- backpressure

  /** Waiting requests occupy memory, so the client gets no window to send more. */
  protected get withholdsWindow(): boolean {
    return this.#waitingBytes > this.limits.connectionWindowBytes
  }

  countWaiting(bytes: number): void {
    this.#waitingBytes += bytes
    if (bytes < 0) this.returnWindow()
  }

  get drainingBytes(): number {
    const stalledMs = this.clock.monotonicMs() - this.liveness.takenAtMs
    return stalledMs < this.limits.contendedStallTimeoutMs ? this.output.chargedBytes : 0
  }

  #evictable(callBytesMin: number): (ServerStream | HttpStream)[] {
    return this.streams.values().filter(({ isSpared, heldBytes }) => !isSpared && heldBytes >= callBytesMin)
  }

  bytesOfCalls(callBytesMin: number): number {
    return this.#evictable(callBytesMin).reduce((sum, { heldBytes }) => sum + heldBytes, 0)
  }

  evictCalls(bytes: number, callBytesMin: number): void {
    const targetBytes = this.account.heldBytes - bytes
    // Among equals the newest goes first, because it has waited least.
    const streams = this.#evictable(callBytesMin).sort((a, b) => b.heldBytes - a.heldBytes || b.id - a.id)
    this.#guard(() => {
      for (const stream of streams) {
        if (this.account.heldBytes <= targetBytes) break
        if (!stream.localClosed) stream.evict()
      }
    })
  }

  /** A client does not do this, because its upload may only be waiting in the server's `AssemblyBudget`. */
  #endStalledStreams(nowMs: number): void {
    for (const stream of this.streams.values()) {
      if (!this.sender.isStalled(stream, nowMs)) continue
      if (stream instanceof HttpStream) this.resetStream(stream, ErrorCode.InternalError)
      else stream.abandon()
    }
  }

  // ---- pings

  /**
   * grpc-go's policy: a ping that arrives too early is a strike, and any response frame clears the strikes. etcd serves TLS
   * with Go's HTTP server, which has no such policy, so only the flood guard applies there.
   */
  protected onPing(): void {
    if (isTls(this.socket)) return
    const nowMs = this.clock.monotonicMs()
    const { pingPolicy } = this.host
    const sinceMs = nowMs - this.#lastPingAtMs
    this.#lastPingAtMs = nowMs
    const { responseFrames } = this.guard
    if (responseFrames !== this.#responseFramesAtLastPing) {
      this.#responseFramesAtLastPing = responseFrames
      this.#pingStrikes = 0
      return
    }
    const idle = this.streams.size === 0 && !pingPolicy.permitWithoutStream
    if (sinceMs >= (idle ? IDLE_PING_INTERVAL_MS : pingPolicy.minTimeMs)) return
    if (++this.#pingStrikes > PING_STRIKES_MAX) this.fail(ErrorCode.EnhanceYourCalm, 'too_many_pings')
  }

  // ---- draining

  /**
   * Starts a graceful shutdown (RFC 9113, 6.8). The first GOAWAY carries the maximum stream id and is followed by a
   * PING. Its acknowledgement proves that all earlier requests have arrived, so a second GOAWAY can name the real
   * last stream. The connection closes when its last stream does.
   */
  drain(): void {
    if (this.closed || this.#draining !== 'no') return
    this.#draining = 'announced'
    writeGoAway(this.output, STREAM_ID_MAX, ErrorCode.NoError, 'graceful_stop')
    writePing(this.output, DRAIN_PING, 0)
  }

  protected onPingAck(payload: Buffer): void {
    if (this.#draining !== 'announced' || !payload.equals(DRAIN_PING)) return
    this.#draining = 'last id sent'
    writeGoAway(this.output, this.lastProcessedId, ErrorCode.NoError, '')
    if (this.streams.size === 0) this.finish('drained')
  }

  protected onGoAway(): void {}
}
