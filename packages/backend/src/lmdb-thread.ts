import { Worker, workerData } from 'node:worker_threads'
import { freeAddressSpace, noAddressSpace } from './lmdb-map.ts'

/** The data that a thread receives at its start. */
interface Start {
  readonly task: unknown
  /** Two flags (0 or 1) that both threads share, at IS_OUTSIDE and IS_ENDING. */
  readonly state: Int32Array
}

/** Set while the thread neither runs nor loads the library. */
const IS_OUTSIDE = 0
/** Set when the process is about to end. */
const IS_ENDING = 1

/** How long the end of the process waits for a thread to leave the library. */
const LEAVE_MS_MAX = 10_000

/** V8 would reserve 128 MiB of address space or more for the compiled code of each thread. */
const resourceLimits = { codeRangeSizeMb: 16 }
/** Address space that must be free for a thread. V8 ends the process if it cannot reserve its part. */
const THREAD_BYTES = 192 * 1024 * 1024

/**
 * Starts a thread whose program uses LMDB. The thread gets its task with `lmdbTask()`.
 *
 * When a process ends, it stops its threads wherever they are. If one is inside a native library, the process crashes or hangs.
 * So the end of the process waits until the thread is in `outsideLmdb`.
 *
 * @throws BackendError `noAddressSpace`
 */
export function startLmdbThread(program: URL, name: string, task: unknown): Worker {
  const missingBytes = THREAD_BYTES - freeAddressSpace()
  if (missingBytes > 0) throw noAddressSpace('to start a thread', missingBytes)
  const state = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT))
  const start: Start = { task, state }
  const worker = new Worker(program, { name, workerData: start, execArgv: [], resourceLimits })
  const leave = (): void => {
    Atomics.store(state, IS_ENDING, 1)
    // One wait is enough: the thread that ends it has left the library, and does not return there when IS_ENDING is set.
    Atomics.wait(state, IS_OUTSIDE, 0, LEAVE_MS_MAX)
  }
  process.on('exit', leave)
  worker.once('exit', () => process.off('exit', leave))
  return worker
}

/** Returns the task of the current thread. */
export function lmdbTask<Task>(): Task {
  const { task, state } = workerData as Start
  process.once('exit', () => leaveLibrary(state))
  return task as Task
}

/** Waits for `event` outside of the library. Nothing else that runs on the thread may use the library meanwhile. */
export async function outsideLmdb<T>(event: Promise<T>): Promise<T> {
  const { state } = workerData as Start
  leaveLibrary(state)
  try {
    return await event
  } finally {
    Atomics.store(state, IS_OUTSIDE, 0)
    if (Atomics.load(state, IS_ENDING) === 1) {
      leaveLibrary(state)
      // The process ends, and this thread with it.
      Atomics.wait(state, IS_ENDING, 1)
    }
  }
}

function leaveLibrary(state: Int32Array): void {
  Atomics.store(state, IS_OUTSIDE, 1)
  Atomics.notify(state, IS_OUTSIDE)
}
