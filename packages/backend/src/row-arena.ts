import { endLoan } from '@etcd-ts/platform'

const CHUNK_BYTES = 1024 * 1024
/** Larger allocations get their own buffer, which bounds the space wasted at the end of a chunk. */
const SHARED_BYTES_MAX = CHUNK_BYTES / 4

/** Memory for the rows of one or more batches. */
export class Chunk {
  readonly bytes = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  usedBytes = 0
  /** The number of batches that have rows here. */
  holders = 0
}

/**
 * A bump allocator for the rows of batches. It reuses a chunk once all of those are committed: a chunk lives too long
 * for the young generation, so new ones would cause frequent full garbage collections, and a page fault per page.
 */
export class RowArena {
  #chunk = new Chunk()
  readonly #spare: Chunk[] = []
  /** The buffer that holds the latest allocation. */
  bytes: Buffer = this.#chunk.bytes

  /**
   * Allocates `length` bytes.
   *
   * @param held the chunks of the batch; the one that is used is added
   * @returns the offset in `bytes`
   */
  take(length: number, held: Chunk[]): number {
    if (length > SHARED_BYTES_MAX) {
      this.bytes = Buffer.allocUnsafeSlow(length)
      return 0
    }
    if (this.#chunk.usedBytes + length > CHUNK_BYTES) this.#chunk = this.#spare.pop() ?? new Chunk()
    const chunk = this.#chunk
    if (held.at(-1) !== chunk) {
      held.push(chunk)
      chunk.holders++
    }
    this.bytes = chunk.bytes
    const at = chunk.usedBytes
    chunk.usedBytes += length
    return at
  }

  /** Takes back the chunks of a batch whose rows are no longer read, and keeps enough for another one like it. */
  release(held: readonly Chunk[]): void {
    for (const chunk of held) {
      if (--chunk.holders > 0) continue
      endLoan(chunk.bytes, 0, chunk.usedBytes)
      chunk.usedBytes = 0
      if (chunk !== this.#chunk) this.#spare.push(chunk)
    }
    this.#spare.splice(2 * held.length)
  }

  /** Leaves the unused chunks to the garbage collector. */
  shrink(): void {
    this.#spare.length = 0
  }
}
