/** The worker thread of `rewriteRows`. */
import { setImmediate } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { copyAccess, systemDisk } from '@etcd-ts/platform'
import { BboltRows, type Imported } from '../bbolt/import.ts'
import { toSent } from './thread-messages.ts'
import type { BboltRow } from '../bbolt/reader.ts'
import { type Bucket, bucketNames } from '../buckets.ts'
import { BackendError } from '../error.ts'
import { type Fill, buildDataFile } from './builder.ts'
import { openBuckets } from './rows.ts'
import { patchedRows } from './salvage.ts'
import { threadTask, outsideAddons } from './addon-thread.ts'
import type { RewriteMessage, RewriteTask } from './rewrite-thread.ts'

/** Rows in key order, bucket by bucket. Each is a view that is valid until the next. */
type Rows = Generator<readonly [bucket: Bucket, row: BboltRow, checksum?: number | undefined]>

const port = parentPort!
const { source, format, target, keepsAccess, discardsCorruptKeys, patches } = threadTask<RewriteTask>()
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
      const patch = patches?.[bucket]
      if (patch !== undefined) {
        for (const [key, value] of patchedRows(buckets, bucket, patch)) yield [bucket, { key, value }]
        continue
      }
      const onCorruptRow = discardsCorruptKeys === true && bucket === 'key' ? () => undefined : undefined
      for (const row = buckets.allRows(bucket, { onCorruptRow }); row.next();) {
        const { bytes, keyAt, valueAt, end, checksum } = row
        yield [bucket, { key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, end) }, checksum]
      }
    }
  } finally {
    buckets.pages.close()
  }
}

async function write(all: Rows, sourceBytes: number): Promise<void> {
  const progress = { rows: 0, bytes: 0, sourceBytes }
  const pauseFor = async (sync: Promise<void>): Promise<void> => {
    await outsideAddons(Promise.all([sync, setImmediate()]))
    if (isStopped) throw new BackendError('closed', 'the import was aborted')
    send({ kind: 'progress', progress })
  }
  const fill: Fill = async (builder, output) => {
    if (keepsAccess === true) copyAccess(source, target)
    for (const [bucket, { key, value }, checksum] of all) {
      if (!builder.add(bucket, key, value))
        throw new BackendError('corruptFile', `${source} is corrupt: its keys do not ascend`)
      if (checksum !== undefined && checksum !== builder.lastChecksum)
        throw new BackendError('transferFailed', `a row of ${source} changed in memory while it was copied`)
      progress.rows++
      progress.bytes += key.length + value.length
      if (output.isSyncDue) await pauseFor(output.startSync())
    }
  }
  await buildDataFile(systemDisk, target, fill, { wait: outsideAddons })
  send({ kind: 'progress', progress })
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
