/** The worker of `ExportThread`, which encodes the pinned commit of an LMDB file as a bbolt file. */
import { setImmediate, setTimeout } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { PageFile } from '../lmdb-pages.ts'
import { PagedBuckets } from '../lmdb-rows.ts'
import { threadTask, outsideAddons } from '../addon-thread.ts'
import { encodeBbolt, measureBbolt, sizeOf } from './encode.ts'
import { type ExportMessage, type ExportRequest, type ExportTask, toSent } from './messages.ts'

/** Bounds the rests of a pass at a limited rate, and so the time until it notices `close`. */
const STEP_BYTES = 4 * 1024 * 1024

const port = parentPort!
const { file, measuredBytesPerSecond } = threadTask<ExportTask>()

function send(message: ExportMessage, transfer: ArrayBuffer[] = []): void {
  port.postMessage(message, transfer)
}

async function run(): Promise<void> {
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
  const pages = new PageFile(file.path, { owner: file, head: file.head })
  let readBytes = 0
  pages.onReached = (_, count) => (readBytes += count * pages.pageSize)
  const view = new PagedBuckets(pages)
  const measuring = measureBbolt(view, () => readBytes >= STEP_BYTES)
  let measured = measuring.next()
  while (measured.done !== true) {
    const restMs = (1000 * readBytes) / measuredBytesPerSecond
    readBytes = 0
    await outsideAddons(restMs > 0 ? setTimeout(restMs) : setImmediate())
    if (isClosed) return
    measured = measuring.next()
  }
  const layout = measured.value
  send({ kind: 'measured', sizeBytes: sizeOf(layout) })
  const chunks = encodeBbolt(view, layout, spare)
  while (!isClosed) {
    if (wanted === 0) {
      await outsideAddons(new Promise<void>((resolve) => (wake = resolve)))
      continue
    }
    const chunk = chunks.next()
    if (chunk.done === true) {
      send({ kind: 'end' })
      return
    }
    wanted--
    send({ kind: 'chunk', bytes: chunk.value }, [chunk.value.buffer as ArrayBuffer])
    await outsideAddons(setImmediate())
  }
}

run()
  .catch((error: unknown) => send({ kind: 'error', error: toSent(error) }))
  .finally(() => port.close())
