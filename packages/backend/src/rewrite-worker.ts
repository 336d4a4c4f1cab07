/**
 * The worker thread of `rewriteRows`. It appends the rows in key order, so LMDB fills each page before it starts the
 * next.
 */
import { setImmediate } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { systemDisk } from '@etcd-ts/platform'
import { BboltRows, type Imported } from './bbolt/import.ts'
import { toSent } from './bbolt/messages.ts'
import type { BboltRow } from './bbolt/reader.ts'
import { type Bucket, bucketIndex, bucketNames } from './buckets.ts'
import { CHECKSUM_BYTES, checksumOf, emptyDigests } from './checksums.ts'
import { BackendError } from './error.ts'
import { trueCause } from './lmdb-failures.ts'
import { checkRoom } from './lmdb-file.ts'
import { chooseMapBytes } from './lmdb-map.ts'
import { LmdbFile } from './lmdb-open.ts'
import { openBuckets } from './lmdb-rows.ts'
import { lmdbTask, outsideLmdb } from './lmdb-thread.ts'
import type { RewriteMessage, RewriteTask } from './rewrite-thread.ts'
import { PAGE_OVERHEAD_MAX } from './row-store.ts'

/**
 * A transaction is committed and synced at this many rows or bytes, because other syncs on the same disk queue behind
 * it.
 */
const TRANSACTION_ROWS_MAX = 20_000
const TRANSACTION_BYTES_MAX = 4 * 1024 * 1024
/** Disk space that the copy leaves free. */
const SPARE_BYTES = 1024 * 1024

/** Rows in key order, bucket by bucket. Each is a view that is valid until the next. */
type Rows = Generator<readonly [Bucket, BboltRow]>

const port = parentPort!
const { source, format, target, discardsCorruptKeys } = lmdbTask<RewriteTask>()
let isStopped = false
port.once('message', () => (isStopped = true))

function send(message: RewriteMessage): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  port.postMessage(message)
}

function syncTarget(): void {
  const output = systemDisk.open(target, 'write')
  try {
    output.datasyncNow()
  } finally {
    output.close()
  }
}

/** Reads the source with pread. Reading through LMDB's map would add the whole file to the process's resident set. */
function* dataFileRows(): Rows {
  const buckets = openBuckets(source)
  try {
    for (const bucket of bucketNames) {
      const onCorruptRow = discardsCorruptKeys === true && bucket === 'key' ? () => undefined : undefined
      for (const row = buckets.rowsOf(bucket, { onCorruptRow }); row.next();) {
        const { bytes, keyAt, valueAt, end } = row
        yield [bucket, { key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, end) }]
      }
    }
  } finally {
    buckets.pages.close()
  }
}

const digests = emptyDigests()
let sealed = new DataView(new ArrayBuffer(0))

/** Adds a row to `digests`. @returns its value and checksum, valid until the next call */
function seal(bucket: number, { key, value }: BboltRow): Uint8Array {
  const length = value.length + CHECKSUM_BYTES
  if (sealed.byteLength < length) sealed = new DataView(new ArrayBuffer(2 * length))
  const bytes = new Uint8Array(sealed.buffer, 0, length)
  bytes.set(value)
  const checksum = checksumOf(bucket, key, sealed, 0, value.length)
  sealed.setUint32(value.length, checksum, true)
  digests[bucket]!.add(checksum)
  return bytes
}

async function write(all: Rows, sourceBytes: number): Promise<void> {
  checkRoom(target, SPARE_BYTES)
  const wantedBytes = format === 'lmdb' ? sourceBytes : PAGE_OVERHEAD_MAX * sourceBytes
  const mapBytes = chooseMapBytes(target, { fileBytes: 0, wantedBytes, leavesRoomForCopy: false })
  const file = new LmdbFile(target, { noSync: true, mapBytes })
  const progress = { rows: 0, bytes: 0, sourceBytes }
  /** @returns whether there may be more rows */
  const appendSome = (): boolean => {
    let rows = 0
    let bytes = 0
    let hasMore = true
    const sizeBytes = file.size()
    while (rows < TRANSACTION_ROWS_MAX && bytes < TRANSACTION_BYTES_MAX) {
      const next = all.next()
      if (next.done === true) {
        hasMore = false
        break
      }
      const [bucket, row] = next.value
      const index = bucketIndex[bucket]
      rows++
      bytes += row.key.length + row.value.length
      file.checkFits(sizeBytes + PAGE_OVERHEAD_MAX * bytes + SPARE_BYTES)
      file.tables[index]!.putSync(row.key, seal(index, row), { append: true })
    }
    void file.putDigests(digests)
    checkRoom(target, PAGE_OVERHEAD_MAX * bytes + SPARE_BYTES)
    progress.rows += rows
    progress.bytes += bytes
    return hasMore
  }
  try {
    for (let hasMore = true; hasMore;) {
      await outsideLmdb(setImmediate())
      if (isStopped) throw new BackendError('closed', 'the import was aborted')
      hasMore = file.root.transactionSync(appendSome)
      if (hasMore) syncTarget()
      send({ kind: 'progress', progress })
    }
    // lmdb-js silently drops an appended row that is out of order.
    if (file.rowCount() !== progress.rows)
      throw new BackendError('corruptFile', `${source} is corrupt: its keys do not ascend`)
    file.seedFreeList()
  } finally {
    all.return(undefined)
    await file.root.close()
  }
  syncTarget()
}

async function run(): Promise<Imported | undefined> {
  const input = systemDisk.open(source, 'read')
  try {
    const rows = format === 'bbolt' ? new BboltRows(input) : undefined
    await write(rows?.all() ?? dataFileRows(), input.size())
    return rows?.imported
  } finally {
    input.close()
  }
}

run()
  .then((imported) => send({ kind: 'done', imported }))
  .catch((error: unknown) => send({ kind: 'error', error: toSent(trueCause(target, error)) }))
  .finally(() => port.close())
