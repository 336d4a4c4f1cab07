import v8 from 'node:v8'
import { type Clock, systemClock } from '../clock.ts'
import { type Collect, exposeCollector } from './short-lived-buffers.ts'

/** The pause grows with the heap, and beyond this it would usually cause an election. */
const HEAP_BYTES_MAX = 256 * 1024 * 1024
/** The least time between two pauses, as a multiple of the first, so that heartbeats get through. */
const REST_PER_PAUSE = 5
/** Pauses take at most this share of the time, of which `SAVED_MS_MAX` can be saved up for a burst. */
const PAUSED_SHARE = 1 / 50
const SAVED_MS_MAX = 60_000

let collect: Collect | undefined
let restUntilMs = 0
/** The time up to which the share has been spent. */
let spentUntilMs = -Infinity

/**
 * Runs a blocking collection, as the last resort before the kernel ends the process. An incremental one may take seconds
 * under load, and V8 keeps the pages that it frees.
 *
 * @returns false if the heap is too large for that, or the last pause is too recent
 */
export function shrinkHeap(clock: Pick<Clock, 'monotonicMs'> = systemClock): boolean {
  const startMs = clock.monotonicMs()
  if (startMs < restUntilMs || v8.getHeapStatistics().used_heap_size > HEAP_BYTES_MAX) return false
  collect ??= exposeCollector()
  // Node 20 takes these options for a minor collection.
  if (Number.parseInt(process.versions.node) < 22) collect()
  else collect({ type: 'major', flavor: 'last-resort' })
  const endMs = clock.monotonicMs()
  const pauseMs = endMs - startMs
  spentUntilMs = Math.max(spentUntilMs, startMs - SAVED_MS_MAX) + pauseMs / PAUSED_SHARE
  restUntilMs = Math.max(spentUntilMs, endMs + pauseMs * REST_PER_PAUSE)
  return true
}
