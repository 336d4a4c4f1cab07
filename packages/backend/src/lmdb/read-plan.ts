/** How much is read ahead of a request or a scan, and in which pieces. See docs/internals/decisions/0035-cold-reads.md. */
import { pageCacheBytes, systemClock } from '@etcd-ts/platform'

/** The bytes `[start, end)` of a file. */
export type Span = [start: number, end: number]

/** How many reads are started together. They keep a network volume busy, and a sync of the WAL may have to queue behind them. */
export const READS_AT_ONCE = 4
/** The most that one read takes. */
export const BLOCK_BYTES = 128 * 1024
/** A read passes over a gap of this size, such as the end of a value's last page, a leaf and a branch. */
const GAP_BYTES = 12 * 1024
/** The WAL and the program need some of the page cache too. */
const CACHE_SHARE = 0.8
const MEASURED_FOR_MS = 1000

let cacheBytes = 0
let measuredMs = -Infinity

/** Whether the page cache can keep a whole file now. What is read without being needed yet is then not wasted. */
export function fitsIntoCache(fileBytes: number): boolean {
  const nowMs = systemClock.monotonicMs()
  if (nowMs - measuredMs > MEASURED_FOR_MS) [cacheBytes, measuredMs] = [pageCacheBytes(), nowMs]
  return fileBytes <= CACHE_SHARE * cacheBytes
}

export function follows([, end]: Span, start: number): boolean {
  return start >= end && start <= end + GAP_BYTES
}

/** Turns the spans that a reader needs into reads: of the whole blocks around them, or else of nothing more than them. */
export class ReadPlan {
  readonly reads: Span[] = []
  readonly #planned: Set<number>
  readonly #takesBlocks: boolean

  /** @param planned the starts of what the reader's plans have covered, which is left out. This plan adds its own */
  constructor(planned: Set<number>, takesBlocks: boolean) {
    this.#planned = planned
    this.#takesBlocks = takesBlocks
  }

  add([start, end]: Span): void {
    for (let at = this.#takesBlocks ? start - (start % BLOCK_BYTES) : start; at < end; at += BLOCK_BYTES) {
      if (this.#planned.has(at)) continue
      this.#planned.add(at)
      const to = this.#takesBlocks ? at + BLOCK_BYTES : Math.min(at + BLOCK_BYTES, end)
      const last = this.reads.at(-1)
      if (last !== undefined && follows(last, at) && to - last[0] <= BLOCK_BYTES) last[1] = to
      else this.reads.push([at, to])
    }
  }
}
