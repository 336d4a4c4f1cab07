import type { Row, RowReader } from './backend.ts'
import type { Bucket } from './buckets.ts'
import { ScannedRows } from './scanned-rows.ts'
import type { StoreReader } from './row-store.ts'

const FROM_START: Uint8Array = new Uint8Array(0)

/** Reads a range that is known to be small. The caller owns the rows. */
export function rangeOf(reader: RowReader, bucket: Bucket, from = FROM_START, to?: Uint8Array): Row[] {
  const rows: Row[] = []
  reader.scan(bucket, from, to, (key, value) => {
    rows.push([new Uint8Array(key), new Uint8Array(value)])
    return true
  })
  return rows
}

/** Reads a value that the caller owns. */
export function getFrom(store: StoreReader, bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
  const value = store.peek(bucket, key)
  return value === undefined ? undefined : new Uint8Array(value)
}

/** Makes a reader out of a view of committed rows. */
export function readerOf(view: StoreReader): RowReader {
  return {
    get: (bucket, key) => getFrom(view, bucket, key),
    scan: (bucket, from, to, visit) => view.scan(bucket, from, to, visit),
    allRows: (bucket) => view.allRows?.(bucket) ?? new ScannedRows(view, bucket),
    range(bucket, from, to) {
      return rangeOf(this, bucket, from, to)
    },
  }
}
