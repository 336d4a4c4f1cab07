/** The worker of `ExportThread`, which encodes the pinned commit of an LMDB file. */
import { setImmediate } from 'node:timers/promises'
import { parentPort } from 'node:worker_threads'
import { PageFile } from './pages.ts'
import { PagedBuckets } from './rows.ts'
import { threadTask, outsideAddons } from './addon-thread.ts'
import { prepareEncoding } from '../export.ts'
import { type ExportMessage, type ExportRequest, type ExportTask, toSent } from './thread-messages.ts'

const port = parentPort!
const { file, format, isBackground } = threadTask<ExportTask>()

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
  if (isBackground) pages.readsAhead = false
  const preparing = prepareEncoding(new PagedBuckets(pages), format, spare)
  let step = preparing.next()
  while (step.done !== true) {
    await outsideAddons(setImmediate())
    if (isClosed) return
    step = preparing.next()
  }
  const { sizeBytes, chunks } = step.value
  send({ kind: 'ready', sizeBytes })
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
