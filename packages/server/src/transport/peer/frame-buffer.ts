import { endLoan } from '@etcd-ts/platform'

const BLOCK_BYTES = 64 * 1024
/** A block that grew for a large message is reused only up to this size. */
const BLOCK_KEPT_BYTES_MAX = 1024 * 1024
/** Payloads of at least this size are sent without being copied. */
export const OWN_SEGMENT_BYTES = 16 * 1024

// An HTTP/1.1 chunk (RFC 9112, section 7.1): size in hexadecimal, CRLF, data, CRLF.
const CHUNK_HEAD_BYTES = 10
const CHUNK_TAIL_BYTES = 2
const HEX = Buffer.from('0123456789abcdef', 'latin1')

/**
 * Accumulates the frames of a stream into one HTTP chunk.
 *
 * Frames are encoded directly into a block. A large payload becomes a separate segment between two slices of the
 * block.
 */
export class FrameBuffer {
  /** After `reserve`, the encoder writes here at offset `at`. */
  bytes: Buffer = Buffer.allocUnsafeSlow(BLOCK_BYTES)
  at = 0
  #segments: Uint8Array[] = []
  /** Total size of `#segments`. */
  #closedBytes = 0
  /** Offset of the first byte of `bytes` that is not in `#segments` yet. */
  #start = 0
  #isOpen = false

  /** Size of the accumulated frames, without the chunk's framing. */
  get sizeBytes(): number {
    return this.#isOpen ? this.#closedBytes + this.at - this.#start - CHUNK_HEAD_BYTES : 0
  }

  /** Ensures that `count` bytes can be written at `at`. May replace `bytes`. */
  reserve(count: number): void {
    const head = this.#isOpen ? 0 : CHUNK_HEAD_BYTES
    if (this.at + head + count + CHUNK_TAIL_BYTES > this.bytes.length) {
      this.#closeSegment()
      // Doubling lets the next chunk of this size fit into one block, which is then reused.
      const doubled = Math.min(2 * this.bytes.length, BLOCK_KEPT_BYTES_MAX / 2)
      this.bytes = Buffer.allocUnsafeSlow(Math.max(doubled, head + count + CHUNK_TAIL_BYTES))
      this.at = 0
      this.#start = 0
    }
    if (this.#isOpen) return
    this.#isOpen = true
    this.#start = this.at
    this.at += head
  }

  /** Appends a payload by reference; it must not be modified until it is sent. Call `reserve` first. */
  addSegment(payload: Uint8Array): void {
    this.#closeSegment()
    this.#segments.push(payload)
    this.#closedBytes += payload.length
  }

  /** Writes a big-endian uint64 into reserved space. */
  writeUint64(value: number): void {
    this.at = this.bytes.writeUInt32BE(Math.floor(value / 4_294_967_296), this.at)
    this.at = this.bytes.writeUInt32BE(value % 4_294_967_296, this.at)
  }

  /** Returns the accumulated frames as the segments of one HTTP chunk, and starts the next chunk. */
  takeChunk(): Uint8Array[] {
    let size = this.sizeBytes
    this.reserve(0)
    this.bytes[this.at++] = 13
    this.bytes[this.at++] = 10
    this.#closeSegment()
    const segments = this.#segments
    const head = segments[0]
    if (head !== undefined) {
      for (let i = 7; i >= 0; i--) {
        head[i] = HEX[size % 16] ?? 0
        size = Math.floor(size / 16)
      }
      head[8] = 13
      head[9] = 10
    }
    this.#segments = []
    this.#closedBytes = 0
    this.#isOpen = false
    return segments
  }

  /** Reuses the block from its start. Call only after every segment taken from it has been sent. */
  recycle(): void {
    if (this.#isOpen) return
    endLoan(this.bytes, 0, this.at)
    if (this.bytes.length > BLOCK_KEPT_BYTES_MAX) this.bytes = Buffer.allocUnsafeSlow(BLOCK_BYTES)
    this.at = 0
    this.#start = 0
  }

  #closeSegment(): void {
    if (!this.#isOpen || this.at === this.#start) return
    this.#segments.push(this.bytes.subarray(this.#start, this.at))
    this.#closedBytes += this.at - this.#start
    this.#start = this.at
  }
}
