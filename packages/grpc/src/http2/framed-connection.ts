/** Validates and dispatches received frames (RFC 9113, section 6), for both clients and servers. */
import type { Socket } from 'node:net'
import type { Account } from '../budget/account.ts'
import { readBorrowed } from '@etcd-ts/platform/sockets'
import { BufferPool } from './buffer-pool.ts'
import { Connection, type ConnectionSettings } from './connection.ts'
import {
  PING_BYTES,
  type SettingPair,
  writePing,
  writeSettings,
  writeSettingsAck,
  writeWindowUpdate,
} from './control-frames.ts'
import { FrameReader, type FrameSink } from './frame-reader.ts'
import {
  DEFAULT_WINDOW,
  errorCodeName,
  ErrorCode,
  Flag,
  FRAME_PAYLOAD_MAX,
  FrameType,
  PREFACE,
  readUint32,
  Setting,
  WINDOW_MAX,
} from './frames.ts'
import { HeaderAssembler } from './header-assembler.ts'
import { HpackError } from './hpack/decoder.ts'
import { FloodCost, RAPID_RESET_MS, TINY_DATA_BYTES } from './limits.ts'
import { MESSAGE_PREFIX_BYTES } from './framed-messages.ts'
import type { Stream } from './stream.ts'

const PRIORITY_BYTES = 5
const SETTING_BYTES = 6
const MAX_FRAME_SIZE_LIMIT = 0xff_ffff
const STREAM_ID_BITS = 0x7fff_ffff

/**
 * While other connections are active, a server handles this many frames of one connection and then lets the event loop
 * continue. One read can hold thousands of requests, and Node repeats a read up to 32 times.
 */
const FRAMES_PER_TURN = 256
/** While DATA frames of this size arrive, a server returns their window at this interval. */
const UPLOAD_FRAME_BYTES_MIN = 4096
const UPLOAD_ACK_MS = 200

/** A server's handlers copy what they keep of a request, so all its connections can reuse the same buffers. */
const serverBuffers = new BufferPool(4 * 1024 * 1024)
/** A client passes responses on to the application, which may keep them. */
const clientBuffers = new BufferPool(0)
/**
 * The PING with which grpc-go estimates the bandwidth-delay product, to size its windows. It sends one with the first
 * DATA frame after each acknowledgement, so on a quiet connection every response would cost the server another wake-up
 * and another write. The acknowledgement therefore waits for the next sweep, or for the next WINDOW_UPDATE, which shows
 * that the client has used a quarter of its window and may need a larger one.
 */
const BDP_PING = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7)

/** The receiving half of a connection. The client and server subclasses interpret the header blocks. */
export abstract class FramedConnection<S extends Stream = Stream> extends Connection<S> implements FrameSink {
  /** SETTINGS_MAX_HEADER_LIST_SIZE of the peer. */
  peerHeaderListMax = Infinity
  /** SETTINGS_MAX_CONCURRENT_STREAMS of the peer. */
  peerStreamsMax = Infinity

  readonly buffers: BufferPool

  readonly #isServer: boolean
  readonly #reader: FrameReader
  readonly #headers: HeaderAssembler
  #readingPaused = false
  #uploadAckedMs: number | undefined
  #framesLeft = FRAMES_PER_TURN
  /** The rest of a read whose turn has ended. The socket is paused until that has been handled. */
  #unread: Buffer | undefined
  /** What the account has been charged for an incomplete frame, header block or read. */
  #inputBytes = 0
  #owesBdpAck = false

  constructor(socket: Socket, settings: ConnectionSettings, isServer: boolean, account?: Account) {
    super(socket, settings, account)
    this.#isServer = isServer
    this.#headers = new HeaderAssembler(this.limits)
    this.buffers = isServer ? serverBuffers : clientBuffers
    this.#reader = new FrameReader(this, isServer)
    this.output.onDrain = () => this.#onDrain()
    const reads = account?.budget.reads ?? settings.readQuota
    const onBytes = (chunk: Buffer): void => {
      reads?.spend(socket, chunk.length)
      this.onBytes(chunk, false)
    }
    if (isServer) readBorrowed(socket, onBytes)
    else socket.on('data', onBytes)
    // `sniff` leaves the socket paused.
    socket.resume()
  }

