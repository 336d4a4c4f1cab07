import v8 from 'node:v8'
import { type Collect, exposeCollector } from './short-lived-buffers.ts'

/** The pause grows with the heap, and beyond this it would usually cause an election. */
const HEAP_BYTES_MAX = 256 * 1024 * 1024
/** The time between two pauses, as a multiple of the first. */
const REST_PER_PAUSE = 5

let collect: Collect | undefined
let restUntilMs = 0

/**
 * Runs a blocking collection, as the last resort before the kernel ends the process. An incremental one may take seconds
 * under load, and V8 keeps the pages that it frees.
 *
 * @returns false if the heap is too large for that, or the last pause is too recent
 */
export function shrinkHeap(): boolean {
  const startMs = performance.now()
  if (startMs < restUntilMs || v8.getHeapStatistics().used_heap_size > HEAP_BYTES_MAX) return false
  collect ??= exposeCollector()
  // Node 20 takes these options for a minor collection.
  if (Number.parseInt(process.versions.node) < 22) collect()
  else collect({ type: 'major', flavor: 'last-resort' })
  const endMs = performance.now()
  restUntilMs = endMs + (endMs - startMs) * REST_PER_PAUSE
  return true
}
