/** The size of rows as data, which does not depend on how a file arranges them in pages. */
import type { Task } from '@etcd-ts/platform'
import { bucketIndex, bucketNames } from './buckets.ts'
import { readerOf } from './reading.ts'
import { REMOVED, type RowBatch } from './row-batch.ts'
import type { StoreReader } from './row-store.ts'

/** What LMDB needs at least to store a row. bbolt needs 16, so rows never count for more than they take in etcd. */
const ROW_HEADER_BYTES = 10
const ROWS_PER_STEP = 10_000

const metadataBuckets = bucketNames.filter((bucket) => bucket !== 'key')

/** Returns the bytes that a row counts for against the quota. */
export function rowBytes(keyLength: number, valueLength: number): number {
  return ROW_HEADER_BYTES + keyLength + valueLength
}

/** @see Backend.metadataBytes */
export function* countMetadata(store: StoreReader): Task<number> {
  let bytes = 0
  for (const bucket of metadataBuckets) {
    const row = readerOf(store).allRows(bucket)
    try {
      for (let rows = 1; row.next(); rows++) {
        bytes += rowBytes(row.valueAt - row.keyAt, row.end - row.valueAt)
        if (rows % ROWS_PER_STEP === 0) yield
      }
    } finally {
      row.close()
    }
  }
  return bytes
}

/** Returns by how much `batch` will change `countMetadata`. The store must hold all earlier batches, but not this one. */
export function metadataChange(store: StoreReader, batch: RowBatch): number {
  let change = 0
  for (const bucket of metadataBuckets) {
    batch.forEach(bucketIndex[bucket], ({ bytes, keyAt, keyLength, valueAt, valueLength }) => {
      const old = store.peek(bucket, bytes.subarray(keyAt, valueAt))
      if (old !== undefined) change -= rowBytes(keyLength, old.length)
      if (valueLength !== REMOVED) change += rowBytes(keyLength, valueLength)
    })
  }
  return change
}
