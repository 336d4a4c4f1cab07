import { sizeOfPayload, writeVarint } from '@etcd-ts/api'
import { KeyValueReader } from './key-value.ts'

/** `kvs` of RangeResponse, and `prev_kvs` of DeleteRangeResponse. */
export const KVS_TAG = 0x12
export const PREV_KVS_TAG = 0x1a
/** Small enough to become JSON in a few milliseconds. */
const PIECE_BYTES = 64 * 1024
/** Up to this length a loop is faster, and needs no object for the bytes. */
const LOOP_COPY_BYTES = 100

const reader = new KeyValueReader()

/**
 * The pairs of a large answer as they are in the message, side by side in pieces of memory. An object for each of them would take
 * more memory than they do, and hold everybody up when garbage is collected.
 */
export class PackedPairs {
  /** Bytes of all pairs so far. */
  bytes = 0
  readonly #tag: number
  readonly #pieces: Uint8Array[] = []
  #piece: Uint8Array = new Uint8Array(0)
  #at = 0
  /** Where the last pair begins in the present piece. */
  #lastAt = 0

  /** @param tag of the field that the pairs are in */
  constructor(tag: number) {
    this.#tag = tag
  }

  /** Copies the encoded KeyValue `bytes[start, end)`. */
  push(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const length = end - start
    const size = 1 + sizeOfPayload(length)
    if (this.#at + size > this.#piece.length) {
      this.#closePiece()
      this.#piece = Buffer.allocUnsafeSlow(Math.max(PIECE_BYTES, size))
    }
    const piece = this.#piece
    piece[this.#at] = this.#tag
    let at = writeVarint(piece, this.#at + 1, length)
    this.#lastAt = at
    if (length <= LOOP_COPY_BYTES) for (let i = start; i < end; i++) piece[at++] = bytes[i]!
    else {
      piece.set(new Uint8Array(bytes.buffer, bytes.byteOffset + start, length), at)
      at += length
    }
    this.#at = at
    this.bytes += size
  }

  #closePiece(): void {
    if (this.#at > 0) this.#pieces.push(this.#piece.subarray(0, this.#at))
    this.#at = 0
  }

  /** The first key that may follow the last pair; there must be one. */
  nextKey(): Uint8Array {
    const last = this.#piece.subarray(this.#lastAt, this.#at)
    reader.readKey(last)
    return Buffer.concat([last.subarray(reader.keyAt, reader.keyAt + reader.keyLength), Buffer.of(0)])
  }

  /** All pairs, in pieces that are cut between them. No more may be added. */
  finish(): readonly Uint8Array[] {
    this.#closePiece()
    return this.#pieces
  }
}
