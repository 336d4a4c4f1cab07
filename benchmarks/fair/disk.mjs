// Measures the disk's own latency, for comparison: a thread writes and syncs 4 KiB of a preallocated file every 20
// ms. A put waits for two such syncs in parallel, so it cannot be faster than one of them.
import { fdatasyncSync, fsyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker, isMainThread, workerData } from 'node:worker_threads'

const FILE_BYTES = 4 << 20
const WRITE_BYTES = 4096
const WRITE_EVERY_MS = 20

/** Writes until the process ends. @returns a function that tells the milliseconds of the slowest sync since its last call */
export function watchDisk() {
  const slowest = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT))
  new Worker(new URL(import.meta.url), { workerData: slowest }).unref()
  return () => {
    const [ms] = slowest
    slowest[0] = 0
    return ms
  }
}

/** @returns a file that vanishes with this process */
function openFile() {
  const folder = mkdtempSync(join(tmpdir(), 'bench-disk-'))
  const file = openSync(join(folder, 'file'), 'w')
  rmSync(folder, { recursive: true })
  writeSync(file, Buffer.alloc(FILE_BYTES, 1))
  fsyncSync(file)
  return file
}

if (!isMainThread) {
  const file = openFile()
  const bytes = Buffer.alloc(WRITE_BYTES, 2)
  let at = 0
  setInterval(() => {
    const began = performance.now()
    writeSync(file, bytes, 0, WRITE_BYTES, at)
    fdatasyncSync(file)
    at = (at + WRITE_BYTES) % FILE_BYTES
    workerData[0] = Math.max(workerData[0], performance.now() - began)
  }, WRITE_EVERY_MS)
}
