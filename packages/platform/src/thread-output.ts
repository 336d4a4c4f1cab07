import type { Worker } from 'node:worker_threads'

/** A thread cannot exit until what it has printed, as with NODE_DEBUG, has been read. */
export function discardOutput(worker: Worker): Worker {
  for (const stream of [worker.stdout, worker.stderr]) {
    // Reading would keep the process alive in spite of `unref`. Node clears this field too when it reads the streams itself.
    // Other runtimes may have neither the field nor the streams.
    const fields = Object.getOwnPropertySymbols(stream ?? {})
    const keepsAlive = fields.find(({ description }) => description === 'kIncrementsPortRef')
    if (keepsAlive !== undefined) Object.assign(stream, { [keepsAlive]: false }).resume()
  }
  return worker
}
