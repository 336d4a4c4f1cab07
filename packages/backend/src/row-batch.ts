import type { RowSlot } from './backend.ts'
import { bucketNames } from './buckets.ts'
import { compareBytes } from './key-order.ts'

/** The `valueLength` of a row that stands for the removal of its key. */
export const REMOVED = -1

/** A write: a new value for a key, or its removal if `valueLength` is REMOVED. */
export interface PendingRow extends RowSlot {
  /** The number of this write. The highest one of each key counts. */
  readonly order: number
}

/** Compares the keys of two rows. */
export function compareKeys(a: PendingRow, b: PendingRow): number {
  return compareBytes(a.bytes, a.keyAt, a.keyLength, b.bytes, b.keyAt, b.keyLength)
}

/** Compares the key of `row` to `key`. */
export function compareToKey(row: PendingRow, key: Uint8Array): number {
  return compareBytes(row.bytes, row.keyAt, row.keyLength, key, 0, key.length)
}

/**
 * Collects rows, and sorts them by their keys when they are read. Rows that arrive in order, like revisions do, cost only one
 * comparison each. Of each key only the newest row is kept.
 */
class RowList {
  #rows: PendingRow[] = []
  /** How many rows at the front are in strictly ascending order. */
  #sorted = 0

  push(row: PendingRow): void {
    this.#rows.push(row)
  }

  /** Returns the rows in strictly ascending order of their keys. */
  sorted(): readonly PendingRow[] {
    const rows = this.#rows
    while (this.#sorted < rows.length) {
      const last = rows[this.#sorted - 1]
      const difference = last === undefined ? -1 : compareKeys(last, rows[this.#sorted]!)
      if (difference < 0) this.#sorted++
      else if (difference === 0) rows.splice(this.#sorted - 1, 1)
      else this.#sort()
    }
    return rows
  }

  #sort(): void {
    const rows = this.#rows.sort((a, b) => compareKeys(a, b) || a.order - b.order)
    let kept = 0
    for (let i = 0; i < rows.length; i++) {
      if (i + 1 < rows.length && compareKeys(rows[i]!, rows[i + 1]!) === 0) continue
      rows[kept++] = rows[i]!
    }
    rows.length = kept
    this.#sorted = kept
  }

  /** Returns the place of the first row whose key is not below `key`. */
  lowerBound(key: Uint8Array): number {
    const rows = this.sorted()
    let low = 0
    let high = rows.length
    // Nearly all reads look for a row that is older than every pending one.
    if (high > 0 && compareToKey(rows[0]!, key) > 0) return 0
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareToKey(rows[middle]!, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  find(key: Uint8Array): PendingRow | undefined {
    if (this.#rows.length === 0) return undefined
    const row = this.sorted()[this.lowerBound(key)]
    return row !== undefined && compareToKey(row, key) === 0 ? row : undefined
  }
}

/**
 * Collects the writes that will be committed together.
 *
 * It keeps removals apart from new rows. During a compaction old revisions are removed while new ones are written, and each of
 * the two has ascending keys. A single list would have to be sorted again and again.
 */
export class RowBatch {
  readonly puts: readonly RowList[] = bucketNames.map(() => new RowList())
  readonly removals: readonly RowList[] = bucketNames.map(() => new RowList())
  count = 0
  bytes = 0

  add(bucket: number, row: PendingRow): void {
    if (row.valueLength === REMOVED) this.removals[bucket]!.push(row)
    else this.puts[bucket]!.push(row)
    this.count++
    this.bytes += row.keyLength + Math.max(0, row.valueLength)
  }

  /** Returns the newest write of `key`, or undefined if the batch has none. */
  find(bucket: number, key: Uint8Array): PendingRow | undefined {
    const put = this.puts[bucket]!.find(key)
    const removal = this.removals[bucket]!.find(key)
    if (put === undefined || removal === undefined) return put ?? removal
    return put.order > removal.order ? put : removal
  }

  /** Calls `visit` with the newest write of each key in `bucket`, in the order of the keys. */
  forEach(bucket: number, visit: (row: PendingRow) => void): void {
    const puts = this.puts[bucket]!.sorted()
    const removals = this.removals[bucket]!.sorted()
    let p = 0
    let r = 0
    while (p < puts.length || r < removals.length) {
      const put = puts[p]
      const removal = removals[r]
      const difference = put === undefined ? 1 : removal === undefined ? -1 : compareKeys(put, removal)
      if (difference <= 0) p++
      if (difference >= 0) r++
      if (difference < 0 || (difference === 0 && put!.order > removal!.order)) visit(put!)
      else visit(removal!)
    }
  }
}

const CHUNK_BYTES = 1024 * 1024
/** Larger pieces get their own buffer, so that at most this much is wasted at the end of a chunk. */
const SHARED_PIECE_BYTES_MAX = 128 * 1024

/**
 * Provides memory for rows, out of large chunks. It never uses memory twice: the garbage collector frees a chunk when nothing
 * refers to its rows any more, so a view into a chunk always stays valid.
 */
export class RowArena {
  #chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  #next = 0
  /** The buffer of the last piece that `take` returned. */
  bytes: Buffer = this.#chunk

  /** Reserves `length` bytes. @returns their place in `bytes` */
  take(length: number): number {
    if (length > SHARED_PIECE_BYTES_MAX) {
      this.bytes = Buffer.allocUnsafeSlow(length)
      return 0
    }
    if (this.#next + length > CHUNK_BYTES) {
      this.#chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
      this.#next = 0
    }
    this.bytes = this.#chunk
    const at = this.#next
    this.#next += length
    return at
  }
}
