/** The worker thread of `rewriteRows`. */
import { setImmediate } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { systemDisk } from '@etcd-ts/platform'
import { BboltRows, type Imported } from './bbolt/import.ts'
import { toSent } from './bbolt/messages.ts'
import type { BboltRow } from './bbolt/reader.ts'
import { type Bucket, bucketNames } from './buckets.ts'
import { BackendError } from './error.ts'
import { DataFileBuilder } from './lmdb-builder.ts'
import { FILE_MODE, checkRoom } from './lmdb-file.ts'
import { openBuckets } from './lmdb-rows.ts'
import { threadTask, outsideAddons } from './addon-thread.ts'
import type { RewriteMessage, RewriteTask } from './rewrite-thread.ts'

/** The copy is synced after this many bytes, because other syncs on the same disk queue behind it. */
const SYNC_BYTES = 4 * 1024 * 1024
/** Disk space that the copy leaves free. */
const SPARE_BYTES = 1024 * 1024

/** Rows in key order, bucket by bucket. Each is a view that is valid until the next. */
type Rows = Generator<readonly [Bucket, BboltRow]>

const port = parentPort!
const { source, format, target, discardsCorruptKeys } = threadTask<RewriteTask>()
let isStopped = false
port.once('message', () => (isStopped = true))

function send(message: RewriteMessage): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  port.postMessage(message)
}

/** Reads the source with pread. Reading through LMDB's map would add the whole file to the process's resident set. */
function* dataFileRows(): Rows {
  const buckets = openBuckets(source)
  try {
    for (const bucket of bucketNames) {
      const onCorruptRow = discardsCorruptKeys === true && bucket === 'key' ? () => undefined : undefined
      for (const row = buckets.allRows(bucket, { onCorruptRow }); row.next();) {
        const { bytes, keyAt, valueAt, end } = row
        yield [bucket, { key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, end) }]
      }
    }
  } finally {
    buckets.pages.close()
  }
}

async function write(all: Rows, sourceBytes: number): Promise<void> {
  const output = systemDisk.open(target, 'create', FILE_MODE)
  let synced = Promise.resolve()
  let unsyncedBytes = 0
  const builder = new DataFileBuilder((bytes, position) => {
    checkRoom(target, bytes.length + SPARE_BYTES)
    output.writeAt(bytes, position)
    unsyncedBytes += bytes.length
  })
  const progress = { rows: 0, bytes: 0, sourceBytes }
  /** Waits for the previous sync, and starts one that runs while the next rows are written. */
  const startSync = async (): Promise<void> => {
    unsyncedBytes = 0
    await outsideAddons(Promise.all([synced, setImmediate()]))
    if (isStopped) throw new BackendError('closed', 'the import was aborted')
    synced = output.datasync()
    synced.catch(() => undefined) // it may reject before it is awaited
    send({ kind: 'progress', progress })
  }
  try {
    for (const [bucket, { key, value }] of all) {
      if (!builder.add(bucket, key, value))
        throw new BackendError('corruptFile', `${source} is corrupt: its keys do not ascend`)
      progress.rows++
      progress.bytes += key.length + value.length
      if (unsyncedBytes >= SYNC_BYTES) await startSync()
    }
    builder.finish()
    await startSync()
    await outsideAddons(synced)
  } finally {
    await outsideAddons(synced.catch(() => undefined))
    output.close()
  }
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
  .catch((error: unknown) => send({ kind: 'error', error: toSent(error) }))
  .finally(() => port.close())
