/**
 * The worker of `ExportThread`, which encodes an LMDB file as a bbolt file. Its own read transaction pins the pages,
 * so later commits do not affect the export.
 */
import { setImmediate } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import type { Bucket } from '../buckets.ts'
import { LmdbFile, SHARED_MAP } from '../lmdb-open.ts'
import { PageFile } from '../lmdb-rows.ts'
import { lmdbTask, outsideLmdb } from '../lmdb-thread.ts'
import { encodeBbolt, measureBbolt, sizeOf } from './encode.ts'
import { type ExportMessage, type ExportRequest, toSent } from './messages.ts'

const port = parentPort!
const path = lmdbTask<string>()

function send(message: ExportMessage, transfer: ArrayBuffer[] = []): void {
  port.postMessage(message, transfer)
}

async function run(): Promise<void> {
  const file = new LmdbFile(path, { readOnly: true, mapBytes: SHARED_MAP })
  const pinned = file.snapshot()
  let pages: PageFile | undefined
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
    pages = new PageFile(path)
    const view = { ...pinned, allRows: (bucket: Bucket) => pages!.rowsOf(bucket) }
    send({ kind: 'pinned' })
    const measuring = measureBbolt(view)
    let measured = measuring.next()
    while (measured.done !== true) {
      await outsideLmdb(setImmediate())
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
    pages?.close()
    pinned.close()
    await file.root.close()
  }
}

run()
  .catch((error: unknown) => send({ kind: 'error', error: toSent(error) }))
  .finally(() => port.close())
