/** Reads parts of files in libuv's thread pool, only to bring them into the page cache. Like the pool, the queue belongs to the process. */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { read } from 'node:fs'
import type { TaskSignal } from '@etcd-ts/platform'
import { BLOCK_BYTES, READS_AT_ONCE, type Span } from './read-plan.ts'

/** At most half of the pool, so that a commit finds a thread. */
const THREADS = Math.min(
  READS_AT_ONCE,
  Math.ceil(Math.max(1, Number(process.env.UV_THREADPOOL_SIZE) || 4) / 2),
)

interface Batch {
  /** Its `descriptor` throws once it is closed. */
  readonly file: { readonly descriptor: number }
  readonly unstarted: Span[]
  readonly signal: TaskSignal | undefined
  running: number
  resolve(): void
}

/** Batches take turns read by read, so that a get does not wait for whole lists. */
const batches: Batch[] = []
let running = 0
let discarded: Buffer | undefined

/** Resolves when all reads have ended, in success or not. After an abort, no further one starts. */
export function readInPool(file: Batch['file'], reads: Span[], signal: Batch['signal']): Promise<void> {
  return new Promise((resolve) => {
    batches.push({ file, unstarted: reads, signal, running: 0, resolve })
    dispatch()
  })
}

function dispatch(): void {
  while (batches.length > 0 && running < THREADS) {
    const batch = batches.shift()!
    if (!startNext(batch)) batch.unstarted.length = 0
    if (batch.unstarted.length > 0) batches.push(batch)
    else if (batch.running === 0) batch.resolve()
  }
}

/** @returns false if nothing more is to be read for the batch */
function startNext(batch: Batch): boolean {
  const span = batch.unstarted.shift()
  if (span === undefined || batch.signal?.aborted === true) return false
  discarded ??= Buffer.allocUnsafeSlow(BLOCK_BYTES)
  try {
    read(batch.file.descriptor, discarded, 0, span[1] - span[0], span[0], () => {
      running--
      if (--batch.running === 0 && batch.unstarted.length === 0) batch.resolve()
      dispatch()
    })
  } catch {
    return false // the file has been closed
  }
  running++
  batch.running++
  return true
}