  /**
   * Receives a complete header block. `endStream` is the flag of its HEADERS frame; `selfDependent` means that its
   * priority names the stream itself, which is a stream error.
   */
  protected abstract onHeaderBlock(
    streamId: number,
    buffer: Buffer,
    start: number,
    end: number,
    endStream: boolean,
    selfDependent: boolean,
  ): void
  protected abstract onSettings(): void
  protected abstract onPeerTableSize(size: number): void
  protected abstract onGoAway(lastStreamId: number, code: number, debug: string): void
  protected abstract onPing(): void
  protected abstract onPingAck(payload: Buffer): void
  /** Whether the stream is in the idle state: neither endpoint has opened it. */
  protected abstract isIdle(streamId: number): boolean

  /** Writes our connection preface (RFC 9113, 3.4), and raises the connection window from its default. */
  protected writeOpening(settings: readonly SettingPair[]): void {
    const { output } = this
    if (!this.#isServer) {
      const at = output.reserve(PREFACE.length)
      output.buffer.set(PREFACE, at)
      output.at = at + PREFACE.length
    }
    writeSettings(output, settings)
    writeWindowUpdate(output, 0, this.limits.connectionWindowBytes - DEFAULT_WINDOW)
  }

  /** Counts a frame, or a message of a stream, against this connection's turn. */
  spendTurn(): void {
    if (this.#framesLeft > 0) this.#framesLeft--
  }

  get isYielding(): boolean {
    return this.#framesLeft <= 0 && this.account?.budget.contention.isContended === true
  }

  /** @param hasWaited whether the connection has waited for this turn */
  protected onBytes(chunk: Buffer, hasWaited: boolean): void {
    if (this.closed) return
    this.liveness.hasRead = true
    this.readAtMs = Math.floor(this.clock.monotonicMs())
    // A TLS socket delivers the records that it has already decrypted, even while it is paused.
    if (this.#unread !== undefined) this.#unread = Buffer.concat([this.#unread, chunk])
    else {
      const isTurn = hasWaited || this.account?.budget.turns.admits(this.readAtMs) !== false
      const taken = isTurn ? this.#reader.push(chunk) : 0
      if (taken < chunk.length) this.#yield(Buffer.from(chunk.subarray(taken)))
    }
    this.#chargeInput()
    // Only the server stops reading. If both endpoints did, each could wait for the other forever.
    if (this.#isServer && this.output.backlogBytes > this.limits.socketBacklogBytesMax) this.#pauseReading()
  }

  #yield(unread: Buffer): void {
    this.#unread = unread
    this.socket.pause()
    this.account!.budget.turns.wait(() => {
      const bytes = this.#unread!
      this.#unread = undefined
      this.#framesLeft = FRAMES_PER_TURN
      this.onBytes(bytes, true)
      this.#resumeReading()
    })
  }

  #chargeInput(): void {
    const bytes = this.#reader.heldBytes + this.#headers.block.length + (this.#unread?.length ?? 0)
    if (bytes !== this.#inputBytes) this.account?.charge(bytes - this.#inputBytes)
    this.#inputBytes = bytes
  }

  #resumeReading(): void {
    if (!this.#readingPaused && this.#unread === undefined) this.socket.resume()
  }

  #pauseReading(): void {
    this.output.flush()
    if (this.closed || this.socket.writableLength <= this.limits.socketBacklogBytesMax) return
    this.#readingPaused = true
    this.socket.pause()
  }

  #onDrain(): void {
    if (this.closed) return
    this.sender.pump()
    if (!this.#readingPaused) return
    this.#readingPaused = false
    this.#resumeReading()
  }

  onBadPreface(): void {
    this.fail(ErrorCode.ProtocolError, 'bogus greeting')
  }

  onOversizedFrame(): void {
    this.fail(ErrorCode.FrameSizeError, 'frame too large')
  }

  onFrame(buffer: Buffer, start: number, end: number, type: number, flags: number, streamId: number): void {
    this.spendTurn()
    if (this.#headers.streamId !== 0) {
      if (type === FrameType.Continuation && streamId === this.#headers.streamId)
        this.#onContinuation(buffer, start, end, flags)
      else this.fail(ErrorCode.ProtocolError, 'frame inside a header block')
      return
    }
    if (!this.handshaken && (type !== FrameType.Settings || (flags & Flag.Ack) !== 0)) {
      const isGoAway = type === FrameType.GoAway && end - start >= 8
      this.fail(
        ErrorCode.ProtocolError,
        isGoAway ? goAwayText(buffer, start, end) : 'the first frame is not SETTINGS',
      )
      return
    }
    switch (type) {
      case FrameType.Data:
        return this.#onData(buffer, start, end, flags, streamId)
      case FrameType.Headers:
        return this.#onHeaders(buffer, start, end, flags, streamId)
      case FrameType.Priority:
        return this.#onPriority(buffer, start, end, streamId)
      case FrameType.RstStream:
        return this.#onRstStream(buffer, start, end, streamId)
      case FrameType.Settings:
        return this.#onSettingsFrame(buffer, start, end, flags, streamId)
      case FrameType.PushPromise:
        return this.fail(ErrorCode.ProtocolError, 'PUSH_PROMISE is not allowed')
      case FrameType.Ping:
        return this.#onPingFrame(buffer, start, end, flags, streamId)
      case FrameType.GoAway:
        return this.#onGoAwayFrame(buffer, start, end, streamId)
      case FrameType.WindowUpdate:
        return this.#onWindowUpdate(buffer, start, end, streamId)
      case FrameType.Continuation:
        return this.fail(ErrorCode.ProtocolError, 'CONTINUATION without HEADERS')
      default:
        this.charge(FloodCost.unknownFrame)
    }
  }

  // ---- DATA and WINDOW_UPDATE

  #onData(buffer: Buffer, start: number, end: number, flags: number, streamId: number): void {
    if (streamId === 0) return this.fail(ErrorCode.ProtocolError, 'DATA on stream 0')
    const length = end - start
    if (length > this.receiveWindow)
      return this.fail(ErrorCode.FlowControlError, 'connection window exceeded')
    this.receiveWindow -= length
    this.consumedWindow += length
    this.returnWindow()
    if (this.#isServer && length >= UPLOAD_FRAME_BYTES_MIN) this.#acknowledgeUpload()
    if ((flags & Flag.Padded) !== 0) {
      if (length === 0) return this.fail(ErrorCode.FrameSizeError, 'DATA without its pad length')
      if (buffer[start]! >= length) return this.fail(ErrorCode.ProtocolError, 'padding longer than its frame')
      end -= buffer[start]!
      start++
    }
    const stream = this.findStream(streamId)
    if (stream === undefined) return this.#onDataWithoutStream(streamId, end - start)
    if (stream.remoteClosed) return this.resetStream(stream, ErrorCode.StreamClosed)
    if (length > stream.receiveWindow) return this.resetStream(stream, ErrorCode.FlowControlError)
    stream.receiveWindow -= length
    stream.consumedWindow += end - start
    const endStream = (flags & Flag.EndStream) !== 0
    // A stream is granted the window that its payload needs, and padding must not use that up.
    if (length > end - start && !endStream) this.grantWindow(stream, length - (end - start))
    if (stream.contentLeft >= 0) {
      stream.contentLeft -= end - start
      if (stream.contentLeft < 0 || (endStream && stream.contentLeft > 0))
        return this.resetStream(stream, ErrorCode.ProtocolError)
    }
    // Set before the payload is delivered, so that a synchronous response does not have to reset the stream.
    stream.remoteClosed = endStream
    if (end > start) stream.onData(buffer, start, end)
    else if (!endStream) this.charge(FloodCost.emptyData)
    if (endStream) {
      stream.onRemoteEnd()
      if (stream.localClosed) this.removeStream(stream)
    } else if (length < TINY_DATA_BYTES && stream.isInsideMessage && stream.receiveWindow > 0)
      this.charge(FloodCost.tinyData)
  }

  #onDataWithoutStream(streamId: number, payloadBytes: number): void {
    if (this.isIdle(streamId)) return this.fail(ErrorCode.ProtocolError, 'DATA on an idle stream')
    const isViolation = this.endedIds.has(streamId) && !this.resetIds.has(streamId)
    // A full window of messages may be in flight when we reset a stream. Discarding them is cheaper than serving
    // them, so they are not charged.
    if (!isViolation && payloadBytes >= MESSAGE_PREFIX_BYTES) return
    if (this.charge(FloodCost.closedStreamFrame) && isViolation)
      this.writeReset(streamId, ErrorCode.StreamClosed)
  }

  /** A client's health check waits behind its upload, so on a slow link this is the only sign of life that it gets. */
  #acknowledgeUpload(): void {
    if (this.readAtMs - (this.#uploadAckedMs ??= this.readAtMs) < UPLOAD_ACK_MS) return
    this.#uploadAckedMs = this.readAtMs
    this.returnWindow(1)
  }

  #onWindowUpdate(buffer: Buffer, start: number, end: number, streamId: number): void {
    if (end - start !== 4) return this.fail(ErrorCode.FrameSizeError, 'WINDOW_UPDATE has the wrong size')
    const increment = readUint32(buffer, start) & WINDOW_MAX
    if (!this.charge(FloodCost.windowUpdate)) return
    if (streamId === 0) {
      if (increment === 0) return this.fail(ErrorCode.ProtocolError, 'WINDOW_UPDATE by 0')
      if (!this.sender.addConnectionWindow(increment))
        return this.fail(ErrorCode.FlowControlError, 'connection window overflows')
      return this.#sendBdpAck()
    }
    const stream = this.findStream(streamId)
    if (stream === undefined) {
      if (this.isIdle(streamId)) this.fail(ErrorCode.ProtocolError, 'WINDOW_UPDATE on an idle stream')
      return
    }
    if (increment === 0) return this.resetStream(stream, ErrorCode.ProtocolError)
    if (!this.sender.addStreamWindow(stream, increment)) this.resetStream(stream, ErrorCode.FlowControlError)
  }

  // ---- HEADERS and CONTINUATION

  #onHeaders(buffer: Buffer, start: number, end: number, flags: number, streamId: number): void {
    if (streamId === 0) return this.fail(ErrorCode.ProtocolError, 'HEADERS on stream 0')
    if ((flags & Flag.Padded) !== 0) {
      if (start === end) return this.fail(ErrorCode.FrameSizeError, 'HEADERS without its pad length')
      end -= buffer[start++]!
      if (end < start) return this.fail(ErrorCode.ProtocolError, 'padding longer than its frame')
    }
    let selfDependent = false
    if ((flags & Flag.Priority) !== 0) {
      if (end - start < PRIORITY_BYTES)
        return this.fail(ErrorCode.FrameSizeError, 'HEADERS without its priority')
      selfDependent = (readUint32(buffer, start) & STREAM_ID_BITS) === streamId
      start += PRIORITY_BYTES
    }
    const endStream = (flags & Flag.EndStream) !== 0
    if ((flags & Flag.EndHeaders) !== 0)
      return this.#onBlock(streamId, buffer, start, end, endStream, selfDependent)
    this.#headers.begin(streamId, endStream, selfDependent)
    this.#headers.append(buffer, start, end)
  }

