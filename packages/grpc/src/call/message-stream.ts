/** Cuts the DATA of a stream into gRPC messages. */
import { gunzipSync } from 'node:zlib'
import type { WindowWaiter } from '../http2/assembly-budget.ts'
import type { Connection } from '../http2/connection.ts'
import { readUint32 } from '../http2/frames.ts'
import { MESSAGE_PREFIX_BYTES } from '../http2/sender.ts'
import { Stream } from '../http2/stream.ts'
import { Code, type Status } from './status.ts'

/** The first buffer for an unfinished message. It doubles as bytes arrive, so a length alone reserves no memory. */
const INITIAL_CAPACITY_BYTES = 32 * 1024

/** The status of a stream that ended inside a message. */
export const TRUNCATED_MESSAGE: Status = { code: Code.Internal, message: 'unexpected EOF' }

/** A message that has arrived in part: first its prefix (flag, length), then its body. */
class PartialMessage {
  readonly prefix = Buffer.alloc(MESSAGE_PREFIX_BYTES)
  prefixBytes = 0
  body: Buffer | undefined
  bodyBytes = 0
  /** True once its stream has applied for a larger window... */
  hasRequestedWindow = false
  /** ...of which the connection's budget has reserved this. */
  reserved = 0

  get length(): number {
    return readUint32(this.prefix, 1)
  }

  /** Makes room for `bytes` more of the body. */
  ensureCapacity(bytes: number): Buffer {
    const { body } = this
    const needed = this.bodyBytes + bytes
    if (body !== undefined && body.length >= needed) return body
    const size = Math.min(this.length, Math.max(needed, INITIAL_CAPACITY_BYTES, this.bodyBytes * 2))
    const grown = Buffer.allocUnsafeSlow(size)
    body?.copy(grown, 0, 0, this.bodyBytes)
    this.body = grown
    return grown
  }
}

/**
 * A stream that receives gRPC messages: `compressed (1) | length (4) | body`. A message that arrives in one frame is
 * delivered without a copy. The size limit applies to the announced length, before anything is stored.
 */
export abstract class MessageStream extends Stream implements WindowWaiter {
  declare readonly connection: Connection
  /** `grpc-encoding` of the peer's messages; empty for none. */
  protected encoding = ''
  protected readonly messageBytesMax: number
  /** False once the call has ended: later messages are dropped. */
  protected wantsMessages = true
  #partial: PartialMessage | undefined = undefined
  #paused = false
  /** Bytes that arrived while paused, in one buffer so that small frames take no more memory than their bytes... */
  #held: Buffer | undefined = undefined
  #heldBytes = 0
  /** ...and whether the end did. */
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

  /** One message, valid until this returns. */
  protected abstract onMessageBytes(message: Buffer): void
  /** The peer has sent something that is not an acceptable message. */
  protected abstract onMessageError(status: Status): void
  /** The peer has ended its half inside a message. */
  protected abstract onTruncatedMessage(): void
  /** The peer has ended its half and every message has been handed on. */
  protected abstract onMessagesEnd(): void

  onData(bytes: Buffer, start: number, end: number): void {
    if (!this.wantsMessages) return
    if (this.#paused) {
      this.#hold(bytes, start, end)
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

  /** Stops or restarts the delivery of messages, and of the end behind them. */
  pause(paused: boolean): void {
    if (paused === this.#paused) return
    this.#paused = paused
    if (paused) return
    const held = this.#takeHeld()
    if (held !== undefined) this.#read(held, 0, held.length)
    // The receiver of a message may pause again.
    if (this.#paused || !this.wantsMessages) return
    if (this.#isEndPending) this.onRemoteEnd()
    else if (!this.remoteClosed) this.returnWindow()
  }

  #hold(bytes: Buffer, start: number, end: number): void {
    if (!this.connection.store(this, end - start)) return
    const needed = this.#heldBytes + end - start
    if (this.#held === undefined || this.#held.length < needed) {
      const grown = Buffer.allocUnsafe(Math.max(needed, 2 * this.#heldBytes))
      this.#held?.copy(grown, 0, 0, this.#heldBytes)
      this.#held = grown
    }
    this.#heldBytes += bytes.copy(this.#held, this.#heldBytes, start, end)
  }

  #takeHeld(): Buffer | undefined {
    const held = this.#held?.subarray(0, this.#heldBytes)
    this.connection.assemblyBytes -= this.#heldBytes
    this.#held = undefined
    this.#heldBytes = 0
    return held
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
    if (this.#paused) this.#hold(bytes, at, end)
    else this.#continue((this.#partial = new PartialMessage()), bytes, at, end)
  }

  /**
   * Adds to the unfinished message, and delivers it once it is complete. @returns the offset behind the bytes taken
   */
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
      if (!this.connection.store(this, count)) return end
      bytes.copy(partial.ensureCapacity(count), partial.bodyBytes, at, at + count)
      partial.bodyBytes += count
    }
    if (partial.bodyBytes === partial.length) {
      const body = partial.body ?? Buffer.alloc(0)
      this.#dropPartial()
      this.#deliver(partial.prefix[0]!, body)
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

  /** Gives back the window of complete messages; an unfinished one gets more through the budget alone. */
  protected override returnWindow(): void {
    if (this.wantsMessages && !this.#paused && this.#partial === undefined) super.returnWindow()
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
    this.connection.assemblyBytes -= partial.bodyBytes
    if (partial.reserved > 0) this.connection.assembly.release(partial.reserved)
  }

  /** Drops all stored bytes: the call has ended. */
  protected dropMessages(): void {
    this.wantsMessages = false
    this.#takeHeld()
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
