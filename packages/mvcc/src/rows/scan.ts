import type { Bucket, KnownChecksum, RowReader, RowVisitor, StoredRow } from '@etcd-ts/backend'
import { BYTES_PER_ROW, type Limits, type Task } from '@etcd-ts/platform'

export interface ScanRange {
  readonly bucket: Bucket
  /** Default: the first row. */
  readonly from?: Uint8Array
  /** Exclusive. Default: no upper bound. */
  readonly to?: Uint8Array
  /** Default: no limit. */
  readonly rowsMax?: number
  /** Default: every value is read. */
  readonly known?: KnownChecksum
}

/**
 * Calls `visit` for each row of a range, in key order. A row that changes between two steps is seen in its old or its new state.
 *
 * @returns the key to continue from if `rowsMax` ended the scan
 */
export function* scanRows(
  reader: RowReader,
  { bucket, from = new Uint8Array(0), to, rowsMax = Infinity, known }: ScanRange,
  { rowsPerStep }: Limits,
  visit: (key: Uint8Array, value: Uint8Array, stored: StoredRow | undefined) => void,
): Task<Uint8Array | undefined> {
  const stepBytes = rowsPerStep * BYTES_PER_ROW
  for (let rows = 0, start = from; ;) {
    const stepEnd = Math.min(rows + rowsPerStep, rowsMax)
    let bytesLeft = stepBytes
    let next: Uint8Array | undefined
    const visitInStep: RowVisitor = (key, value, stored) => {
      if (rows === stepEnd || bytesLeft < 0) {
        next = new Uint8Array(key)
        return false
      }
      rows++
      bytesLeft -= value.length
      visit(key, value, stored)
      return true
    }
    reader.scan(bucket, start, to, visitInStep, known)
    if (next === undefined || rows === rowsMax) return next
    start = next
    // A very large row counts as several steps, so that steps measure work.
    do yield
    while ((bytesLeft += stepBytes) < 0)
  }
}
