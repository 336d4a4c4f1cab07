import type { Clock } from '@etcd-ts/platform/clock'
import type { Account } from '../budget/account.ts'
import { SMALL_RESPONSE_BYTES } from '../budget/response-budget.ts'
import { BufferPool } from './buffer-pool.ts'
import { Fifo } from '@etcd-ts/platform/fifo'
import { unpooled } from '@etcd-ts/platform/unpooled'
import type { FloodGuard } from './flood-guard.ts'
import { type FramedMessages, MESSAGE_PREFIX_BYTES } from './framed-messages.ts'
import {
  DEFAULT_WINDOW,
  Flag,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_MAX,
  FrameType,
  WINDOW_MAX,
  writeFrameHeader,
  writeUint32,
} from './frames.ts'
import type { Limits } from './limits.ts'
import type { Output } from './output.ts'
import { PendingOutput, type Stream } from './stream.ts'
import { type WriteQuota, writeQuotaOf } from './write-quota.ts'

/** A dynamic table size update to 0 (RFC 7541, 6.3). */
const TABLE_CLEAR = Uint8Array.of(0x20)

/** The unsent part of a large message waits in reused buffers of this size. New ones cause full garbage collections. */
const PIECE_BYTES = 64 * 1024
const pieces = new BufferPool(8 * 1024 * 1024)

/**
 * Writes the frames of streams, within the peer's flow-control windows (RFC 9113, 6.9) and the socket's capacity.
 * Bytes that cannot be sent yet are buffered on their stream, and such streams are served round-robin, one frame at a
 * time. The sender writes the gRPC message prefix itself, so that a message is copied into its frame only once.
 */
export class Sender {
  readonly output: Output
  window = DEFAULT_WINDOW
  /** The peer's SETTINGS_INITIAL_WINDOW_SIZE. */
  initialWindow = DEFAULT_WINDOW
  /** The peer has shrunk its HPACK table, so the next header block must start with a size update (RFC 7541, 4.2). */
  isTableClearPending = false
  /** Buffered bytes of all streams, and the number of streams that have any. */
  pendingBytes = 0
  pendingStreams = 0
  /** When buffered bytes of any stream were last sent. */
  #movedAtMs = 0

  readonly #account: Account | undefined
  readonly #limits: Limits
  readonly #guard: FloodGuard
  readonly #clock: Clock
  readonly #quota: WriteQuota
  readonly #ready = new Fifo<Stream>()
  #pumping = false

  constructor(output: Output, limits: Limits, guard: FloodGuard, account: Account | undefined, clock: Clock) {
    this.#clock = clock
    this.#quota = writeQuotaOf(clock)
    this.output = output
    this.#account = account
    this.#limits = limits
    this.#guard = guard
  }

  /** Writes a header block as a HEADERS frame, followed by CONTINUATION frames if it exceeds one frame. */
  headers(streamId: number, block: Uint8Array, blockBytes: number, endStream: boolean): void {
    if (this.isTableClearPending) {
      this.isTableClearPending = false
      block = Buffer.concat([TABLE_CLEAR, block.subarray(0, blockBytes)])
      blockBytes++
    }
    const first = Math.min(blockBytes, FRAME_PAYLOAD_MAX)
    const flags = (endStream ? Flag.EndStream : 0) | (first === blockBytes ? Flag.EndHeaders : 0)
    this.#frame(FrameType.Headers, flags, streamId, block, 0, first)
    for (let from = first; from < blockBytes;) {
      const to = Math.min(blockBytes, from + FRAME_PAYLOAD_MAX)
      this.#frame(FrameType.Continuation, to === blockBytes ? Flag.EndHeaders : 0, streamId, block, from, to)
      from = to
    }
  }

