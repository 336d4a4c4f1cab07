import { type Bucket, bucketNames } from '../buckets.ts'
import { INDEX_ROW, TERM_ROW, decodeCounter } from '../consistent-index.ts'
import { BackendError } from '../error.ts'
import { allowsLongKeys, compareRows, isLongKey, storedRow } from '../long-keys.ts'
import { KEY_BYTES_MAX, type Row } from '../backend.ts'
import type { BboltSource } from './format.ts'
import { BboltReader, type BboltRow } from './reader.ts'

export interface ImportProgress {
  readonly rows: number
  /** Bytes of keys and values. */
  readonly bytes: number
  /** Bytes of the whole source, headers and free pages included. */
  readonly sourceBytes: number
}

export interface Imported {
  readonly rows: number
  readonly bytes: number
  /** The number of buckets that were skipped because they are not in `bucketNames`. */
  readonly unknownBuckets: number
  /** The index and term of the last applied log entry, or 0 if the file does not record them. */
  readonly consistentIndex: number
  readonly term: number
}

export interface ImportOptions {
  /** A bbolt file. Anything after its last page, such as a digest, is ignored. */
  readonly source: string
  /** The new data file. An existing file is replaced once the new one is complete and durable. */
  readonly target: string
  readonly signal?: AbortSignal | undefined
  onProgress?(progress: ImportProgress): void
}

/**
 * Converts a bbolt file into a data file that a backend can open or install.
 *
 * The target appears atomically. A failed or interrupted import leaves at most a `tmp*` file in the same directory.
 *
 * @throws BackendError `foreignFile`, `corruptFile`, `keyTooLong`, `transferFailed`, or `closed` if the signal aborts
 */
export type BackendImporter = (options: ImportOptions) => Promise<Imported>

function isBucket(name: string): name is Bucket {
  return (bucketNames as readonly string[]).includes(name)
}

/** Converts the rows with long keys, which can change their order. The bucket is small enough to be copied. */
function asStored(bucket: Bucket, rows: Iterable<BboltRow>): BboltRow[] {
  return Array.from(rows, ({ key, value }): Row =>
    isLongKey(bucket, key) ? storedRow(key, value) : [new Uint8Array(key), new Uint8Array(value)],
  )
    .sort(compareRows)
    .map(([key, value]) => ({ key, value }))
}

/** Reads and counts the rows of the known buckets in a bbolt file. */
export class BboltRows {
  readonly #reader: BboltReader
  rows = 0
  bytes = 0
  #unknownBuckets = 0
  #consistentIndex = 0
  #term = 0

  /** @throws BackendError `foreignFile`, `corruptFile` */
  constructor(file: BboltSource) {
    this.#reader = new BboltReader(file)
  }

  /** Yields all rows as a data file stores them, in key order, bucket by bucket. Each is a view that is valid until the next. */
  *all(): Generator<readonly [Bucket, BboltRow]> {
    for (const bucket of this.#reader.buckets()) {
      const { name } = bucket
      if (!isBucket(name)) {
        this.#unknownBuckets++
        continue
      }
      const rows = this.#reader.rows(bucket)
      for (const row of allowsLongKeys(name) ? asStored(name, rows) : rows) {
        if (row.key.length > KEY_BYTES_MAX && !allowsLongKeys(name)) {
          throw new BackendError('keyTooLong', `a key of ${row.key.length} bytes in the bucket ${name}`)
        }
        this.rows++
        this.bytes += row.key.length + row.value.length
        if (name === 'meta') this.#noteMeta(row)
        yield [name, row]
      }
    }
  }

  #noteMeta({ key, value }: BboltRow): void {
    const name = Buffer.from(key).toString('latin1')
    if (name === INDEX_ROW) this.#consistentIndex = decodeCounter(value)
    else if (name === TERM_ROW) this.#term = decodeCounter(value)
  }

  get imported(): Imported {
    return {
      rows: this.rows,
      bytes: this.bytes,
      unknownBuckets: this.#unknownBuckets,
      consistentIndex: this.#consistentIndex,
      term: this.#term,
    }
  }
}