  #onContinuation(buffer: Buffer, start: number, end: number, flags: number): void {
    const headers = this.#headers
    const isLast = (flags & Flag.EndHeaders) !== 0
    if (!isLast && end - start < FRAME_PAYLOAD_MAX && !this.charge(FloodCost.continuation)) return
    if (!headers.admits(end - start))
      return this.fail(ErrorCode.EnhanceYourCalm, 'header block too large or in too many frames')
    headers.append(buffer, start, end)
    if (!isLast) return
    const { streamId, length, endStream, selfDependent } = headers
    this.#onBlock(streamId, headers.finish(), 0, length, endStream, selfDependent)
  }

  #onBlock(
    streamId: number,
    buffer: Buffer,
    start: number,
    end: number,
    endStream: boolean,
    selfDependent: boolean,
  ): void {
    try {
      this.onHeaderBlock(streamId, buffer, start, end, endStream, selfDependent)
    } catch (error) {
      if (!(error instanceof HpackError)) throw error
      this.fail(ErrorCode.CompressionError, error.message)
    }
  }

  // ---- other frames

  #onPriority(buffer: Buffer, start: number, end: number, streamId: number): void {
    if (streamId === 0) return this.fail(ErrorCode.ProtocolError, 'PRIORITY on stream 0')
    const sized = end - start === PRIORITY_BYTES
    if (sized && (readUint32(buffer, start) & STREAM_ID_BITS) !== streamId) {
      this.charge(FloodCost.priority)
      return
    }
    // This is a stream error, but RST_STREAM must not be sent for an idle stream (RFC 9113, 6.4).
    const code = sized ? ErrorCode.ProtocolError : ErrorCode.FrameSizeError
    const stream = this.findStream(streamId)
    if (stream !== undefined) this.resetStream(stream, code)
    else this.fail(code, sized ? 'stream depends on itself' : 'PRIORITY has the wrong size')
  }

  #onRstStream(buffer: Buffer, start: number, end: number, streamId: number): void {
    if (streamId === 0) return this.fail(ErrorCode.ProtocolError, 'RST_STREAM on stream 0')
    if (end - start !== 4) return this.fail(ErrorCode.FrameSizeError, 'RST_STREAM has the wrong size')
    const stream = this.findStream(streamId)
    if (stream === undefined) {
      if (this.isIdle(streamId)) this.fail(ErrorCode.ProtocolError, 'RST_STREAM on an idle stream')
      else this.charge(FloodCost.closedStreamFrame)
      return
    }
    const isRapid =
      this.#isServer && !stream.hasResponseHeaders && this.readAtMs - stream.openedAtMs < RAPID_RESET_MS
    this.endedIds.add(streamId)
    this.closeStream(stream)
    stream.onReset(readUint32(buffer, start), true)
    if (isRapid) this.charge(1, this.guard.rapidResets)
  }

  #onSettingsFrame(buffer: Buffer, start: number, end: number, flags: number, streamId: number): void {
    if (streamId !== 0) return this.fail(ErrorCode.ProtocolError, 'SETTINGS on a stream')
    if ((flags & Flag.Ack) !== 0) {
      if (end !== start) this.fail(ErrorCode.FrameSizeError, 'SETTINGS acknowledgement with content')
      return
    }
    if ((end - start) % SETTING_BYTES !== 0)
      return this.fail(ErrorCode.FrameSizeError, 'SETTINGS has the wrong size')
    // A change of the initial window size adjusts every stream (RFC 9113, 6.9.2), so the cost grows with their
    // number.
    const cost = FloodCost.settings + (this.streams.size >>> 8)
    if (this.handshaken && !this.charge(cost)) return
    let initialWindow = this.sender.initialWindow
    for (let at = start; at < end; at += SETTING_BYTES) {
      const id = (buffer[at]! << 8) | buffer[at + 1]!
      const value = readUint32(buffer, at + 2)
      if (id !== Setting.InitialWindowSize) this.#onSetting(id, value)
      else if (value <= WINDOW_MAX) initialWindow = value
      else this.fail(ErrorCode.FlowControlError, 'invalid INITIAL_WINDOW_SIZE')
      if (this.closed) return
    }
    // The peer applies its settings when they are acknowledged (RFC 9113, 6.5.3), and a larger window releases DATA.
    writeSettingsAck(this.output)
    // Applied once per frame, however often the frame repeats the setting.
    if (!this.#changeInitialWindow(initialWindow)) return
    this.handshaken = true
    this.onSettings()
  }

  #onSetting(id: number, value: number): void {
    switch (id) {
      case Setting.HeaderTableSize:
        this.onPeerTableSize(value)
        break
      case Setting.EnablePush:
        if (value > 1 || (value === 1 && !this.#isServer))
          this.fail(ErrorCode.ProtocolError, 'invalid ENABLE_PUSH')
        break
      case Setting.MaxConcurrentStreams:
        this.peerStreamsMax = value
        break
      case Setting.MaxFrameSize:
        if (value < FRAME_PAYLOAD_MAX || value > MAX_FRAME_SIZE_LIMIT)
          this.fail(ErrorCode.ProtocolError, 'invalid MAX_FRAME_SIZE')
        break
      case Setting.MaxHeaderListSize:
        this.peerHeaderListMax = value
        break
      default:
    }
  }

  #changeInitialWindow(value: number): boolean {
    const change = value - this.sender.initialWindow
    this.sender.initialWindow = value
    if (change === 0) return true
    // `values` is a snapshot. A stream that finishes here may let a queued call start, which already has the new
    // window and must not be adjusted again.
    for (const stream of this.streams.values())
      if (!this.sender.addStreamWindow(stream, change)) {
        this.fail(ErrorCode.FlowControlError, 'INITIAL_WINDOW_SIZE overflows a window')
        return false
      }
    return true
  }

  #onPingFrame(buffer: Buffer, start: number, end: number, flags: number, streamId: number): void {
    if (streamId !== 0) return this.fail(ErrorCode.ProtocolError, 'PING on a stream')
    if (end - start !== PING_BYTES) return this.fail(ErrorCode.FrameSizeError, 'PING has the wrong size')
    const payload = buffer.subarray(start, end)
    if ((flags & Flag.Ack) !== 0) this.onPingAck(payload)
    else if (this.charge(FloodCost.ping)) {
      const mayWait = this.#isServer && !this.#owesBdpAck && BDP_PING.equals(payload)
      if (mayWait) this.#owesBdpAck = true
      else writePing(this.output, payload, Flag.Ack)
      this.onPing()
    }
  }

  #sendBdpAck(): void {
    if (!this.#owesBdpAck || this.closed) return
    this.#owesBdpAck = false
    writePing(this.output, BDP_PING, Flag.Ack)
  }

  override sweep(nowMs: number): void {
    this.#sendBdpAck()
    super.sweep(nowMs)
  }

  #onGoAwayFrame(buffer: Buffer, start: number, end: number, streamId: number): void {
    if (streamId !== 0) return this.fail(ErrorCode.ProtocolError, 'GOAWAY on a stream')
    if (end - start < 8) return this.fail(ErrorCode.FrameSizeError, 'GOAWAY has the wrong size')
    if (!this.charge(FloodCost.unknownFrame)) return
    const lastStreamId = readUint32(buffer, start) & STREAM_ID_BITS
    this.onGoAway(lastStreamId, readUint32(buffer, start + 4), buffer.toString('latin1', start + 8, end))
  }
}

/** Describes a GOAWAY that arrived in place of SETTINGS: its error code and debug data. */
function goAwayText(buffer: Buffer, start: number, end: number): string {
  const code = errorCodeName(readUint32(buffer, start + 4))
  const reason = buffer.toString('latin1', start + 8, end)
  return `refused with ${code}${reason && `: ${reason}`}`
}