  #frame(type: number, flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): void {
    const { output } = this
    const at = output.reserve(FRAME_HEADER_BYTES + end - start)
    const payloadAt = writeFrameHeader(output.buffer, at, end - start, type, flags, streamId)
    output.at = copy(bytes, start, end, output.buffer, payloadAt)
  }

  /** Whether `unaryResponse` may be used: the message fits both windows and a single frame. */
  fitsUnaryResponse(stream: Stream, messageBytes: number): boolean {
    const dataBytes = MESSAGE_PREFIX_BYTES + messageBytes
    return (
      dataBytes <= FRAME_PAYLOAD_MAX &&
      dataBytes <= stream.sendWindow &&
      this.#mayPass(dataBytes) &&
      !this.isTableClearPending
    )
  }

  /** The fast path: headers, one message and trailers. The stream is finished, so its state is not updated. */
  unaryResponse(
    streamId: number,
    headers: Uint8Array,
    message: Uint8Array,
    start: number,
    end: number,
    trailers: Uint8Array,
  ): void {
    const { output } = this
    const dataBytes = MESSAGE_PREFIX_BYTES + end - start
    this.window -= dataBytes
    let at = output.reserve(3 * FRAME_HEADER_BYTES + headers.length + dataBytes + trailers.length)
    const out = output.buffer
    at = writeFrameHeader(out, at, headers.length, FrameType.Headers, Flag.EndHeaders, streamId)
    at = copy(headers, 0, headers.length, out, at)
    at = writeFrameHeader(out, at, dataBytes, FrameType.Data, 0, streamId)
    out[at++] = 0
    at = writeUint32(out, at, end - start)
    at = copy(message, start, end, out, at)
    const flags = Flag.EndHeaders | Flag.EndStream
    at = writeFrameHeader(out, at, trailers.length, FrameType.Headers, flags, streamId)
    output.at = copy(trailers, 0, trailers.length, out, at)
    this.#guard.earn()
  }

  /** Whether `bytes` fit the connection window and would not overtake a queued stream. */
  #mayPass(bytes: number): boolean {
    if (bytes > this.window || this.output.blocked) return false
    if (this.#ready.size === 0) return true
    // With window available and the socket writable, the queue may hold only closed streams. Pumping removes them.
    this.pump()
    return this.#ready.size === 0 && bytes <= this.window && !this.output.blocked
  }

  /**
   * Sends as much of a message as flow control allows, and buffers a copy of the rest.
   * @returns false if the caller should stop writing until `onSendDrained`
   */
  message(stream: Stream, bytes: Uint8Array, start: number, end: number, endStream: boolean): boolean {
    const total = MESSAGE_PREFIX_BYTES + end - start
    let sent = 0
    if (stream.pending === undefined && this.#mayPass(1)) {
      while (sent < total) {
        const room = Math.min(FRAME_PAYLOAD_MAX, this.window, stream.sendWindow, total - sent)
        if (this.output.blocked || room < Math.min(MESSAGE_PREFIX_BYTES, total - sent)) break
        const ends = endStream && sent + room === total
        this.#messageFrame(stream, bytes, start, end, sent, room, ends)
        sent += room
      }
      if (sent === total) {
        if (endStream) stream.onLocalEnd()
        return true
      }
    }
    return this.#wait(stream, bytes, start, end, sent, endStream)
  }

  /** Sends all the messages if none of them would have to be buffered. @returns whether it did */
  framedMessages(stream: Stream, messages: FramedMessages): boolean {
    const { output } = this
    const { dataBytes } = messages
    if (stream.pending !== undefined || dataBytes > stream.sendWindow || !this.#mayPass(dataBytes))
      return false
    const at = output.reserve(messages.bytes.length)
    output.at = messages.copyTo(output.buffer, at, stream.id)
    this.window -= dataBytes
    stream.sendWindow -= dataBytes
    output.endData()
    for (let i = 0; i < messages.count; i++) this.#guard.earn()
    return true
  }

  /** Writes bytes `[from, from + count)` of the prefixed message as one DATA frame. */
  #messageFrame(
    stream: Stream,
    bytes: Uint8Array,
    start: number,
    end: number,
    from: number,
    count: number,
    endStream: boolean,
  ): void {
    const { output } = this
    let at = output.reserve(FRAME_HEADER_BYTES + count)
    const out = output.buffer
    at = writeFrameHeader(out, at, count, FrameType.Data, endStream ? Flag.EndStream : 0, stream.id)
    let bodyFrom = start + from - MESSAGE_PREFIX_BYTES
    let bodyBytes = count
    if (from === 0) {
      out[at++] = 0
      at = writeUint32(out, at, end - start)
      bodyFrom = start
      bodyBytes -= MESSAGE_PREFIX_BYTES
    }
    output.at = copy(bytes, bodyFrom, bodyFrom + bodyBytes, out, at)
    this.window -= count
    stream.sendWindow -= count
    output.endData()
    this.#guard.earn()
  }

  /**
   * Queues raw bytes, without a gRPC message prefix.
   *
   * @param bytes may be kept; the caller must not modify them afterwards
   * @returns false if the caller should stop writing until `onSendDrained`
   */
  data(stream: Stream, bytes: Buffer, endStream: boolean): boolean {
    if (bytes.length > 0) {
      const mustWait =
        stream.pending !== undefined ||
        this.output.blocked ||
        Math.min(this.window, stream.sendWindow) < bytes.length
      this.#expect(stream, bytes.length)
      this.#append(stream, mustWait ? unpooled(bytes) : bytes, endStream)
    } else if (endStream) this.endStream(stream)
    this.pump()
    return this.#acceptsMore(stream)
  }

  /** Buffers the unsent remainder of a message. */
  #wait(
    stream: Stream,
    bytes: Uint8Array,
    start: number,
    end: number,
    sent: number,
    endStream: boolean,
  ): boolean {
    this.#expect(stream, end - start)
    let from = sent === 0 ? start : start + sent - MESSAGE_PREFIX_BYTES
    let prefixBytes = sent === 0 ? MESSAGE_PREFIX_BYTES : 0
    do {
      const leftBytes = prefixBytes + end - from
      const isPooled = leftBytes >= PIECE_BYTES
      const piece = isPooled ? pieces.take(PIECE_BYTES) : Buffer.allocUnsafeSlow(leftBytes)
      if (prefixBytes > 0) {
        piece[0] = 0
        writeUint32(piece, 1, end - start)
      }
      const to = from + piece.length - prefixBytes
      copy(bytes, from, to, piece, prefixBytes)
      this.#append(stream, piece, endStream)
      if (isPooled) (stream.pending!.pooled ??= []).push(piece)
      from = to
      prefixBytes = 0
    } while (from < end)
    // `message` leaves the last bytes of a window unused, and a peer may refill only a window that is empty.
    if (Math.min(this.window, stream.sendWindow) < MESSAGE_PREFIX_BYTES) this.pump()
    return this.#acceptsMore(stream)
  }

  /** Prepares the stream to buffer a message. */
  #expect(stream: Stream, messageBytes: number): void {
    if (stream.pending !== undefined) return
    const pending = (stream.pending = new PendingOutput(this.#account?.budget.responses.unsent))
    pending.movedAtMs = this.#clock.monotonicMs()
    if (messageBytes <= SMALL_RESPONSE_BYTES) stream.hold((pending.chargedBytes = messageBytes))
    this.pendingStreams++
  }

  #append(stream: Stream, bytes: Uint8Array, endStream: boolean): void {
    const pending = stream.pending!
    pending.push(bytes)
    pending.bytes += bytes.length
    pending.endStream ||= endStream
    this.pendingBytes += bytes.length
    this.#enqueue(stream)
  }

  /** While memory for responses is short, a stream buffers only one message. */
  #isWithin({ bytes }: PendingOutput, markBytes: number): boolean {
    return bytes === 0 || (bytes <= markBytes && this.#account?.budget.responses.isTight !== true)
  }

  /** Whether the stream is within its high-water mark. If not, arranges for `onSendDrained`. */
  #acceptsMore({ pending }: Stream): boolean {
    if (pending === undefined || this.#isWithin(pending, this.#limits.streamHighWaterBytes)) return true
    pending.awaited = true
    return false
  }

  /**
   * Queues one message that consists of several chunks. They are buffered by reference, and copied only into their
   * frames.
   *
   * @returns false if the caller should stop writing until `onSendDrained`
   */
  messageChunks(stream: Stream, chunks: readonly Uint8Array[], messageBytes: number): boolean {
    this.#expect(stream, messageBytes)
    const prefix = new Uint8Array(MESSAGE_PREFIX_BYTES)
    writeUint32(prefix, 1, messageBytes)
    this.#append(stream, prefix, false)
    return this.moreChunks(stream, chunks, messageBytes)
  }

  /** Continues a message for which `messageChunks` has not received all chunks. */
  moreChunks(stream: Stream, chunks: readonly Uint8Array[], messageBytes: number): boolean {
    if (chunks.some(({ length }) => length > 0)) this.#expect(stream, messageBytes)
    for (const chunk of chunks) if (chunk.length > 0) this.#append(stream, chunk, false)
    this.pump()
    return this.#acceptsMore(stream)
  }

  /**
   * Sends trailers with END_STREAM after all buffered DATA. A block that has to wait must not use the dynamic table,
   * because blocks of other streams overtake it.
   */
  trailers(stream: Stream, block: Uint8Array): void {
    if (stream.pending !== undefined) {
      stream.pending.trailers = unpooled(block)
      return
    }
    this.#guard.earn()
    this.headers(stream.id, block, block.length, true)
    stream.onLocalEnd()
  }

  /** Sends END_STREAM without trailers after all buffered DATA, as a client does to half-close. */
  endStream(stream: Stream): void {
    if (stream.pending !== undefined) {
      stream.pending.endStream = true
      return
    }
    const { output } = this
    const at = output.reserve(FRAME_HEADER_BYTES)
    output.at = writeFrameHeader(output.buffer, at, 0, FrameType.Data, Flag.EndStream, stream.id)
    stream.onLocalEnd()
  }

  forget(stream: Stream): void {
    const { pending } = stream
    if (pending === undefined) return
    stream.pending = undefined
    stream.hold(-pending.chargedBytes)
    this.pendingBytes -= pending.bytes
    this.pendingStreams--
    pending.clear()
  }

  /** Whether the peer has left the stream's buffered output unread for too long. */
  isStalled({ pending, sendWindow }: Stream, nowMs: number): boolean {
    if (pending === undefined) return false
    const { stallTimeoutMs, contendedStallTimeoutMs } = this.#limits
    // A stream with window only waits for its turn, among the streams or among the connections.
    if (sendWindow > 0 && this.window > 0 && !this.output.blocked) return false
    const stalledMs = nowMs - Math.max(pending.movedAtMs, sendWindow > 0 ? this.#movedAtMs : 0)
    if (stalledMs >= stallTimeoutMs) return true
    const isSmall = pending.chargedBytes > 0 && pending.bytes <= SMALL_RESPONSE_BYTES
    return (
      stalledMs >= contendedStallTimeoutMs && !isSmall && this.#account?.budget.responses.isContended === true
    )
  }

  /** Applies a WINDOW_UPDATE to the connection. Returns false if the window would exceed 2^31 - 1. */
  addConnectionWindow(increment: number): boolean {
    if (this.window + increment > WINDOW_MAX) return false
    this.window += increment
    this.pump()
    return true
  }

  /** Adjusts a stream's send window. Returns false if it would exceed 2^31 - 1. */
  addStreamWindow(stream: Stream, increment: number): boolean {
    if (stream.sendWindow + increment > WINDOW_MAX) return false
    stream.sendWindow += increment
    // While SETTINGS shrink the windows one by one, the other streams must not send into their old ones.
    if (increment > 0 && stream.pending !== undefined && stream.sendWindow > 0) {
      this.#enqueue(stream)
      this.pump()
    }
    return true
  }

  #enqueue(stream: Stream): void {
    if (stream.queued) return
    stream.queued = true
    this.#ready.push(stream)
  }

  /** Sends as much buffered data as flow control, the socket and the write quota allow. */
  pump(): void {
    // `onSendDrained` may write again and re-enter. The running loop picks those bytes up.
    if (this.#pumping) return
    this.#pumping = true
    try {
      this.#pumpAll()
    } finally {
      this.#pumping = false
    }
  }

  #pumpAll(): void {
    const { output } = this
    while (this.window > 0 && !output.blocked) {
      if (this.#ready.size === 0 || this.#quota.isExhausted(this)) return
      const stream = this.#ready.shift()!
      stream.queued = false
      const { pending } = stream
      // `addStreamWindow` requeues a stream that is out of window.
      if (pending === undefined || stream.sendWindow <= 0) continue
      const count = Math.min(FRAME_PAYLOAD_MAX, this.window, stream.sendWindow, pending.bytes)
      this.#pendingFrame(stream, pending, count)
      if (pending.bytes > 0) this.#enqueue(stream)
      else this.#sentAll(stream, pending)
      if (pending.awaited && this.#isWithin(pending, this.#limits.streamLowWaterBytes)) {
        pending.awaited = false
        stream.onSendDrained()
      }
    }
  }

  #pendingFrame(stream: Stream, pending: PendingOutput, count: number): void {
    const { output } = this
    const ends = pending.endStream && count === pending.bytes
    const reserved = output.reserve(FRAME_HEADER_BYTES + count)
    const out = output.buffer
    let at = writeFrameHeader(out, reserved, count, FrameType.Data, ends ? Flag.EndStream : 0, stream.id)
    let left = count
    while (left > 0) {
      const chunk = pending.first!
      const to = Math.min(chunk.length, pending.offset + left)
      left -= to - pending.offset
      at = copy(chunk, pending.offset, to, out, at)
      pending.offset = to
      if (to < chunk.length) break
      if (chunk === pending.pooled?.[0]) pieces.give(pending.pooled.shift()!)
      pending.offset = 0
      pending.dropFirst()
    }
    output.at = at
    pending.bytes -= count
    pending.movedAtMs = this.#movedAtMs = this.#clock.monotonicMs()
    this.pendingBytes -= count
    this.#quota.spend(count)
    this.window -= count
    stream.sendWindow -= count
    output.endData()
    this.#guard.earn()
  }

  #sentAll(stream: Stream, pending: PendingOutput): void {
    this.forget(stream)
    if (pending.trailers !== undefined) this.trailers(stream, pending.trailers)
    else if (pending.endStream) stream.onLocalEnd()
  }
}

/** Up to this size, a loop is faster than `TypedArray.set`. */
const LOOP_COPY_BYTES = 64

function copy(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): number {
  const count = end - start
  if (count <= LOOP_COPY_BYTES) {
    for (let i = start; i < end; i++) to[at++] = from[i]!
    return at
  }
  to.set(start === 0 && end === from.length ? from : from.subarray(start, end), at)
  return at + count
}
