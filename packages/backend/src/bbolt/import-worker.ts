/**
 * This thread turns a bbolt file into an LMDB file, so that no other thread has to. `import-thread.ts` starts it.
 */
import { setImmediate } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { systemDisk } from '@etcd-ts/platform'
import { bucketIndex } from '../buckets.ts'
import { LmdbFile } from '../lmdb-open.ts'
import { lmdbTask, outsideLmdb } from '../lmdb-thread.ts'
import { BackendError } from '../error.ts'
import { BboltRows } from './import.ts'
import { type ImportMessage, type ImportTask, toSent } from './messages.ts'

/** A transaction ends, and is synced, when it has this many rows or bytes: whoever else syncs on that disk waits for it. */
const TRANSACTION_ROWS_MAX = 20_000
const TRANSACTION_BYTES_MAX = 4 * 1024 * 1024

const port = parentPort!
const { source, target } = lmdbTask<ImportTask>()
let isStopped = false
port.once('message', () => (isStopped = true))

function send(message: ImportMessage): void {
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

async function run(): Promise<void> {
  const input = systemDisk.open(source, 'read')
  const rows = new BboltRows(input)
  const file = new LmdbFile(target, { noSync: true })
  try {
    const all = rows.all()
    for (let isDone = false; !isDone;) {
      await outsideLmdb(setImmediate())
      if (isStopped) throw new BackendError('closed', 'the import was given up')
      const endRows = rows.rows + TRANSACTION_ROWS_MAX
      const endBytes = rows.bytes + TRANSACTION_BYTES_MAX
      file.root.transactionSync(() => {
        while (rows.rows < endRows && rows.bytes < endBytes) {
          const next = all.next()
          if (next.done === true) {
            isDone = true
            return
          }
          const [bucket, { key, value }] = next.value
          file.tables[bucketIndex[bucket]]!.putSync(key, value, { append: true })
        }
      })
      if (!isDone) syncTarget()
      const progress = { rows: rows.rows, bytes: rows.bytes, sourceBytes: input.size() }
      send({ kind: 'progress', progress })
    }
    file.seedFreeList()
  } finally {
    input.close()
    await file.root.close()
  }
  syncTarget()
  send({ kind: 'done', imported: rows.imported })
}

run()
  .catch((error: unknown) => send({ kind: 'error', error: toSent(error) }))
  .finally(() => port.close())
