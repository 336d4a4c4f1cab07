import type { Bucket } from './buckets.ts'
import type {
  DatabaseExport,
  DefragmentStep,
  ExportFormat,
  ExportOptions,
  KnownChecksum,
  PageCache,
  RowCursor,
  RowVisitor,
} from './backend.ts'
import type { BackendError } from './error.ts'
import type { RowBatch } from './row-batch.ts'

export interface StoreReader {
  /** @see Backend.peek */
  peek(bucket: Bucket, key: Uint8Array, readsAhead?: boolean): Uint8Array | undefined
  /** @see RowReader.scan */
  scan(
    bucket: Bucket,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: RowVisitor,
    known?: KnownChecksum,
  ): void
  /** Implemented if the store has something faster than repeated scans. @see RowReader.allRows */
  allRows?(bucket: Bucket): RowCursor
  /** Returns a faster reader, whose `allRows` has only the keys and the lengths of the values, and does not verify them. */
  outline?(): StoreReader
}

export interface StoreSnapshot extends StoreReader {
  close(): void
}

/** A data file that can replace the store's own. */
export interface StoreReplacement extends StoreReader {
  /** A no-op once the file is installed. */
  close(): Promise<void>
}

/**
 * Upper bound on the ratio of page bytes to row bytes, for new rows. Rows of just over a third of a page reach it:
 * when a third one arrives, LMDB's split leaves the first alone on its page.
 */
export const PAGE_OVERHEAD_MAX = 3

/**
 * The durable storage under a `BufferedBackend`: LMDB, or a simulated disk in tests.
 *
 * The backend runs at most one of `commit`, `defragment`, `export`, `install`, `moveTo`, `link` and `close` at a time.
 */
export interface RowStore extends StoreReader {
  /**
   * Commits a batch atomically and durably. Readers may see it before the promise resolves. The caller must not
   * modify the batch until then. A commit that fails with a full disk (`isDiskFull`) has no effect.
   */
  commit(batch: RowBatch): Promise<void>
  snapshot(): StoreSnapshot
  /** @see Backend.pageCache */
  readonly pageCache?: PageCache | undefined
  /** True if not implemented. @see Backend.hasChecksums */
  hasChecksums?(): boolean
  /** @see Backend.corrupt */
  corrupt(what: string): BackendError
  /** @see Backend.size */
  size(): number
  /** Returns the `size` beyond which the store should not be given new data. Unlimited if not implemented. */
  sizeMax?(): number
  /** @see Backend.reclaimableBytes */
  reclaimableBytes(): number
  defragment(onStep: (step: DefragmentStep) => void, signal?: AbortSignal): Promise<void>
  /**
   * Pins the rows before it returns, and exports them on another thread while commits go on. If not implemented, the
   * backend exports a snapshot on the calling thread.
   */
  export?(format: ExportFormat, options: ExportOptions): Promise<DatabaseExport>
  /** Opens another data file, in addition to the store's own. @throws BackendError */
  openReplacement(path: string): StoreReplacement
  /**
   * Replaces the store's data file, and resolves when the replacement is durable.
   *
   * @param swapped called synchronously when reads switch to the new file
   */
  install(replacement: StoreReplacement, swapped: () => void): Promise<void>
  /** @see Backend.moveTo */
  moveTo(path: string): Promise<void>
  /** @see Backend.link */
  link(path: string): Promise<void>
  close(): Promise<void>
}
