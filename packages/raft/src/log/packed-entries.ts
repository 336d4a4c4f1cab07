/**
 * Log entries as bytes, in chunks that are reused. Only an entry's data may continue in the next chunks:
 *
 *     term (float64) · length of the data, or -1 if there is none (int32) · type (uint8) · data
 */
import type { Entry } from '../messages.ts'

const CHUNK_BYTES = 64 * 1024
const LENGTH_AT = 8
const TYPE_AT = 12
const DATA_AT = 13
const SPARE_CHUNKS_MAX = 32
/** A larger entry would need new chunks, which cost more than keeping it as it is. */
const DATA_BYTES_MAX = SPARE_CHUNKS_MAX * CHUNK_BYTES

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
  /** Small copies share a buffer, because allocating one takes longer than the copy. It is never reused. */
  #copies = new Uint8Array(0)
  #copiedBytes = 0

  /** Copies an entry. @returns its position, or undefined if it is too large */
  add({ type, term, data }: Entry): number | undefined {
    const length = data === undefined ? 0 : data.length
    if (length > DATA_BYTES_MAX) return undefined
    const room = CHUNK_BYTES - (this.#end % CHUNK_BYTES)
    const position = room < DATA_AT ? this.#end + room : this.#end
    this.#end = position + DATA_AT + length
    while (this.#start + this.#chunks.length * CHUNK_BYTES < this.#end)
      this.#chunks.push(this.#spare.pop() ?? newChunk())
    const at = position % CHUNK_BYTES
    const { bytes, view } = this.#chunkOf(position)
    view.setFloat64(at, term, true)
    view.setInt32(at + LENGTH_AT, data === undefined ? -1 : length, true)
    bytes[at + TYPE_AT] = type
    if (data !== undefined) this.#write(data, position + DATA_AT)
    return position
  }

  #write(data: Uint8Array, position: number): void {
    for (let done = 0; done < data.length;) {
      const at = (position + done) % CHUNK_BYTES
      const count = Math.min(data.length - done, CHUNK_BYTES - at)
      this.#chunkOf(position + done).bytes.set(
        count === data.length ? data : data.subarray(done, done + count),
        at,
      )
      done += count
    }
  }

  #read(position: number, length: number): Uint8Array {
    const data = this.#allocate(length)
    for (let done = 0; done < length;) {
      const at = (position + done) % CHUNK_BYTES
      const part = this.#chunkOf(position + done).bytes.subarray(at, at + length - done)
      data.set(part, done)
      done += part.length
    }
    return data
  }

  #allocate(length: number): Uint8Array {
    if (length > CHUNK_BYTES / 8) return new Uint8Array(length)
    if (this.#copiedBytes + length > this.#copies.length) {
      this.#copies = new Uint8Array(CHUNK_BYTES)
      this.#copiedBytes = 0
    }
    return this.#copies.subarray(this.#copiedBytes, (this.#copiedBytes += length))
  }

  /** Returns the entry at `position`, with a copy of its data. */
  entryAt(position: number, index: number): Entry {
    const { bytes, view } = this.#chunkOf(position)
    const at = position % CHUNK_BYTES
    const length = view.getInt32(at + LENGTH_AT, true)
    const data = length < 0 ? undefined : this.#read(position + DATA_AT, length)
    return { type: bytes[at + TYPE_AT] as Entry['type'], term: view.getFloat64(at, true), index, data }
  }

  /** Frees the chunks that hold only entries before `position`, by default all. */
  dropBefore(position = this.#end): void {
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
