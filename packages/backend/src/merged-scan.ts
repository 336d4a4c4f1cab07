import type { KnownChecksum, RowVisitor } from './backend.ts'
import { type Bucket, bucketIndex } from './buckets.ts'
import { type PendingRow, REMOVED, type RowBatch, compareKeys, compareToKey } from './row-batch.ts'
import type { StoreReader } from './row-store.ts'

interface PendingSource {
  readonly rows: readonly PendingRow[]
  at: number
}

/**
 * Scans a store as if `batches` were already committed. The latest write of each key wins.
 *
 * @see RowReader.scan
 */
export function scanMerged(
  store: StoreReader,
  batches: readonly RowBatch[],
  bucket: Bucket,
  from: Uint8Array,
  to: Uint8Array | undefined,
  visit: RowVisitor,
  known?: KnownChecksum,
): void {
  const sources = sourcesFrom(batches, bucketIndex[bucket], from)
  if (sources.length === 0) {
    store.scan(bucket, from, to, visit, known)
    return
  }
  let stopped = false
  let pending = takeLowest(sources)
  const visitPending = (): boolean => {
    const { bytes, keyAt, valueAt, valueLength } = pending!
    pending = takeLowest(sources)
    if (valueLength === REMOVED) return true
    return visit(bytes.subarray(keyAt, valueAt), bytes.subarray(valueAt, valueAt + valueLength))
  }
  const visitStored: RowVisitor = (key, value, stored) => {
    for (; pending !== undefined;) {
      const difference = compareToKey(pending, key)
      if (difference > 0) break
      stopped = !visitPending()
      if (stopped) return false
      if (difference === 0) return true
    }
    stopped = !visit(key, value, stored)
    return !stopped
  }
  store.scan(bucket, from, to, visitStored, known)
  while (!stopped && pending !== undefined && (to === undefined || compareToKey(pending, to) < 0)) {
    stopped = !visitPending()
  }
}

function sourcesFrom(batches: readonly RowBatch[], bucket: number, from: Uint8Array): PendingSource[] {
  const sources: PendingSource[] = []
  for (const batch of batches) {
    for (const list of [batch.puts[bucket]!, batch.removals[bucket]!]) {
      const at = list.lowerBound(from)
      const rows = list.sorted()
      if (at < rows.length) sources.push({ rows, at })
    }
  }
  return sources
}

/** Returns the latest write of the lowest key, and advances all sources past that key. */
function takeLowest(sources: readonly PendingSource[]): PendingRow | undefined {
  let lowest: PendingRow | undefined
  for (const { rows, at } of sources) {
    const row = rows[at]
    if (row === undefined) continue
    const difference = lowest === undefined ? -1 : compareKeys(row, lowest)
    if (difference < 0 || (difference === 0 && row.order > lowest!.order)) lowest = row
  }
  if (lowest === undefined) return undefined
  for (const source of sources) {
    const row = source.rows[source.at]
    if (row !== undefined && compareKeys(row, lowest) === 0) source.at++
  }
  return lowest
}
