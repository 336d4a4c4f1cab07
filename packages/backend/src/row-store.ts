import type { Bucket } from './buckets.ts'
import type { BboltExport, DefragmentStep, ExportOptions, RowCursor, RowVisitor } from './backend.ts'
import type { RowBatch } from './row-batch.ts'

/** Reads committed rows. */
export interface StoreReader {
  /** Returns the value as a view that is valid until the next call of the store, or undefined. */
  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined
  /** Does the same as `RowReader.scan`. */
  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor): void
  /** Does the same as `RowReader.allRows`, if there is a faster way than to scan. */
  allRows?(bucket: Bucket): RowCursor
}

/** Reads the committed rows of one moment. */
export interface StoreSnapshot extends StoreReader {
  close(): void
}

/** A data file that can replace the store's own. */
export interface StoreReplacement extends StoreReader {
  /** Closes the file. Does nothing once it is installed. */
  close(): Promise<void>
}

/** An export whose rows are pinned, but whose size is not known yet. */
export interface PinnedExport {
  readonly measured: Promise<BboltExport>
}

/**
 * Keeps the committed rows of a `BufferedBackend`. There is one for a real disk and one for a simulated disk.
 *
 * The backend runs at most one of `commit`, `defragment`, `pinExport`, `install` and `close` at a time.
 */
export interface RowStore extends StoreReader {
  /**
   * Makes a whole batch durable, or nothing of it. Readers see it when the promise resolves, or earlier. The caller does not
   * change the batch's bytes meanwhile.
   */
  commit(batch: RowBatch): Promise<void>
  /** Returns a view of the rows that are committed now. */
  snapshot(): StoreSnapshot
  /** Returns the size of the data file in bytes, up to the last page that was ever used. */
  size(): number
  /** Returns the `size` up to which the store should get new data. Without this method there is no limit. */
  capacity?(): number
  /** Returns `size` without the free pages. */
  sizeInUse(): number
  /** Estimates the unused bytes within the pages in use that `defragment` would free. Without this method there are none. */
  slackBytes?(): number
  defragment(onStep: (step: DefragmentStep) => void): Promise<void>
  /**
   * Begins an export on another thread, and resolves when the rows are pinned. If a store does not have this method, the
   * calling thread makes exports from a snapshot.
   */
  pinExport?(options: ExportOptions): Promise<PinnedExport>
  /** Opens another data file, in addition to the store's own. @throws BackendError */
  openReplacement(path: string): StoreReplacement
  /**
   * Replaces the store's data file, and resolves when that is durable.
   *
   * @param swapped is called in the turn from which on the store reads the new rows
   */
  install(replacement: StoreReplacement, swapped: () => void): Promise<void>
  close(): Promise<void>
}
