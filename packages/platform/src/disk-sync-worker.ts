/**
 * The worker thread that blocks in fsync, so that no other thread has to. `disk-sync-thread.ts` starts it.
 *
 * Each request is two integers in shared memory. REQUEST is `descriptor` for fdatasync of a file, or `-1 -
 * descriptor` for fsync of a directory. NUMBER is a sequence number, whose increment wakes this thread. The reply is
 * a message with that number, plus the error message and code on failure.
 *
 * This file is loaded by URL, so it must not import other project files, and a bundle must ship it alongside under
 * this name.
 */
import { fdatasyncSync, fsyncSync } from 'node:fs'
import { parentPort, workerData } from 'node:worker_threads'

const [NUMBER, REQUEST] = [0, 1]
const port = parentPort
const shared = new Int32Array(workerData as SharedArrayBuffer)

for (let served = 0; port !== null;) {
  // A notify can arrive late, after its request has been served and this thread is waiting again. A wakeup therefore
  // does not imply a new request; only a new sequence number does.
  Atomics.wait(shared, NUMBER, served)
  const number = Atomics.load(shared, NUMBER)
  if (number === served) continue
  served = number
  const request = Atomics.load(shared, REQUEST)
  try {
    if (request >= 0) fdatasyncSync(request)
    else fsyncSync(-1 - request)
    port.postMessage(number)
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException
    port.postMessage([number, message, code])
  }
}
