import type { BufferPool } from './buffer-pool.ts'
import { FRAME_HEADER_BYTES, FRAME_PAYLOAD_MAX, PREFACE, readUint32 } from './frames.ts'

export interface FrameSink {
  /** When true, the reader stops delivering frames. */
  readonly closed: boolean
  /** When true, `push` returns before the next frame. */
  readonly isYielding: boolean
  readonly buffers: BufferPool
  /** A complete frame. Its payload is `buffer[start, end)`, valid only during the call. */
  onFrame(buffer: Buffer, start: number, end: number, type: number, flags: number, streamId: number): void
  /** A frame exceeds our SETTINGS_MAX_FRAME_SIZE. */
  onOversizedFrame(): void
  onBadPreface(): void
}

/** Splits a byte stream into frames. A frame is copied only if it spans several reads. */
export class FrameReader {
  readonly #sink: FrameSink
  #prefaceLeft: number
  readonly #header = Buffer.alloc(FRAME_HEADER_BYTES)
  #headerBytes = 0
  #payload: Buffer | undefined
  #payloadBytes = 0

  constructor(sink: FrameSink, expectsPreface: boolean) {
    this.#sink = sink
    this.#prefaceLeft = expectsPreface ? PREFACE.length : 0
  }

  /** The memory of the incomplete frame. */
  get heldBytes(): number {
    return this.#payload?.length ?? 0
  }

  /** Keeps no reference to `chunk`. @returns the number of bytes taken: all, unless the sink yields */
  push(chunk: Buffer): number {
    let at = 0
    if (this.#prefaceLeft > 0) {
      at = this.#readPreface(chunk)
      if (this.#prefaceLeft > 0) return chunk.length
    }
    if (this.#headerBytes > 0) at = this.#completeFrame(chunk, at)
    const sink = this.#sink
    const length = chunk.length
    while (length - at >= FRAME_HEADER_BYTES) {
      if (sink.closed) return length
      if (sink.isYielding) return at
      const payloadBytes = (chunk[at]! << 16) | (chunk[at + 1]! << 8) | chunk[at + 2]!
      if (payloadBytes > FRAME_PAYLOAD_MAX) {
        sink.onOversizedFrame()
        return length
      }
      const start = at + FRAME_HEADER_BYTES
      if (length - start < payloadBytes) break
      at = start + payloadBytes
      sink.onFrame(chunk, start, at, chunk[start - 6]!, chunk[start - 5]!, readStreamId(chunk, start - 4))
    }
    if (at < length && !sink.closed) this.#keep(chunk, at)
    return length
  }

  #readPreface(chunk: Buffer): number {
    const taken = Math.min(this.#prefaceLeft, chunk.length)
    const from = PREFACE.length - this.#prefaceLeft
    if (PREFACE.compare(chunk, 0, taken, from, from + taken) !== 0) {
      this.#sink.onBadPreface()
      return 0
    }
    this.#prefaceLeft -= taken
    return taken
  }

  #keep(chunk: Buffer, at: number): void {
    this.#headerBytes = chunk.copy(this.#header, 0, at)
    if (this.#headerBytes < FRAME_HEADER_BYTES) return
    this.#payload = this.#sink.buffers.take(this.#payloadLength())
    this.#payloadBytes = chunk.copy(this.#payload, 0, at + FRAME_HEADER_BYTES)
  }

  #payloadLength(): number {
    return (this.#header[0]! << 16) | (this.#header[1]! << 8) | this.#header[2]!
  }

  /** Continues the buffered frame. Returns the offset in `chunk` of the next frame. */
  #completeFrame(chunk: Buffer, at: number): number {
    if (this.#headerBytes < FRAME_HEADER_BYTES) {
      const copied = chunk.copy(this.#header, this.#headerBytes, at)
      this.#headerBytes += copied
      at += copied
      if (this.#headerBytes < FRAME_HEADER_BYTES) return at
      const length = this.#payloadLength()
      if (length > FRAME_PAYLOAD_MAX) {
        this.#sink.onOversizedFrame()
        return chunk.length
      }
      if (chunk.length - at >= length) return this.#emit(chunk, at, at + length)
      this.#payload = this.#sink.buffers.take(length)
      this.#payloadBytes = 0
    }
    const payload = this.#payload!
    const length = this.#payloadLength()
    const copied = chunk.copy(payload, this.#payloadBytes, at, at + length - this.#payloadBytes)
    this.#payloadBytes += copied
    at += copied
    if (this.#payloadBytes === length) {
      this.#payload = undefined
      this.#emit(payload, 0, length)
      this.#sink.buffers.give(payload)
    }
    return at
  }

  #emit(buffer: Buffer, start: number, end: number): number {
    this.#headerBytes = 0
    const header = this.#header
    this.#sink.onFrame(buffer, start, end, header[3]!, header[4]!, readStreamId(header, 5))
    return end
  }
}

function readStreamId(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at) & 0x7fff_ffff
}
