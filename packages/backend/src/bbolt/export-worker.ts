/**
 * The worker of `ExportThread`, which encodes an LMDB file as a bbolt file. Its own read transaction pins the pages,
 * so later commits do not affect the export.
 */
import { setImmediate, setTimeout } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import type { Bucket } from '../buckets.ts'
import { LmdbFile, SHARED_MAP } from '../lmdb-open.ts'
import { type PagedBuckets, openBuckets } from '../lmdb-rows.ts'
import { lmdbTask, outsideLmdb } from '../lmdb-thread.ts'
import { encodeBbolt, measureBbolt, sizeOf } from './encode.ts'
import { type ExportMessage, type ExportRequest, type ExportTask, toSent } from './messages.ts'

/** Bounds the rests of a pass at a limited rate, and so the time until it notices `close`. */
const STEP_BYTES = 4 * 1024 * 1024

const port = parentPort!
const { path, measuredBytesPerSecond } = lmdbTask<ExportTask>()

function send(message: ExportMessage, transfer: ArrayBuffer[] = []): void {
  port.postMessage(message, transfer)
}

async function run(): Promise<void> {
  const file = new LmdbFile(path, { readOnly: true, mapBytes: SHARED_MAP })
  const pinned = file.snapshot()
  let buckets: PagedBuckets | undefined
  let isClosed = false
  let wanted = 0
  const spare: ArrayBuffer[] = []
  let wake: () => void = () => undefined
  port.on('message', (request: ExportRequest) => {
    if (request === 'close') isClosed = true
    else {
      wanted += request.more
      if (request.spare !== undefined) spare.push(request.spare)
    }
    wake()
  })
  try {
    // Commits wait for `pinned`, so the newest root in the file is still that of the read transaction.
    buckets = openBuckets(path)
    const { pages } = buckets
    let readBytes = 0
    pages.onReached = (_, count) => (readBytes += count * pages.pageSize)
    const view = { ...pinned, allRows: (bucket: Bucket) => buckets!.rowsOf(bucket) }
    send({ kind: 'pinned' })
    const measuring = measureBbolt(view, () => readBytes >= STEP_BYTES)
    let measured = measuring.next()
    while (measured.done !== true) {
      const restMs = (1000 * readBytes) / measuredBytesPerSecond
      readBytes = 0
      await outsideLmdb(restMs > 0 ? setTimeout(restMs) : setImmediate())
      if (isClosed) return
      measured = measuring.next()
    }
    const layout = measured.value
    send({ kind: 'measured', sizeBytes: sizeOf(layout) })
    const chunks = encodeBbolt(view, layout, spare)
    while (!isClosed) {
      if (wanted === 0) {
        await outsideLmdb(new Promise<void>((resolve) => (wake = resolve)))
        continue
      }
      const chunk = chunks.next()
      if (chunk.done === true) {
        send({ kind: 'end' })
        return
      }
      wanted--
      send({ kind: 'chunk', bytes: chunk.value }, [chunk.value.buffer as ArrayBuffer])
      await outsideLmdb(setImmediate())
    }
  } finally {
    buckets?.pages.close()
    pinned.close()
    await file.root.close()
  }
}

run()
  .catch((error: unknown) => send({ kind: 'error', error: toSent(error) }))
  .finally(() => port.close())
