import type { Backend, PageCache, RowVisitor } from '@etcd-ts/backend'
import { type Borrowed, type Clock, DiskReadDetector, type Wait } from '@etcd-ts/platform'
import { TOMBSTONE_BYTES, writeTombstoneKey } from './revision-key.ts'

/** Timing all reads would add 5% to a list. */
const READS_PER_SAMPLE = 5
/** A shorter read has not waited for a disk. */
const SLOW_READ_MS = 0.05
/** About what it costs to ask whether a row is cached. */
const CHECK_MS = 0.02
const CREDIT_MS_MAX = 100
/** Writes pause whenever direct reads have waited for this long. */
const BLOCKED_MS_MAX = 5
/** The most rows that one prefetch takes. */
export const PREFETCH_ROWS = 64

export interface RowPlace {
  readonly main: number
  readonly sub: number
  /** The id of its key in the index. With it, a row that the `RowCache` has is never cold. */
  readonly id?: number
}

export type KeyRow = Required<RowPlace>

/** The rows that a reader needs, in order. Any array is one. `at` is called only while cold rows are likely. */
export interface RowList {
  readonly length: number
  /** @returns undefined if the reader needs no row at this position */
  at(position: number): RowPlace | undefined
}

/** The result of a synchronous read that has met a cold row. Try again after the wait. */
export interface Cold {
  readonly kind: 'cold'
  readonly wait: Wait
}

export interface ColdRowsOptions {
  readonly backend: Backend
  readonly clock: Clock
  /** Called when a read has waited for rows that were not in the page cache. The first few may go unnoticed. */
  onColdRead?(waitedMs: number): void
}

/**
 * Keeps the member's thread from waiting for cold rows: those that are not in the page cache. A read calls `waitFor` before each
 * row, and yields the wait or gives way to a task. A write reads directly, and calls `pause`. No result depends on any of this.
 *
 * Checking a row costs several times as much as reading a cached one. So rows are checked only on credit: for as much time as
 * reads have lately waited for the disk. `peek`, `scan` and `timed` measure that. Background scans bypass them, because their
 * waits say nothing about the rows that clients read. See docs/internals/decisions/0035-cold-reads.md.
 */
export class ColdRows {
  readonly #options: ColdRowsOptions
  readonly #isInRowCache: (row: RowPlace) => boolean
  readonly #cache: PageCache | undefined
  readonly #detector: DiskReadDetector
  readonly #key = new Uint8Array(TOMBSTONE_BYTES)
  #creditMs = 0
  #reader: 'request' | 'write' | 'synchronous' = 'request'
  #blockedMs = 0
  #untimedReads = 0

  constructor(options: ColdRowsOptions, isInRowCache: (row: RowPlace) => boolean) {
    this.#options = options
    this.#isInRowCache = isInRowCache
    this.#cache = options.backend.pageCache
    this.#detector = new DiskReadDetector(() => this.#cache?.diskReads() ?? 0)
  }

  // ---- reads

  /** If false, no row counts as cold. */
  get areLikely(): boolean {
    return this.#creditMs > 0
  }

