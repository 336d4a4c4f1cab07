/**
 * Finds which rows a corrupt data file has lost, and reads them from another member's file, which may be corrupt elsewhere.
 * The digests of the first file prove that the rows are the lost ones, so it does not matter what state the other has.
 */
import type { Task } from '@etcd-ts/platform'
import type { Row } from '../backend.ts'
import { type Bucket, bucketIndex, bucketNames } from '../buckets.ts'
import { Digest, checksumOf } from '../checksums.ts'
import { type PagedBuckets, type PagedRows, openBuckets } from './rows.ts'
import { compareRows } from '../long-keys.ts'

const NO_KEY = new Uint8Array(0)
const ROWS_PER_STEP = 256
/** Bounds what one member reads and sends for another. */
export const LOST_BYTES_MAX = 16 * 1024 * 1024

/** The rows that one bucket has lost. */
export interface Loss extends Pick<Digest, 'count' | 'sum'> {
  readonly bucket: Bucket
  /** The keys of the intact rows on either side of each gap; empty at the ends of the bucket. */
  readonly gaps: readonly (readonly [after: Uint8Array, before: Uint8Array])[]
}

/** The lost rows of each corrupt bucket, in key order. */
export type Patches = Partial<Record<Bucket, readonly Row[]>>

const keyOf = ({ bytes, keyAt, valueAt }: PagedRows): Uint8Array => bytes.subarray(keyAt, valueAt)
const valueOf = ({ bytes, valueAt, end }: PagedRows): Uint8Array => bytes.subarray(valueAt, end)

/** @throws BackendError `corruptFile` or `foreignFile` if too little of the file is left to tell */
export function* findLosses(path: string): Task<Loss[]> {
  const buckets = openBuckets(path)
  try {
    const losses: Loss[] = []
    for (const [index, digest] of buckets.digests?.entries() ?? []) {
      const bucket = bucketNames[index]!
      const lost = Object.assign(new Digest(), digest)
      const gaps: [Uint8Array, Uint8Array][] = []
      let previous = NO_KEY
      for (const row of buckets.allRows(bucket).salvage(NO_KEY)) {
        const isInGap = gaps.at(-1)?.[1] === NO_KEY
        if (row === undefined) {
          if (!isInGap) gaps.push([previous, NO_KEY])
          continue
        }
        previous = new Uint8Array(keyOf(row))
        if (isInGap) gaps.at(-1)![1] = previous
        lost.remove(row.checksum!)
        if (lost.count % ROWS_PER_STEP === 0) yield
      }
      if (!lost.equals(new Digest())) losses.push({ bucket, gaps, count: lost.count, sum: lost.sum })
    }
    return losses
  } finally {
    buckets.pages.close()
  }
}

/** Reads the intact rows in the gaps of another file. If this one is being written, some may be missing or stale. */
export function* readGaps(path: string, { bucket, gaps, count }: Loss): Task<Row[]> {
  const buckets = openBuckets(path)
  const rows: Row[] = []
  let bytes = 0
  try {
    for (const [after, before] of gaps) {
      for (const row of buckets.allRows(bucket).salvage(after)) {
        yield
        if (row === undefined || Buffer.compare(keyOf(row), after) <= 0) continue
        if (before.length > 0 && Buffer.compare(keyOf(row), before) >= 0) break
        if (rows.length >= count || (bytes += row.end - row.keyAt) > LOST_BYTES_MAX) return rows
        rows.push([new Uint8Array(keyOf(row)), new Uint8Array(valueOf(row))])
      }
    }
    return rows
  } finally {
    buckets.pages.close()
  }
}

/** Returns the lost rows, if one of the offers has them, or all offers have them between them. */
export function patchFor(loss: Loss, offers: readonly (readonly Row[])[]): readonly Row[] | undefined {
  const all = offers.flat().sort(compareRows)
  const union = all.filter((row, i) => i === 0 || compareRows(all[i - 1]!, row) !== 0)
  return [...offers, union.slice(0, loss.count)].find((rows) => {
    const digest = new Digest()
    for (const row of rows) digest.add(checksumOfRow(loss.bucket, row))
    return digest.count === loss.count && digest.sum === loss.sum
  })
}

/** Yields the intact rows of a bucket and those of `patch`, in key order. @throws BackendError unless they match its digest */
export function* patchedRows(buckets: PagedBuckets, bucket: Bucket, patch: readonly Row[]): Generator<Row> {
  const digest = new Digest()
  for (const row of patch) digest.add(checksumOfRow(bucket, row))
  let next = 0
  for (const row of buckets.allRows(bucket).salvage(NO_KEY)) {
    if (row === undefined) continue
    while (next < patch.length && Buffer.compare(patch[next]![0], keyOf(row)) < 0) yield patch[next++]!
    digest.add(row.checksum!)
    yield [keyOf(row), valueOf(row)]
  }
  yield* patch.slice(next)
  if (!digest.equals(buckets.digests![bucketIndex[bucket]]!))
    throw buckets.pages.corrupt(`rows of the bucket ${bucket} are missing or stale`)
}

function checksumOfRow(bucket: Bucket, [key, value]: Row): number {
  const at = value.byteOffset
  return checksumOf(bucketIndex[bucket], key, new DataView(value.buffer), at, at + value.length)
}
