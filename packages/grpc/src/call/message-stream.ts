import { gunzipSync } from 'node:zlib'
import type { WindowWaiter } from '../http2/assembly-budget.ts'
import type { BufferPool } from '../http2/buffer-pool.ts'
import type { Connection } from '../http2/connection.ts'
import { MESSAGE_PREFIX_BYTES } from '../http2/framed-messages.ts'
import { readUint32 } from '../http2/frames.ts'
import { Stream } from '../http2/stream.ts'
import { Code, type Status } from './status.ts'

/**
 * The buffer of an incomplete message doubles as bytes arrive, so a length prefix alone holds no memory. An unused
 * buffer of the full size saves the copies, and is taken once this share of the message has arrived.
 */
const SPARE_SHARE = 1 / 16
/** Room for the bytes that `showProgress` admits, so that each of them does not cause a copy of the message. */
const ROOM_BYTES_MIN = 4096

/** The status of a stream that ended in the middle of a message. */
export const TRUNCATED_MESSAGE: Status = { code: Code.Internal, message: 'unexpected EOF' }

class PartialMessage {
  readonly prefix = Buffer.alloc(MESSAGE_PREFIX_BYTES)
  prefixBytes = 0
  body: Buffer | undefined
  bodyBytes = 0
  /** Whether the stream has requested extra window from the `AssemblyBudget`. */
  hasRequestedWindow = false
  /** The extra window that was granted, to be released with the message. */
  reserved = 0

  get length(): number {
    return readUint32(this.prefix, 1)
  }

  /** @param window the bytes that may follow. A message that waits for more window holds no room for the rest */
  ensureCapacity(bytes: number, window: number, pool: BufferPool): Buffer {
    const { body } = this
    const needed = this.bodyBytes + bytes
    if (body !== undefined && body.length >= needed) return body
    const reachable = Math.min(this.length, needed + Math.max(window, ROOM_BYTES_MIN))
    const spare = needed >= reachable * SPARE_SHARE ? pool.takeSpare(reachable) : undefined
    const grown = spare ?? pool.take(Math.min(reachable, 2 * needed))
    if (body !== undefined) {
      body.copy(grown, 0, 0, this.bodyBytes)
      pool.give(body)
    }
    this.body = grown
    return grown
  }
}

/**
 * A stream that receives gRPC Length-Prefixed-Messages: `compressed (1) | length (4) | body`. A message within a
 * single frame is delivered without copying. The size limit is checked against the declared length, before anything
 * is buffered.
 */
export abstract class MessageStream extends Stream implements WindowWaiter {
  declare readonly connection: Connection
  /** The peer's `grpc-encoding`, or empty. */
  protected encoding = ''
  protected readonly messageBytesMax: number
  protected wantsMessages = true
  #partial: PartialMessage | undefined = undefined
  #paused = false
  /** Whether delivery has resumed since the last `showProgress`. */
  #hasResumed = false
  /** Bytes received while paused. They share one buffer, so that tiny frames add no per-frame overhead. */
  #kept: Buffer | undefined = undefined
  #keptBytes = 0
  /** Whether END_STREAM was received while paused. */
  #isEndPending = false

  constructor(
    connection: Connection,
    id: number,
    sendWindow: number,
    receiveWindow: number,
    messageBytesMax: number,
  ) {
    super(connection, id, sendWindow, receiveWindow)
    this.messageBytesMax = messageBytesMax
  }

  /** Receives one message. The buffer is valid only during the call. */
  protected abstract onMessageBytes(message: Buffer): void
  /** A message is too large, or cannot be decompressed. */
  protected abstract onMessageError(status: Status): void
  /** END_STREAM arrived in the middle of a message. */
  protected abstract onTruncatedMessage(): void
  /** END_STREAM has arrived, and every message has been delivered. */
  protected abstract onMessagesEnd(): void

