/**
 * Preloaded into the sync thread by tests. It spins briefly before each wait, so that the next request arrives while
 * the thread is awake. It also counts syncs in shared memory, and can send each reply twice.
 */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { getEnvironmentData, parentPort } from 'node:worker_threads'

/** Shared with the test as the environment data `syncThreadProbe`. */
export interface SyncThreadProbe {
  /** The number of completed syncs, and the descriptor of the last one. */
  readonly synced: Int32Array
  readonly repeatsReplies: boolean
}

const AWAKE_MS = 0.5

const { synced, repeatsReplies } = getEnvironmentData('syncThreadProbe') as SyncThreadProbe

const { wait } = Atomics
Object.assign(Atomics, {
  wait(cells: Int32Array, index: number, value: number, timeoutMs?: number): string {
    const untilMs = performance.now() + AWAKE_MS
    while (performance.now() < untilMs && Atomics.load(cells, index) === value);
    return wait(cells, index, value, timeoutMs)
  },
})

const { fdatasyncSync } = fs
fs.fdatasyncSync = (descriptor) => {
  fdatasyncSync(descriptor)
  Atomics.store(synced, 1, descriptor)
  Atomics.add(synced, 0, 1)
}
syncBuiltinESMExports()

const port = parentPort
if (repeatsReplies && port !== null) {
  const post = port.postMessage.bind(port)
  port.postMessage = (reply) => {
    post(reply)
    post(reply)
  }
}
