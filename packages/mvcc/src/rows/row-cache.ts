import { type Borrowed, type Clock, endLoan } from '@etcd-ts/platform'

const CHUNK_BYTES = 64 * 1024
/** A longer row gets a buffer of its own, and is not cached: copying it costs more than looking it up. */
const ROW_BYTES_MAX = CHUNK_BYTES / 8
/**
 * A row is admitted only if other misses since its previous one add up to less than this share of the cache's size.
 * Rows that are read more rarely would push out those that are read often.
 */
const RECENT_SHARE = 1 / 8
/** Older chunks make way for a new one even if the cache is not full, so only frequent reads make it grow. */
const CHUNK_LIFE_MS = 2000

interface Chunk {
  readonly memory: ArrayBuffer
  readonly startedMs: number
}

/**
 * Copies of the rows that are read again and again, which saves their lookup in the backend. All other rows are left
 * to the page cache.
 *
 * A row is admitted when it misses twice in a short time. Reads that are spread over many keys would otherwise keep
 * replacing the chunks.
 *
 * The caller stores one number for each row, its place: 0 at first, negative after a miss, and otherwise its position
 * in the cache. Positions are never reused, so a stale one simply misses. The oldest chunk is evicted first. Its memory
 * is reused, because it has lived long enough to wait for a full garbage collection.
 */
export class RowCache {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** Oldest first. */
  readonly #chunks: Chunk[] = []
  readonly #chunksMax: number
  /** The positions at which the oldest chunk starts, and at which the next row goes. */
  #first = CHUNK_BYTES
  #next = CHUNK_BYTES
  /** The total length of the rows that have missed, which serves as a clock. */
  #missedBytes = 0
  readonly #recentBytes: number
  /** Holds the results of `copy`. */
  #passing = new ArrayBuffer(0)
  #passingAt = CHUNK_BYTES

  constructor(sizeBytes: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
    this.#chunksMax = Math.max(2, Math.floor(sizeBytes / CHUNK_BYTES))
    this.#recentBytes = RECENT_SHARE * this.#chunksMax * CHUNK_BYTES
  }

  /** Reports that `row` was not found at `place`, and caches it if it has missed recently. @returns its new place */
  missed(place: number, row: Borrowed): number {
    const { length } = row
    if (length > ROW_BYTES_MAX) return 0
    if (place >= 0 || this.#missedBytes + place > this.#recentBytes) return -(this.#missedBytes += length)
    const end = this.#first + this.#chunks.length * CHUNK_BYTES
    if (this.#next + length > end) {
      this.#next = end
      this.#addChunk()
    }
    this.view(this.#next, length)!.set(row)
    this.#next += length
    return this.#next - length
  }

  #addChunk(): void {
    const chunks = this.#chunks
    const nowMs = this.#clock.monotonicMs()
    let evicted: Chunk | undefined
    while (chunks.length === this.#chunksMax || nowMs - (chunks[0]?.startedMs ?? nowMs) > CHUNK_LIFE_MS) {
      evicted = chunks.shift()!
      endLoan(new Uint8Array(evicted.memory))
      this.#first += CHUNK_BYTES
    }
    chunks.push({ memory: evicted?.memory ?? newMemory(), startedMs: nowMs })
  }

  /** Returns the row of `length` bytes at `place`, or undefined if it is not cached. It is valid until the next miss. */
  view(place: number, length: number): Borrowed | undefined {
    const at = place - this.#first
    if (at < 0) return undefined
    return new Uint8Array(this.#chunks[Math.floor(at / CHUNK_BYTES)]!.memory, at % CHUNK_BYTES, length)
  }

  /** Returns a copy that the caller may keep. Copies share a buffer, because allocating one costs more than the lookup. */
  copy(row: Borrowed): Uint8Array {
    const { length } = row
    if (length > ROW_BYTES_MAX) return new Uint8Array(row)
    if (this.#passingAt + length > CHUNK_BYTES) {
      this.#passing = newMemory()
      this.#passingAt = 0
    }
    const copy = new Uint8Array(this.#passing, this.#passingAt, length)
    copy.set(row)
    this.#passingAt += length
    return copy
  }
}

function newMemory(): ArrayBuffer {
  return Buffer.allocUnsafeSlow(CHUNK_BYTES).buffer
}
