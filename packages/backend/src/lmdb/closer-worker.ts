/** Worker thread that holds an LMDB file open until it receives a message. See `openCloser`. */
import { once } from 'node:events'
import { parentPort } from 'node:worker_threads'
import { LmdbFile, SHARED_MAP } from './open.ts'
import { threadTask, outsideAddons } from './addon-thread.ts'

const port = parentPort!
const file = new LmdbFile(threadTask<string>(), { readOnly: true, mapBytes: SHARED_MAP })
// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
port.postMessage('open')
void outsideAddons(once(port, 'message'))
  .then(() => file.close())
  .finally(() => port.close())
