/**
 * Atomicity for a change that spans several batches. The marker `unfinished` in `meta` records where its rows start:
 *
 *     index of the bucket in `bucketNames` (1 byte), first key
 *
 * The rows of that bucket at or above this key are not part of the state until the change's last batch removes the marker.
 */
import type { Backend, RowCursor } from './backend.ts'
import { type Bucket, bucketIndex, bucketNames } from './buckets.ts'
import { readerOf } from './reading.ts'
import type { StoreReader } from './row-store.ts'

export const UNFINISHED = Buffer.from('unfinished')

interface Beginning {
  readonly bucket: Bucket
  readonly from: Uint8Array
}

export function writeBeginning(backend: Backend, { bucket, from }: Beginning): void {
  backend.put('meta', UNFINISHED, Buffer.concat([Buffer.of(bucketIndex[bucket]), from]))
}

export function removeBeginning(backend: Backend): void {
  backend.delete('meta', UNFINISHED)
}

function readBeginning(reader: StoreReader): Beginning | undefined {
  const row = reader.peek('meta', UNFINISHED)
  return row === undefined
    ? undefined
    : { bucket: bucketNames[row[0]!]!, from: new Uint8Array(row.subarray(1)) }
}

export function removeUnfinished(backend: Backend): void {
  const beginning = readBeginning(backend)
  if (beginning === undefined) return
  const { bucket, from } = beginning
  const keys: Uint8Array[] = []
  backend.scan(bucket, from, undefined, (key) => {
    keys.push(new Uint8Array(key))
    return true
  })
  for (const key of keys) backend.delete(bucket, key)
  removeBeginning(backend)
}

/** Hides the rows of a change in progress, and its marker. */
export function withoutUnfinished(view: StoreReader): StoreReader {
  const beginning = readBeginning(view)
  if (beginning === undefined) return view
  const { bucket: changing, from: end } = beginning
  const isHidden = (bucket: Bucket, key: Uint8Array): boolean =>
    bucket === changing ? Buffer.compare(key, end) >= 0 : bucket === 'meta' && UNFINISHED.equals(key)
  return {
    peek: (bucket, key) => (isHidden(bucket, key) ? undefined : view.peek(bucket, key)),
    scan(bucket, from, to, visit) {
      if (bucket === 'meta')
        view.scan(bucket, from, to, (key, value) => isHidden(bucket, key) || visit(key, value))
      else if (bucket !== changing) view.scan(bucket, from, to, visit)
      else if (!isHidden(bucket, from))
        view.scan(bucket, from, to === undefined || isHidden(bucket, to) ? end : to, visit)
    },
    allRows(bucket) {
      const rows = readerOf(view).allRows(bucket)
      return bucket === changing || bucket === 'meta' ? skipping(rows, (key) => isHidden(bucket, key)) : rows
    },
  }
}

/** Reads the hidden rows too, because a bucket's digest is verified only at its end. */
function skipping(rows: RowCursor, isHidden: (key: Uint8Array) => boolean): RowCursor {
  const cursor = {
    bytes: rows.bytes,
    keyAt: 0,
    valueAt: 0,
    end: 0,
    checksum: rows.checksum,
    next(): boolean {
      do if (!rows.next()) return false
      while (isHidden(rows.bytes.subarray(rows.keyAt, rows.valueAt)))
      cursor.bytes = rows.bytes
      cursor.keyAt = rows.keyAt
      cursor.valueAt = rows.valueAt
      cursor.end = rows.end
      cursor.checksum = rows.checksum
      return true
    },
    close: () => rows.close(),
  }
  return cursor
}
