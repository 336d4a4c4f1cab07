const CHUNK_BYTES = 1024 * 1024
/** Distance between the first places of two chunks; the buffers are at most this long. */
const CHUNK_PLACES = 2 * CHUNK_BYTES

/**
 * Keeps rows that were written or read recently, so that most reads do not have to search the data file.
 *
 * Rows lie in chunks of memory, those of the backend's writes and the cache's own; the cache holds a fixed number of
 * chunks and lets the oldest go. A chunk whose rows have all been forgotten goes at once, so that a few keys, written again and
 * again, take little memory. A row is known by its place, a number that is never used twice; places of chunks that are gone give
 * nothing. Views stay true for as long as somebody holds them: a chunk is never written twice.
 */
export class RowCache {
  readonly #chunks: (Buffer | undefined)[]
  /** How many rows of each are not forgotten. */
  readonly #counts: number[]
  /** Number of the chunk next to come, from 1. */
  #nextChunk = 1
  /** The chunk that the backend fills, and the one that rows read are copied to. */
  #written: Buffer | undefined
  #writtenChunk = 0
  #own: Buffer | undefined
  #ownChunk = 0
  #ownNext = 0
  /** What `find` has found. */
  chunk: Buffer = Buffer.alloc(0)
  at = 0

  /** @param sizeBytes memory to hold on to */
  constructor(sizeBytes: number) {
    const length = Math.max(2, Math.floor(sizeBytes / CHUNK_BYTES))
    this.#chunks = Array.from<undefined>({ length })
    this.#counts = Array.from({ length }, () => 0)
  }

  /** @param before the chunk that was filled until now */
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

  /** Takes note of a row that the backend's arena holds. @returns its place, 0 when it is too large to be kept */
  note(bytes: Buffer, at: number): number {
    if (bytes !== this.#written || !this.#isHeld(this.#writtenChunk)) {
      if (bytes.length !== CHUNK_BYTES) return 0
      this.#written = bytes
      this.#writtenChunk = this.#addChunk(bytes, this.#writtenChunk)
    }
    this.#counts[this.#writtenChunk % this.#counts.length]!++
    return this.#writtenChunk * CHUNK_PLACES + at
  }

  /** Copies a row. @returns its place, 0 when it is too large to be kept */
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

  /** Tells that nobody will look for the row at `place` any more. */
  forget(place: number): void {
    const chunk = Math.floor(place / CHUNK_PLACES)
    if (place === 0 || !this.#isHeld(chunk)) return
    this.#counts[chunk % this.#counts.length]!--
    if (chunk !== this.#writtenChunk && chunk !== this.#ownChunk) this.#dropIfUnused(chunk)
  }

  #isHeld(chunk: number): boolean {
    return this.#nextChunk - chunk <= this.#chunks.length
  }

  /** Finds the row at `place`: it begins at `at` in `chunk`. @returns false if it is not held any more */
  find(place: number): boolean {
    const chunk = Math.floor(place / CHUNK_PLACES)
    const bytes = this.#chunks[chunk % this.#chunks.length]
    if (place === 0 || bytes === undefined || !this.#isHeld(chunk)) return false
    this.chunk = bytes
    this.at = place - chunk * CHUNK_PLACES
    return true
  }

  /** The row of `length` bytes at `place`, or undefined if it is not held any more. */
  view(place: number, length: number): Uint8Array | undefined {
    if (!this.find(place)) return undefined
    // A range needs hundreds of them, and `subarray` would make Buffers, which takes longer.
    const { buffer, byteOffset } = this.chunk
    return new Uint8Array(buffer, byteOffset + this.at, length)
  }
}
