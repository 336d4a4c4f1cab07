const CHUNK_BYTES = 64 * 1024
/** A longer row gets a buffer of its own, and is not cached: copying it costs more than looking it up. */
const ROW_BYTES_MAX = CHUNK_BYTES / 8

/**
 * Copies of the rows that are read again and again, which saves their lookup in the backend. All other rows are left
 * to the page cache.
 *
 * A row is admitted when it misses twice in a short time. Reads that are spread over many keys would otherwise keep
 * replacing the chunks, which live long enough to wait for a full garbage collection.
 *
 * The caller stores one number for each row, its place: 0 at first, negative after a miss, and otherwise its position
 * in the cache. Positions are never reused, so a stale one simply misses. The oldest chunk is evicted first. Chunks are
 * append-only, so a view stays valid for as long as it is held.
 */
export class RowCache {
  readonly #chunks: (Uint8Array | undefined)[]
  /** The position of the next row. Its quotient by CHUNK_BYTES is the number of its chunk. */
  #next = CHUNK_BYTES
  /** The total length of the rows that have missed, which serves as a clock. */
  #missedBytes = 0
  readonly #recentBytes: number
  /** Holds the copies of rows that are not cached. */
  #passing = new Uint8Array(0)
  #passingAt = 0
  /** The result of `find`. */
  chunk: Uint8Array = this.#passing
  at = 0

  constructor(sizeBytes: number) {
    this.#chunks = Array.from<undefined>({ length: Math.max(2, Math.floor(sizeBytes / CHUNK_BYTES)) })
    this.#recentBytes = (this.#chunks.length * CHUNK_BYTES) / 2
  }

  /** Reports that `row` was not found at `place`, and caches it if it has missed recently. @returns its new place */
  missed(place: number, row: Uint8Array): number {
    const { length } = row
    if (length > ROW_BYTES_MAX) return 0
    if (place >= 0 || this.#missedBytes + place > this.#recentBytes) return -(this.#missedBytes += length)
    let at = this.#next % CHUNK_BYTES
    if (at + length > CHUNK_BYTES) {
      this.#next += CHUNK_BYTES - at
      at = 0
    }
    const slot = this.#slotOf(this.#next)
    if (at === 0) this.#chunks[slot] = newChunk()
    this.#chunks[slot]!.set(row, at)
    this.#next += length
    return this.#next - length
  }

  #slotOf(place: number): number {
    return Math.floor(place / CHUNK_BYTES) % this.#chunks.length
  }

  /** Sets `chunk` and `at` to the row at `place`. @returns false if it is not cached */
  find(place: number): boolean {
    if (place <= 0) return false
    const at = place % CHUNK_BYTES
    if (this.#next - (place - at) > this.#chunks.length * CHUNK_BYTES) return false
    this.chunk = this.#chunks[this.#slotOf(place)]!
    this.at = at
    return true
  }

  /** Returns the row of `length` bytes at `place`, or undefined if it is not cached. */
  view(place: number, length: number): Uint8Array | undefined {
    return this.find(place) ? new Uint8Array(this.chunk.buffer, this.at, length) : undefined
  }

  /** Copies a row without caching it. Copies share a buffer, because allocating one costs more than the lookup. */
  copy(row: Uint8Array): Uint8Array {
    const { length } = row
    if (length > ROW_BYTES_MAX) return new Uint8Array(row)
    if (this.#passingAt + length > this.#passing.length) {
      this.#passing = newChunk()
      this.#passingAt = 0
    }
    const copy = new Uint8Array(this.#passing.buffer, this.#passingAt, length)
    copy.set(row)
    this.#passingAt += length
    return copy
  }
}

function newChunk(): Uint8Array<ArrayBuffer> {
  return new Uint8Array(Buffer.allocUnsafeSlow(CHUNK_BYTES).buffer)
}
