import type { Backend, PageCache } from '@etcd-ts/backend'
import type { Clock, Wait } from '@etcd-ts/platform'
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
}

/** A row, and the id of its key in the index. */
export type KeyRow = RowPlace & { readonly id: number }

export interface ColdRowsOptions {
  readonly backend: Backend
  readonly clock: Clock
  /** Called when a read has waited for rows that were not in the page cache. The first few may go unnoticed. */
  onColdRead?(waitedMs: number): void
}

/**
 * Keeps the member's thread from waiting for cold rows: those that are not in the page cache. A task that meets one yields a
 * `prefetch`, and a synchronous reader gives way to a task. No result depends on any of this.
 *
 * Checking a row costs several times as much as reading a cached one. So rows are checked only on credit: for as much time as
 * reads have lately waited for the disk. See docs/internals/decisions/0035-cold-reads.md.
 */
export class ColdRows {
  readonly #options: ColdRowsOptions
  readonly #cache: PageCache | undefined
  readonly #key = new Uint8Array(TOMBSTONE_BYTES)
  #creditMs = 0
  #reader: 'request' | 'write' | 'synchronous' = 'request'
  #blockedMs = 0
  #untimedReads = 0
  /** When the current read began, or -1 if it is not timed. */
  #startMs = -1
  #diskReads: number

  constructor(options: ColdRowsOptions) {
    this.#options = options
    this.#cache = options.backend.pageCache
    this.#diskReads = this.#cache?.diskReads() ?? 0
  }

  /** If false, no row counts as cold. */
  get areLikely(): boolean {
    return this.#creditMs > 0
  }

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

  startRead(): void {
    this.#untimedReads = (this.#untimedReads + 1) % READS_PER_SAMPLE
    const isTimed = (this.#untimedReads === 0 || this.areLikely) && this.#cache !== undefined
    this.#startMs = isTimed ? this.#options.clock.monotonicMs() : -1
  }

  endRead(): void {
    if (this.#startMs < 0) return
    const tookMs = this.#options.clock.monotonicMs() - this.#startMs
    if (tookMs < SLOW_READ_MS) return
    // A read is also slow if its row is large, or the thread was descheduled.
    const before = this.#diskReads
    this.#diskReads = this.#cache!.diskReads()
    if (this.#diskReads === before) return
    this.#blockedMs += tookMs
    this.#waited(tookMs)
  }

  #waited(tookMs: number): void {
    this.#creditMs = Math.min(this.#creditMs + tookMs, CREDIT_MS_MAX)
    this.#options.onColdRead?.(tookMs)
  }

  /** Like `areLikely`, for a caller that then takes a slower way. That uses up credit, so it ends even if no row is checked. */
  takeCredit(): boolean {
    if (!this.areLikely) return false
    this.#creditMs -= CHECK_MS
    return true
  }

  has(main: number, sub: number): boolean {
    if (this.#reader !== 'request') return this.#reader === 'write' && this.isPauseDue
    return this.takeCredit() && !this.#cache!.has(lookupKey(this.#key, main, sub))
  }

  /** @param upcoming returns the row that `has` found cold, and those that the reader needs after it */
  prefetch(upcoming: () => readonly RowPlace[]): Wait {
    return async (signal) => {
      const { clock } = this.#options
      const keys = upcoming()
        .slice(0, PREFETCH_ROWS)
        .map(({ main, sub }) => lookupKey(new Uint8Array(TOMBSTONE_BYTES), main, sub))
      const startMs = clock.monotonicMs()
      await this.#cache!.prefetch(keys, signal)
      if (signal?.aborted === true) return
      this.#waited(clock.monotonicMs() - startMs)
      // On macOS and ZFS, a row that has been read does not show as cached. The reader must not wait again for each of its rows.
      if (!this.#cache!.has(keys[0]!)) this.#creditMs = 0
    }
  }
}

/** Returns the rows that the index has collected, from position `at` on. */
export function rowsFrom(ids: number[], mains: number[], subs: number[], at: number): KeyRow[] {
  return ids.slice(at).map((id, i) => ({ id, main: mains[at + i]!, sub: subs[at + i]! }))
}

/** The key of a put is a prefix of the key that a deletion would have in its place, so this finds either. */
function lookupKey(out: Uint8Array, main: number, sub: number): Uint8Array {
  writeTombstoneKey(out, 0, main, sub)
  return out
}
