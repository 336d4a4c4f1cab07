import type { RowSlot } from './backend.ts'
import { bucketNames } from './buckets.ts'
import { compareBytes } from './key-order.ts'

export const REMOVED = -1
const PAGE_BYTES = 4096

/** A buffered put, followed by room for its checksum, or a deletion if `valueLength` is REMOVED. */
export interface PendingRow extends RowSlot {
  /** The sequence number of the write. For each key, the highest wins. */
  readonly order: number
}

export function compareKeys(a: PendingRow, b: PendingRow): number {
  return compareBytes(a.bytes, a.keyAt, a.keyLength, b.bytes, b.keyAt, b.keyLength)
}

export function compareToKey(row: PendingRow, key: Uint8Array): number {
  return compareBytes(row.bytes, row.keyAt, row.keyLength, key, 0, key.length)
}

/**
 * A list of rows that is sorted lazily, keeping only the latest write of each key. Rows that arrive in order, as
 * revisions do, cost one comparison each.
 */
class RowList {
  #rows: PendingRow[] = []
  /** The length of the prefix that is known to be strictly ascending. */
  #sorted = 0

  push(row: PendingRow): void {
    this.#rows.push(row)
  }

  /** Returns the rows in strictly ascending key order. */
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

  lowerBound(key: Uint8Array): number {
    const rows = this.sorted()
    let low = 0
    let high = rows.length
    // Fast path: nearly all reads are for a revision older than every pending one.
    if (high > 0 && compareToKey(rows[0]!, key) > 0) return 0
    // Most others are a transaction's reads of what it has just written.
    if (high > 0 && compareToKey(rows[high - 1]!, key) === 0) return high - 1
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
 * The writes of one commit.
 *
 * Puts and deletions are kept in separate lists. During a compaction, old revisions are deleted while new ones are
 * written. Each stream ascends on its own, whereas a combined list would have to be re-sorted for every read.
 */
export class RowBatch {
  readonly puts: readonly RowList[] = bucketNames.map(() => new RowList())
  readonly removals: readonly RowList[] = bucketNames.map(() => new RowList())
  count = 0
  bytes = 0
  /** The part of `bytes` in rows that fit on one page. */
  smallBytes = 0

  add(bucket: number, row: PendingRow): void {
    if (row.valueLength === REMOVED) this.removals[bucket]!.push(row)
    else this.puts[bucket]!.push(row)
    this.count++
    const bytes = row.keyLength + Math.max(0, row.valueLength)
    this.bytes += bytes
    if (bytes <= PAGE_BYTES) this.smallBytes += bytes
  }

  /** Returns the latest write of `key` in this batch, if any. */
  find(bucket: number, key: Uint8Array): PendingRow | undefined {
    const put = this.puts[bucket]!.find(key)
    const removal = this.removals[bucket]!.find(key)
    if (put === undefined || removal === undefined) return put ?? removal
    return put.order > removal.order ? put : removal
  }

  /** Visits the latest write of each key in `bucket`, in key order. */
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
