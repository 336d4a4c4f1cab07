import type { Bucket, RowReader, RowVisitor, SkipsValue, StoredRow } from '@etcd-ts/backend'
import { BYTES_PER_ROW, type Limits, type Task } from '@etcd-ts/platform'

/** A value that is skipped costs the read of a page, which may not be cached. */
const SKIPPED_BYTES = 4096

export interface ScanRange {
  readonly bucket: Bucket
  /** Default: the first row. */
  readonly from?: Uint8Array
  /** Exclusive. Default: no upper bound. */
  readonly to?: Uint8Array
  /** Default: no limit. */
  readonly rowsMax?: number
  readonly skipsValue?: SkipsValue | undefined
}

/**
 * Calls `visit` for each row of a range, in key order. A row that changes between two steps is seen in its old or its new state.
 *
 * @returns the key to continue from if `rowsMax` ended the scan
 */
export function* scanRows(
  reader: RowReader,
  { bucket, from = new Uint8Array(0), to, rowsMax = Infinity, skipsValue }: ScanRange,
  { rowsPerStep }: Limits,
  visit: (key: Uint8Array, value: Uint8Array, stored: StoredRow | undefined) => void,
): Task<Uint8Array | undefined> {
  for (let rows = 0, start = from; ;) {
    const stepEnd = Math.min(rows + rowsPerStep, rowsMax)
    let bytesLeft = rowsPerStep * BYTES_PER_ROW
    let next: Uint8Array | undefined
    const isStepOver = (): boolean => rows === stepEnd || bytesLeft < 0
    const visitRow: RowVisitor = (key, value, stored) => {
      if (isStepOver()) {
        next = new Uint8Array(key)
        return false
      }
      rows++
      bytesLeft -= value.length === 0 ? SKIPPED_BYTES : value.length
      visit(key, value, stored)
      return true
    }
    // The key that the next step starts from must be verified, or that could miss rows.
    reader.scan(bucket, start, to, visitRow, skipsValue && ((key) => !isStepOver() && skipsValue(key)))
    if (next === undefined || rows === rowsMax) return next
    start = next
    yield
  }
}
