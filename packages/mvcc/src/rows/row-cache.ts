const CHUNK_BYTES = 1024 * 1024
/** The distance between the positions of consecutive chunks, which bounds their length. */
const CHUNK_PLACES = 2 * CHUNK_BYTES

/**
 * Caches recently written or read rows, so that most reads avoid a lookup in the backend.
 *
 * Rows live in chunks: either the backend's write buffers or the cache's own. A fixed number of chunks is kept, and
 * the oldest is evicted first. A chunk whose rows are all superseded is dropped early, so that a few hot keys use
 * little memory. A row is identified by a position that is never reused, so a stale position simply misses. Chunks
 * are append-only, so a view stays valid for as long as it is held.
 */
export class RowCache {
  readonly #chunks: (Buffer | undefined)[]
  /** The number of current rows in each chunk. */
  readonly #counts: number[]
  /** The number of the next chunk. Numbers start at 1. */
  #nextChunk = 1
  /** The chunk that the backend is filling, and the one that read rows are copied to. */
  #written: Buffer | undefined
  #writtenChunk = 0
  #own: Buffer | undefined
  #ownChunk = 0
  #ownNext = 0
  /** The result of `find`. */
  chunk: Buffer = Buffer.alloc(0)
  at = 0

  constructor(sizeBytes: number) {
    const length = Math.max(2, Math.floor(sizeBytes / CHUNK_BYTES))
    this.#chunks = Array.from<undefined>({ length })
    this.#counts = Array.from({ length }, () => 0)
  }

  /** @param before the chunk that the new one succeeds */
  #addChunk(chunk: Buffer, before: number): number {
    if (this.#isHeld(before)) this.#dropIfUnused(before)
    const slot = this.#nextChunk % this.#chunks.length
    this.#chunks[slot] = chunk
    this.#counts[slot] = 0
    return this.#nextChunk++
  }

  #dropIfUnused(chunk: number): void {
    const slot = chunk % this.#chunks.length
    if (this.#counts[slot] === 0) this.#chunks[slot] = undefined
  }

  /** Registers a row in the backend's write buffer. @returns its position, or 0 if it is too large to cache */
  note(bytes: Buffer, at: number): number {
    if (bytes !== this.#written || !this.#isHeld(this.#writtenChunk)) {
      if (bytes.length !== CHUNK_BYTES) return 0
      this.#written = bytes
      this.#writtenChunk = this.#addChunk(bytes, this.#writtenChunk)
    }
    this.#counts[this.#writtenChunk % this.#counts.length]!++
    return this.#writtenChunk * CHUNK_PLACES + at
  }

  /** Copies a row into the cache. @returns its position, or 0 if it is too large to cache */
  copy(row: Uint8Array): number {
    const { length } = row
    if (length > CHUNK_BYTES / 8) return 0
    if (this.#own === undefined || this.#ownNext + length > CHUNK_BYTES || !this.#isHeld(this.#ownChunk)) {
      this.#own = Buffer.allocUnsafeSlow(CHUNK_BYTES)
      this.#ownChunk = this.#addChunk(this.#own, this.#ownChunk)
      this.#ownNext = 0
    }
    const at = this.#ownNext
    this.#own.set(row, at)
    this.#ownNext += length
    this.#counts[this.#ownChunk % this.#counts.length]!++
    return this.#ownChunk * CHUNK_PLACES + at
  }

  forget(place: number): void {
    const chunk = Math.floor(place / CHUNK_PLACES)
    if (place === 0 || !this.#isHeld(chunk)) return
    this.#counts[chunk % this.#counts.length]!--
    if (chunk !== this.#writtenChunk && chunk !== this.#ownChunk) this.#dropIfUnused(chunk)
  }

  #isHeld(chunk: number): boolean {
    return this.#nextChunk - chunk <= this.#chunks.length
  }

  /** Sets `chunk` and `at` to the row at `place`. @returns false if it has been evicted */
  find(place: number): boolean {
    const chunk = Math.floor(place / CHUNK_PLACES)
    const bytes = this.#chunks[chunk % this.#chunks.length]
    if (place === 0 || bytes === undefined || !this.#isHeld(chunk)) return false
    this.chunk = bytes
    this.at = place - chunk * CHUNK_PLACES
    return true
  }

  /** Returns the row of `length` bytes at `place`, or undefined if it has been evicted. */
  view(place: number, length: number): Uint8Array | undefined {
    if (!this.find(place)) return undefined
    // `subarray` would create a Buffer, which is slower, and a range needs hundreds of views.
    const { buffer, byteOffset } = this.chunk
    return new Uint8Array(buffer, byteOffset + this.at, length)
  }
}