  /**
   * @param countMax how many of the rows from `position` on the reader needs at most
   * @returns undefined unless the row at `position` is cold. The wait prefetches the next rows too
   */
  waitFor(rows: RowList, position: number, countMax = Infinity): Wait | undefined {
    if (!this.areLikely) return undefined
    const row = rows.at(position)
    if (row === undefined || !this.#isCold(row)) return undefined
    return this.#prefetch(row, rows, position + 1, Math.min(countMax, PREFETCH_ROWS))
  }

  /** Whether a read that cannot call `waitFor` must become a task. That is charged as a check, so it ends even if no row is checked. */
  tryDivertRead(): boolean {
    if (!this.areLikely) return false
    this.#creditMs -= CHECK_MS
    return true
  }

  #isCold(row: RowPlace): boolean {
    if (this.#isInRowCache(row)) return false
    if (this.#reader !== 'request') return this.#reader === 'write' && this.isPauseDue
    this.#creditMs -= CHECK_MS
    return !this.#cache!.has(lookupKey(this.#key, row))
  }

  #prefetch(first: RowPlace, rows: RowList, next: number, countMax: number): Wait {
    return async (signal) => {
      const { clock } = this.#options
      const upcoming = [first]
      for (let i = next; i < rows.length && upcoming.length < countMax; i++) {
        const row = rows.at(i)
        if (row !== undefined) upcoming.push(row)
      }
      const keys = upcoming.map((row) => lookupKey(new Uint8Array(TOMBSTONE_BYTES), row))
      const startMs = clock.monotonicMs()
      await this.#cache!.prefetch(keys, signal)
      if (signal?.aborted === true) return
      this.#waited(clock.monotonicMs() - startMs)
      // On macOS and ZFS, a row that has been read does not show as cached. The reader must not wait again for each of its rows.
      if (!this.#cache!.has(keys[0]!)) this.#creditMs = 0
    }
  }

  // ---- writes

  /**
   * Runs a read that does not wait for a prefetch. For a step of a write, every row counts as cold once a `pause` is due, which
   * ends the step. For a synchronous read, none does.
   */
  readAs<Result>(reader: 'write' | 'synchronous', read: () => Result): Result {
    this.#reader = reader
    try {
      return read()
    } finally {
      this.#reader = 'request'
    }
  }

  get isPauseDue(): boolean {
    return this.#blockedMs >= BLOCKED_MS_MAX
  }

  /** If one is due, returns a wait that only lets the event loop run. */
  pause(): Wait | undefined {
    if (!this.isPauseDue) return undefined
    this.#blockedMs = 0
    return () => Promise.resolve()
  }

  // ---- timed access to the bucket `key`

  /** @see Backend.peek */
  peek(key: Uint8Array, readsAhead: boolean): Borrowed | undefined {
    const startMs = this.#startRead()
    const row = this.#options.backend.peek('key', key, readsAhead)
    this.#endRead(startMs)
    return row
  }

  /** @see Backend.scan */
  scan(from: Uint8Array, to: Uint8Array, visit: RowVisitor): void {
    let startMs = this.#startRead()
    this.#options.backend.scan('key', from, to, (key, value) => {
      this.#endRead(startMs)
      if (!visit(key, value)) return false
      startMs = this.#startRead()
      return true
    })
  }

  /** Counts a step that uses the backend directly as one read. */
  timed(step: () => unknown): void {
    const startMs = this.#startRead()
    step()
    this.#endRead(startMs)
  }

  /** @returns the time, or -1 if this read is not timed */
  #startRead(): number {
    this.#untimedReads = (this.#untimedReads + 1) % READS_PER_SAMPLE
    const isTimed = (this.#untimedReads === 0 || this.areLikely) && this.#cache !== undefined
    return isTimed ? this.#options.clock.monotonicMs() : -1
  }

  #endRead(startMs: number): void {
    if (startMs < 0) return
    const tookMs = this.#options.clock.monotonicMs() - startMs
    // A read is also slow if its row is large, or the thread was descheduled.
    if (tookMs < SLOW_READ_MS || !this.#detector.poll()) return
    this.#blockedMs += tookMs
    this.#waited(tookMs)
  }

  #waited(tookMs: number): void {
    this.#creditMs = Math.min(this.#creditMs + tookMs, CREDIT_MS_MAX)
    this.#options.onColdRead?.(tookMs)
  }
}

/** The rows that the index has collected last, optionally only those that `isRead` accepts. */
export function collectedRows(
  { ids, mains, subs }: Readonly<Record<'ids' | 'mains' | 'subs', readonly number[]>>,
  isRead?: (id: number, main: number, sub: number) => boolean,
): RowList {
  return {
    length: ids.length,
    at: (i) =>
      isRead?.(ids[i]!, mains[i]!, subs[i]!) === false
        ? undefined
        : { id: ids[i]!, main: mains[i]!, sub: subs[i]! },
  }
}

/** The key of a put is a prefix of the key that a deletion would have in its place, so this finds either. */
function lookupKey(out: Uint8Array, { main, sub }: RowPlace): Uint8Array {
  writeTombstoneKey(out, 0, main, sub)
  return out
}
