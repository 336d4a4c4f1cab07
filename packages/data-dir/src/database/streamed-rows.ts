/** Reads rows from sources that can only be read in order, without copying them into a database first. */
import {
  BboltReader,
  type Bucket,
  type Row,
  type RowCursor,
  type RowReader,
  type RowVisitor,
} from '@etcd-ts/backend'
import { storeRevision } from '@etcd-ts/mvcc'
import { systemDisk } from '@etcd-ts/platform'
import { inSlices } from './in-slices.ts'

/** The key and value are views that are valid until the next row is read. */
export interface StreamedRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

type RowStream = Generator<StreamedRow, void>

/** Yields a bucket of a snapshot file in key order. @throws BackendError, a file system error */
export function* snapshotRows(path: string, name: Bucket): RowStream {
  const file = systemDisk.open(path, 'read')
  try {
    const reader = new BboltReader(file)
    for (const bucket of reader.buckets()) if (bucket.name === name) yield* reader.rows(bucket)
  } finally {
    file.close()
  }
}

/** Returns the revision of a snapshot file, reading it once. @throws BackendError, a file system error */
export async function snapshotRevision(path: string): Promise<number> {
  let last: StreamedRow | undefined
  for await (const row of inSlices(snapshotRows(path, 'key'))) last = row
  const rows = new StreamedRows(function* (bucket): RowStream {
    if (bucket !== 'key') yield* snapshotRows(path, bucket)
    else if (last !== undefined) yield last
  })
  try {
    return storeRevision(rows)
  } finally {
    rows.close()
  }
}

/** A scan that starts where the previous one stopped continues its stream. Any other read starts a bucket again. */
export class StreamedRows implements RowReader {
  readonly #open: (bucket: Bucket) => RowStream
  /** The row at which the last scan stopped, and the rows after it. */
  #stopped: { readonly bucket: Bucket; readonly row: StreamedRow; readonly stream: RowStream } | undefined

  /** @param open yields the rows of a bucket in key order */
  constructor(open: (bucket: Bucket) => RowStream) {
    this.#open = open
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.range(bucket, key, Buffer.concat([key, Buffer.of(0)]))[0]?.[1]
  }

  range(bucket: Bucket, from: Uint8Array = new Uint8Array(0), to?: Uint8Array): Row[] {
    const rows: Row[] = []
    this.scan(bucket, from, to, (key, value) => rows.push([Buffer.from(key), Buffer.from(value)]) > 0)
    return rows
  }

  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor): void {
    if (this.#stopped?.bucket !== bucket || Buffer.compare(this.#stopped.row.key, from) !== 0) this.close()
    const stream = this.#stopped?.stream ?? this.#open(bucket)
    for (let row = this.#stopped?.row ?? stream.next().value; row; row = stream.next().value) {
      this.#stopped = { bucket, row, stream }
      if (Buffer.compare(row.key, from) < 0) continue
      if ((to !== undefined && Buffer.compare(row.key, to) >= 0) || !visit(row.key, row.value)) return
    }
    this.close()
  }

  allRows(bucket: Bucket): RowCursor {
    const stream = this.#open(bucket)
    const cursor = {
      bytes: Buffer.alloc(0),
      keyAt: 0,
      valueAt: 0,
      end: 0,
      next(): boolean {
        const row = stream.next().value
        if (!row) return false
        cursor.bytes = Buffer.concat([row.key, row.value])
        cursor.valueAt = row.key.length
        cursor.end = cursor.bytes.length
        return true
      },
      close: (): void => void stream.return(),
    }
    return cursor
  }

  /** Closes the stream of the last scan. */
  close(): void {
    this.#stopped?.stream.return()
    this.#stopped = undefined
  }
}
