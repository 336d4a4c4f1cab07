import { mvccpb } from '@etcd-ts/api'
import { BackendError, BboltReader, bucketNames, openDataFile } from '@etcd-ts/backend'
import { isTombstoneKey } from '@etcd-ts/mvcc'
import { crc32c, systemDisk } from '@etcd-ts/platform'
import { formatOf } from './copy-database.ts'
import { VERSION_ROW } from '../storage-version.ts'

export interface DatabaseFacts {
  /** CRC-32C over all bucket names, keys and values. */
  readonly hash: number
  readonly revision: number
  readonly rows: number
  /** The number of keys at `revision`, if they were counted. */
  readonly liveKeys: number | undefined
  readonly sizeBytes: number
  /** The storage version, such as `3.6.0`. Releases before 3.6 record none. */
  readonly version: string | undefined
}

/**
 * Reads a whole database or snapshot file of either format, verifying its structure.
 *
 * @param onRows called periodically with the number of rows read
 * @param options `countsLiveKeys` holds every live key in memory
 * @throws Error with etcd's text if the file is not a database or is corrupt; a file system error
 */
export async function inspectDatabase(
  path: string,
  onRows: (rows: number) => void = () => undefined,
  { countsLiveKeys = false } = {},
): Promise<DatabaseFacts> {
  const sum = new RowSum(onRows, countsLiveKeys)
  try {
    const sizeBytes = formatOf(path) === 'etcd' ? sumBbolt(path, sum) : await sumDataFile(path, sum)
    return {
      hash: sum.hash,
      revision: sum.revision,
      rows: sum.rows,
      liveKeys: sum.liveKeys?.size,
      sizeBytes,
      version: sum.version,
    }
  } catch (error) {
    if (!(error instanceof BackendError)) throw error
    const text =
      error.reason === 'foreignFile'
        ? 'invalid database'
        : `snapshot file integrity check failed. 1 errors found.\n${error.message}`
    throw new Error(text, { cause: error })
  }
}

const ROWS_PER_REPORT = 100_000

class RowSum {
  hash = 0
  revision = 0
  rows = 0
  version: string | undefined
  readonly liveKeys: Set<string> | undefined
  #bucket = ''
  readonly #onRows: (rows: number) => void

  constructor(onRows: (rows: number) => void, countsLiveKeys: boolean) {
    this.liveKeys = countsLiveKeys ? new Set() : undefined
    this.#onRows = onRows
  }

  bucket(name: string): void {
    this.hash = crc32c(Buffer.from(name, 'latin1'), 0, name.length, this.hash)
    this.#bucket = name
  }

  add(key: Uint8Array, value: Uint8Array): void {
    this.hash = crc32c(value, 0, value.length, crc32c(key, 0, key.length, this.hash))
    if (this.#bucket === 'key' && key.length >= 8) {
      this.revision = Number(Buffer.from(key.buffer, key.byteOffset, 8).readBigUInt64BE())
      if (this.liveKeys) {
        const name = Buffer.from(mvccpb.KeyValue.decode(value).key).toString('latin1')
        if (isTombstoneKey(key)) this.liveKeys.delete(name)
        else this.liveKeys.add(name)
      }
    } else if (this.#bucket === 'meta' && VERSION_ROW.equals(key)) {
      this.version = Buffer.from(value).toString()
    }
    if (++this.rows % ROWS_PER_REPORT === 0) this.#onRows(this.rows)
  }
}

function sumBbolt(path: string, sum: RowSum): number {
  const file = systemDisk.open(path, 'read')
  try {
    const reader = new BboltReader(file)
    for (const bucket of reader.buckets()) {
      sum.bucket(bucket.name)
      for (const { key, value } of reader.rows(bucket)) sum.add(key, value)
    }
    return reader.sizeBytes
  } finally {
    file.close()
  }
}

async function sumDataFile(path: string, sum: RowSum): Promise<number> {
  const file = openDataFile(path)
  try {
    for (const bucket of bucketNames) {
      sum.bucket(bucket)
      file.scan(bucket, new Uint8Array(0), undefined, (key, value) => {
        sum.add(key, value)
        return true
      })
    }
    return file.sizeBytes
  } finally {
    await file.close()
  }
}
