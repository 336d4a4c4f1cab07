import { setTimeout as sleep } from 'node:timers/promises'
import v8 from 'node:v8'
import { measureMemory } from 'node:vm'
import { callLibcInBackground } from '../libc.ts'

const INTERVAL_MS = 20_000
/**
 * A large heap takes long to collect, so it gets a longer interval. The duration of the last collection would be a poor
 * guide: during a burst, most of it is spent on requests.
 */
const INTERVAL_MS_PER_MIB = 200
/** Less growth is left alone. Repeated collections would make V8 discard the compiled code of an idle process. */
const GROWTH_BYTES = 4 * 1024 * 1024
/** The same for a busy process, where a collection delays requests, and a few MiB of young buffers are always about to be freed. */
const BUSY_GROWTH_BYTES = 16 * 1024 * 1024
/** The share of the time in which the event loop of a busy process runs. */
const BUSY_UTILIZATION = 0.03
/** V8 frees the buffers that a collection found on another thread. */
const SWEEP_MS = 1000
const URGENT_SWEEP_MS = 100

let isReleasing = false
let trimming: Promise<void> | undefined

/**
 * Keeps returning unused memory to the system. It affects the whole process, but does not keep it alive.
 *
 * V8 collects the old generation only when it has grown, and glibc keeps the pages of freed buffers, so a process would
 * otherwise stay at the size of its largest burst.
 */
export async function releaseMemoryPeriodically(): Promise<never> {
  let collectedBytes = 0
  let hadGrown = false
  for (;;) {
    const heapMib = v8.getHeapStatistics().used_heap_size / 2 ** 20
    const before = performance.eventLoopUtilization()
    await sleep(Math.max(INTERVAL_MS, INTERVAL_MS_PER_MIB * heapMib), undefined, { ref: false })
    const isBusy = performance.eventLoopUtilization(before).utilization > BUSY_UTILIZATION
    const hasGrown = heldBytes() > collectedBytes + (isBusy ? BUSY_GROWTH_BYTES : GROWTH_BYTES)
    // A second collection frees what was still in use during the first.
    if (hasGrown || (hadGrown && !isBusy)) {
      await collectGarbage()
      await sleep(SWEEP_MS, undefined, { ref: false })
      collectedBytes = heldBytes()
    }
    hadGrown = hasGrown || (hadGrown && isBusy)
    await trimAllocator()
  }
}

/**
 * Returns unused memory to the system now, unless that has just been done. It is for garbage that arises faster than
 * `releaseMemoryPeriodically` would remove it, and affects the whole process.
 */
export async function releaseMemorySoon(): Promise<void> {
  if (isReleasing) return
  isReleasing = true
  try {
    const startMs = performance.now()
    await collectGarbage()
    await sleep(Math.max(URGENT_SWEEP_MS, performance.now() - startMs), undefined, { ref: false })
    await trimAllocator()
  } finally {
    isReleasing = false
  }
}

/** The size of the old generation and of all buffers, dead or alive. */
function heldBytes(): number {
  const old = v8.getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith('new_'))
  return old.reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().arrayBuffers)
}

/** Runs a full collection. A measurement is Node's only way to start an incremental one; `gc()` would block. */
export function collectGarbage(): Promise<unknown> {
  // Node's warning that the function is experimental would be a stray line among the JSON logs.
  const emitWarning: unknown = Reflect.get(process, 'emitWarning')
  process.emitWarning = () => undefined
  try {
    return measureMemory({ execution: 'eager' })
  } finally {
    Reflect.set(process, 'emitWarning', emitWarning)
  }
}

/** Returns the pages of freed buffers to the system. Concurrent calls share one pass. */
export function trimAllocator(): Promise<void> {
  return (trimming ??= trim().finally(() => (trimming = undefined)))
}

async function trim(): Promise<void> {
  try {
    await callLibcInBackground('malloc_trim', 0n)
  } catch {
    // Only glibc has this function. The allocators of musl and macOS return free pages on their own.
  }
}
