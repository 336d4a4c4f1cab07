/**
 * The worker thread that waits for the disk, so that no other thread has to. `disk-sync-thread.ts` starts it.
 *
 * A request is in shared memory. NUMBER is a sequence number, whose increment wakes this thread. If KIND is CALL, the
 * first LENGTH bytes are a `FileCall` as JSON. Otherwise they are written to DESCRIPTOR, which is then synced if KIND is
 * DATASYNC. The reply is a message with the number, plus the error on failure.
 *
 * This file is loaded by URL, so it must not import other project files, and a bundle must ship it alongside under
 * this name.
 */
import fs from 'node:fs'
import { parentPort, workerData } from 'node:worker_threads'
import type { FileCall, SharedRequest } from './disk-sync-thread.ts'

const [NUMBER, KIND, DESCRIPTOR, LENGTH] = [0, 1, 2, 3]
const [DATASYNC, CALL] = [1, 2]
const port = parentPort
const { cells, position, bytes, result } = workerData as SharedRequest

function serve(): void {
  const length = cells[LENGTH]!
  if (cells[KIND] === CALL) {
    const [name, ...values] = JSON.parse(Buffer.from(bytes.buffer, 0, length).toString()) as FileCall
    result[0] = (fs[`${name}Sync`] as (...values: unknown[]) => number | undefined)(...values) ?? 0
    return
  }
  const descriptor = cells[DESCRIPTOR]!
  const startMs = performance.now()
  // A write can be partial when the disk fills up. The next one then fails with the cause.
  for (let done = 0; done < length;)
    done += fs.writeSync(descriptor, bytes, done, length - done, position[0]! + done)
  result[0] = performance.now() - startMs
  if (cells[KIND] === DATASYNC) fs.fdatasyncSync(descriptor)
}

for (let served = 0; port !== null;) {
  // A notify can arrive late, after its request has been served and this thread is waiting again. A wakeup therefore
  // does not imply a new request; only a new sequence number does.
  Atomics.wait(cells, NUMBER, served)
  const number = Atomics.load(cells, NUMBER)
  if (number === served) continue
  served = number
  try {
    serve()
    port.postMessage(number)
  } catch (error) {
    // Cloning an error would drop its code and its system call.
    port.postMessage([number, (error as Error).message, { ...(error as object) }])
  }
}
