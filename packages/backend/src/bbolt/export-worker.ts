/**
 * This thread turns the rows of an LMDB file into a bbolt file. `export-thread.ts` starts it. Both threads have the file open
 * and share LMDB's map of it, but this one has its own read transaction, so later commits do not change what it reads.
 */
import { setImmediate } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { ModestWork } from '@etcd-ts/platform'
import { LmdbFile, SHARED_MAP } from '../lmdb-open.ts'
import { lmdbTask, outsideLmdb } from '../lmdb-thread.ts'
import { encodeBbolt, measureBbolt, sizeOf } from './encode.ts'
import { type ExportMessage, type ExportRequest, type ExportTask, toSent } from './messages.ts'

const port = parentPort!
const { path, givesWay } = lmdbTask<ExportTask>()

function send(message: ExportMessage, transfer: ArrayBuffer[] = []): void {
  port.postMessage(message, transfer)
}

/** Rests only to handle messages. */
const eagerWork: Pick<ModestWork, 'step' | 'rest'> = { step: (run) => run(), rest: () => setImmediate() }

async function run(): Promise<void> {
  const file = new LmdbFile(path, { readOnly: true, mapBytes: SHARED_MAP })
  const view = file.snapshot()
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
    send({ kind: 'pinned' })
    const work = givesWay ? new ModestWork() : eagerWork
    const measuring = measureBbolt(view)
    let measured = work.step(() => measuring.next())
    while (measured.done !== true) {
      await outsideLmdb(work.rest())
      if (isClosed) return
      measured = work.step(() => measuring.next())
    }
    const layout = measured.value
    send({ kind: 'measured', sizeBytes: sizeOf(layout) })
    const chunks = encodeBbolt(view, layout, spare)
    while (!isClosed) {
      if (wanted === 0) {
        await outsideLmdb(new Promise<void>((resolve) => (wake = resolve)))
        continue
      }
      const chunk = work.step(() => chunks.next())
      if (chunk.done === true) {
        send({ kind: 'end' })
        return
      }
      wanted--
      send({ kind: 'chunk', bytes: chunk.value }, [chunk.value.buffer as ArrayBuffer])
      await outsideLmdb(work.rest())
    }
  } finally {
    view.close()
    await file.root.close()
  }
}

run()
  .catch((error: unknown) => send({ kind: 'error', error: toSent(error) }))
  .finally(() => port.close())
