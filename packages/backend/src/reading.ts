import { KEY_BYTES_MAX, type Row, type RowCursor, type RowReader } from './backend.ts'
import type { Bucket } from './buckets.ts'
import { allowsLongKeys, compareRows, isLongKey, originalRow, storedKey } from './long-keys.ts'
import type { StoreReader } from './row-store.ts'

const NO_BYTES: Uint8Array = new Uint8Array(0)

/** Returns copies of the rows in a range that is known to be small. */
export function rangeOf(reader: RowReader, bucket: Bucket, from = NO_BYTES, to?: Uint8Array): Row[] {
  const rows: Row[] = []
  reader.scan(bucket, from, to, (key, value) => {
    rows.push([new Uint8Array(key), new Uint8Array(value)])
    return true
  })
  if (!allowsLongKeys(bucket)) return rows
  return rows.map((row) => (row[0].length > KEY_BYTES_MAX ? originalRow(row[1]) : row)).sort(compareRows)
}

/** Returns a copy of the value. */
export function getFrom(store: StoreReader, bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
  const isLong = isLongKey(bucket, key)
  const value = store.peek(bucket, isLong ? storedKey(key) : key)
  return value === undefined ? undefined : new Uint8Array(isLong ? originalRow(value)[1] : value)
}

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

const SCAN_ROWS_MAX = 1000
const SCAN_BYTES_MAX = 1024 * 1024

/** A cursor that copies rows in short scans, so the reader may be written to between two calls. */
export class ScannedRows implements RowCursor {
  readonly #reader: Pick<StoreReader, 'scan'>
  readonly #bucket: Bucket
  /** The rows of the last scan, each a key followed by its value, and the offsets of the values. */
  #rows: Uint8Array[] = []
  #valuesAt: number[] = []
  #next = 0
  /** The first key of the next scan; undefined at the end. */
  #from: Uint8Array | undefined = NO_BYTES
  bytes: Uint8Array = NO_BYTES
  readonly keyAt = 0
  valueAt = 0

  constructor(reader: Pick<StoreReader, 'scan'>, bucket: Bucket) {
    this.#reader = reader
    this.#bucket = bucket
  }

  get end(): number {
    return this.bytes.length
  }

  next(): boolean {
    if (this.#next === this.#rows.length) this.#scan()
    if (this.#next === this.#rows.length) return false
    this.valueAt = this.#valuesAt[this.#next]!
    this.bytes = this.#rows[this.#next++]!
    return true
  }

  #scan(): void {
    const from = this.#from
    this.#from = undefined
    this.#rows = []
    this.#valuesAt = []
    this.#next = 0
    if (from === undefined) return
    let bytes = 0
    this.#reader.scan(this.#bucket, from, undefined, (key, value) => {
      if (this.#rows.length === SCAN_ROWS_MAX || bytes >= SCAN_BYTES_MAX) {
        this.#from = new Uint8Array(key)
        return false
      }
      const row = new Uint8Array(key.length + value.length)
      row.set(key)
      row.set(value, key.length)
      bytes += row.length
      this.#rows.push(row)
      this.#valuesAt.push(key.length)
      return true
    })
  }

  close(): void {
    this.#from = undefined
  }
}
