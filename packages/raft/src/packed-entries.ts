/**
 * Log entries as bytes, in chunks that are reused. An entry's record never spans two chunks:
 *
 *     term (float64) · length of the data, or -1 if there is none (int32) · type (uint8) · data
 */
import type { Entry } from './messages.ts'

const CHUNK_BYTES = 64 * 1024
const LENGTH_AT = 8
const TYPE_AT = 12
const DATA_AT = 13
/** Bounds the space that is wasted at the end of a chunk. */
const DATA_BYTES_MAX = CHUNK_BYTES / 4
const SPARE_CHUNKS_MAX = 32

interface Chunk {
  readonly bytes: Uint8Array
  readonly view: DataView
}

/**
 * A queue of entries, each identified by its position. As objects, entries would stay in the log just long enough to
 * reach V8's old generation, and then keep their buffers allocated until a full garbage collection.
 */
export class PackedEntries {
  readonly #chunks: Chunk[] = []
  readonly #spare: Chunk[] = []
  /** The position at which the first chunk starts, and that of the next record. */
  #start = 0
  #end = 0

  /** Copies an entry. @returns its position, or undefined if it is too large */
  add({ type, term, data }: Entry): number | undefined {
    const length = data === undefined ? 0 : data.length
    if (length > DATA_BYTES_MAX) return undefined
    const limit = this.#start + this.#chunks.length * CHUNK_BYTES
    if (this.#end + DATA_AT + length > limit) {
      this.#chunks.push(this.#spare.pop() ?? newChunk())
      this.#end = limit
    }
    const position = this.#end
    const at = position % CHUNK_BYTES
    const { bytes, view } = this.#chunkOf(position)
    view.setFloat64(at, term, true)
    view.setInt32(at + LENGTH_AT, data === undefined ? -1 : length, true)
    bytes[at + TYPE_AT] = type
    if (data !== undefined) bytes.set(data, at + DATA_AT)
    this.#end += DATA_AT + length
    return position
  }

  termAt(position: number): number {
    return this.#chunkOf(position).view.getFloat64(position % CHUNK_BYTES, true)
  }

  /** Returns the entry at `position`, with a copy of its data. */
  entryAt(position: number, index: number): Entry {
    const { bytes, view } = this.#chunkOf(position)
    const at = position % CHUNK_BYTES
    const length = view.getInt32(at + LENGTH_AT, true)
    const data = length < 0 ? undefined : bytes.slice(at + DATA_AT, at + DATA_AT + length)
    return { type: bytes[at + TYPE_AT] as Entry['type'], term: this.termAt(position), index, data }
  }

  /** Frees the chunks that hold only entries before `position`. */
  dropBefore(position: number): void {
    const dropped = this.#chunks.splice(0, Math.floor((position - this.#start) / CHUNK_BYTES))
    this.#start += dropped.length * CHUNK_BYTES
    this.#spare.push(...dropped.slice(0, SPARE_CHUNKS_MAX - this.#spare.length))
  }

  #chunkOf(position: number): Chunk {
    return this.#chunks[Math.floor((position - this.#start) / CHUNK_BYTES)]!
  }
}

function newChunk(): Chunk {
  const bytes = new Uint8Array(CHUNK_BYTES)
  return { bytes, view: new DataView(bytes.buffer) }
}
