import type { RowCursor } from './backend.ts'
import type { Bucket } from './buckets.ts'
import type { StoreReader } from './row-store.ts'

const ROWS_AT_ONCE = 1000
const NO_BYTES = new Uint8Array(0)

/** Goes through all rows of a bucket by short scans, so that the reader may change between two of them. */
export class ScannedRows implements RowCursor {
  readonly #reader: Pick<StoreReader, 'scan'>
  readonly #bucket: Bucket
  /** The rows that were scanned last, each as one piece, and where their values begin. */
  #rows: Uint8Array[] = []
  #valuesAt: number[] = []
  #next = 0
  /** Where the next scan begins; undefined when there is none. */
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
    this.#reader.scan(this.#bucket, from, undefined, (key, value) => {
      if (this.#rows.length === ROWS_AT_ONCE) {
        this.#from = new Uint8Array(key)
        return false
      }
      const row = new Uint8Array(key.length + value.length)
      row.set(key)
      row.set(value, key.length)
      this.#rows.push(row)
      this.#valuesAt.push(key.length)
      return true
    })
  }

  close(): void {
    this.#from = undefined
  }
}
