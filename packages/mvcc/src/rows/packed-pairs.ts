import { sizeOfPayload, writeVarint } from '@etcd-ts/api'
import { KeyValueReader } from './key-value.ts'

/** `kvs` of RangeResponse, and `prev_kvs` of DeleteRangeResponse. */
export const KVS_TAG = 0x12
export const PREV_KVS_TAG = 0x1a
/** Small enough to be converted to JSON in a few milliseconds. */
const CHUNK_BYTES = 64 * 1024
const FILL_MIN = 3 / 4

const reader = new KeyValueReader()

/**
 * The key-value pairs of a large response, in wire format and packed into chunks. An object per pair would take more
 * memory than the data, and cause long garbage-collection pauses.
 */
export class PackedPairs {
  bytes = 0
  readonly #tag: number
  readonly #chunks: Uint8Array[] = []
  #chunk: Uint8Array = new Uint8Array(0)
  #at = 0
  /** The offset of the last pair in the current chunk. */
  #lastAt = 0

  constructor(tag: number) {
    this.#tag = tag
  }

  /** Copies an encoded KeyValue. */
  push(pair: Uint8Array): void {
    const { length } = pair
    const size = 1 + sizeOfPayload(length)
    if (this.#at + size > this.#chunk.length) {
      this.#closeChunk()
      this.#chunk = Buffer.allocUnsafeSlow(Math.max(CHUNK_BYTES, size))
    }
    const chunk = this.#chunk
    chunk[this.#at] = this.#tag
    this.#lastAt = writeVarint(chunk, this.#at + 1, length)
    chunk.set(pair, this.#lastAt)
    this.#at += size
    this.bytes += size
  }

  #closeChunk(): void {
    const used = this.#chunk.subarray(0, this.#at)
    // Memory is reserved for a response by its size, so a chunk must not keep much more than that alive.
    if (used.length > 0)
      this.#chunks.push(used.length < this.#chunk.length * FILL_MIN ? Buffer.from(used) : used)
    this.#at = 0
  }

  /** Returns the smallest key after the last pair. There must be a pair. */
  nextKey(): Uint8Array {
    const last = this.#chunk.subarray(this.#lastAt, this.#at)
    reader.readKey(last)
    return Buffer.concat([last.subarray(reader.keyAt, reader.keyAt + reader.keyLength), Buffer.of(0)])
  }

  /** Returns the chunks, each of which holds whole pairs. No pair may be added afterwards. */
  finish(): readonly Uint8Array[] {
    this.#closeChunk()
    return this.#chunks
  }
}
