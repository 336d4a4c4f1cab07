import { type Bucket, bucketNames } from '../buckets.ts'
import { INDEX_ROW, TERM_ROW } from '../consistent-index.ts'
import { BackendError } from '../error.ts'
import { KEY_BYTES_MAX } from '../backend.ts'
import type { BboltSource } from './format.ts'
import { BboltReader, type BboltRow } from './reader.ts'

export interface ImportProgress {
  readonly rows: number
  /** Bytes of keys and values. */
  readonly bytes: number
  /** Bytes of the whole source, headers and free pages included. */
  readonly sourceBytes: number
}

/** Describes the content of a bbolt file. */
export interface Imported {
  readonly rows: number
  readonly bytes: number
  /** Number of buckets that were left out, because a member does not have them. */
  readonly unknownBuckets: number
  /** Index and term of the last log entry that the rows contain, or 0 if they do not say it. */
  readonly consistentIndex: number
  readonly term: number
}

export interface ImportOptions {
  /** A bbolt file. Anything after its last page, such as a digest, is ignored. */
  readonly source: string
  /** Path of the new data file. An old file there is replaced when the new one is complete and durable. */
  readonly target: string
  readonly signal?: AbortSignal
  onProgress?(progress: ImportProgress): void
}

/**
 * Makes a data file from a bbolt file. A backend can open it, or install it with `Backend.openReplacement`.
 *
 * The target gets its name when it is complete and durable. An import that fails or is interrupted leaves at most a file beside
 * it whose name begins with `tmp`.
 *
 * @throws BackendError `foreignFile`, `damagedFile`, `keyTooLong`, `transferFailed`, or `closed` when the signal is aborted
 */
export type BackendImporter = (options: ImportOptions) => Promise<Imported>

function isBucket(name: string): name is Bucket {
  return (bucketNames as readonly string[]).includes(name)
}

function counterOf(value: Uint8Array): number {
  if (value.length !== 8) return 0
  const counter = Number(Buffer.from(value).readBigUInt64BE())
  return Number.isSafeInteger(counter) ? counter : 0
}

/** Reads the rows that a member keeps from a bbolt file, and counts them. */
export class BboltRows {
  readonly #reader: BboltReader
  rows = 0
  bytes = 0
  #unknownBuckets = 0
  #consistentIndex = 0
  #term = 0

  /** @throws BackendError `foreignFile`, `damagedFile` */
  constructor(file: BboltSource) {
    this.#reader = new BboltReader(file)
  }

  /** Returns all rows, bucket by bucket, in the order of their keys. Each row is a view that is valid until the next one. */
  *all(): Generator<readonly [Bucket, BboltRow]> {
    for (const bucket of this.#reader.buckets()) {
      const { name } = bucket
      if (!isBucket(name)) {
        this.#unknownBuckets++
        continue
      }
      for (const row of this.#reader.rows(bucket)) {
        if (row.key.length > KEY_BYTES_MAX) {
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
    if (name === INDEX_ROW) this.#consistentIndex = counterOf(value)
    else if (name === TERM_ROW) this.#term = counterOf(value)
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