  onData(bytes: Buffer, start: number, end: number): void {
    if (!this.wantsMessages) return
    if (this.#paused) {
      this.#keep(bytes, start, end)
      return
    }
    this.#read(bytes, start, end)
    if (!this.remoteClosed) this.returnWindow()
  }

  onRemoteEnd(): void {
    if (!this.wantsMessages) return
    if (this.#paused) this.#isEndPending = true
    else if (this.#partial !== undefined) this.onTruncatedMessage()
    else this.onMessagesEnd()
  }

  pause(paused: boolean): void {
    if (paused === this.#paused) return
    this.#paused = paused
    if (paused) return
    this.#hasResumed = true
    const kept = this.#takeKept()
    if (kept !== undefined) this.#read(kept, 0, kept.length)
    // A message handler may have paused the stream again.
    if (this.#paused || !this.wantsMessages) return
    if (this.#isEndPending) this.onRemoteEnd()
    else if (!this.remoteClosed) this.returnWindow()
  }

  /**
   * A server drops a response that gets no window for long. This lends it one byte if the stream is being read, but is
   * still working through a full window, or if its message is waiting in the `AssemblyBudget`. Call it periodically.
   */
  showProgress(): void {
    const hasResumed = this.#hasResumed
    this.#hasResumed = false
    if (this.receiveWindow > 0 || this.remoteClosed) return
    // Never the last byte: the message must not complete while it is in the queue.
    if (this.#paused ? !hasResumed : this.neededWindow <= 1) return
    this.consumedWindow--
    this.connection.grantWindow(this, 1)
  }

  #keep(bytes: Buffer, start: number, end: number): void {
    const needed = this.#keptBytes + end - start
    if (this.#kept === undefined || this.#kept.length < needed) {
      const grown = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#keptBytes))
      this.#kept?.copy(grown, 0, 0, this.#keptBytes)
      this.hold(grown.length - (this.#kept?.length ?? 0))
      this.#kept = grown
    }
    this.#keptBytes += bytes.copy(this.#kept, this.#keptBytes, start, end)
  }

  #takeKept(): Buffer | undefined {
    const kept = this.#kept?.subarray(0, this.#keptBytes)
    if (this.#kept !== undefined) this.hold(-this.#kept.length)
    this.#kept = undefined
    this.#keptBytes = 0
    return kept
  }

  #read(bytes: Buffer, start: number, end: number): void {
    let at = start
    if (this.#partial !== undefined) at = this.#continue(this.#partial, bytes, at, end)
    while (end - at >= MESSAGE_PREFIX_BYTES && this.wantsMessages && !this.#paused) {
      const flag = bytes[at]!
      const length = readUint32(bytes, at + 1)
      if (!this.#acceptPrefix(flag, length)) return
      const bodyAt = at + MESSAGE_PREFIX_BYTES
      if (end - bodyAt < length) break
      at = bodyAt + length
      this.#deliver(flag, bytes.subarray(bodyAt, at))
    }
    if (at === end || !this.wantsMessages) return
    if (this.#paused) this.#keep(bytes, at, end)
    else this.#continue((this.#partial = new PartialMessage()), bytes, at, end)
  }

  /** Appends to the incomplete message, and delivers it when complete. @returns the next offset */
  #continue(partial: PartialMessage, bytes: Buffer, at: number, end: number): number {
    if (partial.prefixBytes < MESSAGE_PREFIX_BYTES) {
      const copied = bytes.copy(partial.prefix, partial.prefixBytes, at, end)
      partial.prefixBytes += copied
      at += copied
      if (partial.prefixBytes < MESSAGE_PREFIX_BYTES) return at
      if (!this.#acceptPrefix(partial.prefix[0]!, partial.length)) return end
    }
    const count = Math.min(end - at, partial.length - partial.bodyBytes)
    if (count > 0) {
      const before = partial.body?.length ?? 0
      const body = partial.ensureCapacity(count, this.receiveWindow, this.connection.buffers)
      if (body.length !== before) this.hold(body.length - before)
      bytes.copy(body, partial.bodyBytes, at, at + count)
      partial.bodyBytes += count
    }
    if (partial.bodyBytes === partial.length) {
      const { body, bodyBytes } = partial
      this.#dropPartial()
      this.#deliver(partial.prefix[0]!, body?.subarray(0, bodyBytes) ?? Buffer.alloc(0))
      if (body !== undefined) this.connection.buffers.give(body)
    } else if (!partial.hasRequestedWindow && this.neededWindow > 0) {
      partial.hasRequestedWindow = true
      this.connection.assembly.request(this)
    }
    return at + count
  }

  override get isInsideMessage(): boolean {
    return this.#partial !== undefined && !this.#paused
  }

  get neededWindow(): number {
    const partial = this.#partial
    if (partial === undefined || this.remoteClosed) return 0
    return Math.max(0, partial.length - partial.bodyBytes - this.receiveWindow)
  }

  onWindowReserved(bytes: number): void {
    this.#partial!.reserved += bytes
    this.consumedWindow -= bytes
    this.connection.grantWindow(this, bytes)
  }

  /**
   * Returns window only until the length of the next message is known. From then on, that message gets more through the
   * `AssemblyBudget` alone, which bounds its memory. One of the two must always apply, or the sender would wait for ever.
   */
  protected override returnWindow(): void {
    const hasLength = this.#partial?.prefixBytes === MESSAGE_PREFIX_BYTES
    if (this.wantsMessages && !this.#paused && !hasLength) super.returnWindow()
  }

  #acceptPrefix(flag: number, length: number): boolean {
    const status = this.#errorOf(flag, length)
    if (status === undefined) return true
    this.onMessageError(status)
    return false
  }

  #errorOf(flag: number, length: number): Status | undefined {
    if (length > this.messageBytesMax)
      return {
        code: Code.ResourceExhausted,
        message: `grpc: received message larger than max (${length} vs. ${this.messageBytesMax})`,
      }
    if (flag === 0 || (flag === 1 && this.encoding === 'gzip')) return undefined
    if (flag > 1) return { code: Code.Internal, message: `grpc: received unexpected payload format ${flag}` }
    if (this.encoding === '' || this.encoding === 'identity')
      return { code: Code.Internal, message: 'grpc: compressed flag set with identity or empty encoding' }
    return {
      code: Code.Internal,
      message: `grpc: Decompressor is not installed for grpc-encoding "${this.encoding}"`,
    }
  }

  #deliver(flag: number, body: Buffer): void {
    if (flag === 0) {
      this.onMessageBytes(body)
      return
    }
    let message: Buffer
    try {
      message = gunzipSync(body, { maxOutputLength: Math.max(1, this.messageBytesMax) })
    } catch (error) {
      this.onMessageError(inflateError(error, this.messageBytesMax))
      return
    }
    this.onMessageBytes(message)
  }

  #dropPartial(): void {
    const partial = this.#partial
    if (partial === undefined) return
    this.#partial = undefined
    this.hold(-(partial.body?.length ?? 0))
    // Even if it was still waiting, because those behind it may fit.
    if (partial.hasRequestedWindow) this.connection.assembly.release(partial.reserved)
  }

  /** Discards all buffered input when the call ends. */
  protected dropMessages(): void {
    this.wantsMessages = false
    this.#takeKept()
    this.#dropPartial()
  }
}

function inflateError(error: unknown, bytesMax: number): Status {
  if (error instanceof Error && 'code' in error && error.code === 'ERR_BUFFER_TOO_LARGE')
    return {
      code: Code.ResourceExhausted,
      message: `grpc: received message after decompression larger than max (${bytesMax + 1} vs. ${bytesMax})`,
    }
  const text = error instanceof Error ? error.message : String(error)
  return { code: Code.Internal, message: `grpc: failed to decompress the received message: ${text}` }
}
