import type { Borrowed, TaskSignal } from '@etcd-ts/platform'
import type { Bucket } from './buckets.ts'
import type { BackendError } from './error.ts'

/** The maximum key length: about half of LMDB's own limit with 4 KiB pages, the smallest page size in use. */
export const KEY_BYTES_MAX = 1024
/**
 * The maximum key length in `authUsers` and `authRoles`, which is bbolt's. `put`, `delete`, `get`, `range` and exports
 * handle such keys. `scan` and `allRows` show their rows as they are stored: see `long-keys.ts`.
 */
export const LONG_KEY_BYTES_MAX = 32_768

/** A key and its value, both owned by the caller. */
export type Row = readonly [key: Uint8Array, value: Uint8Array]

/**
 * Receives one row of a scan. The key and value are views, valid until the visitor returns or calls the backend. The
 * backend must not be written to during a scan.
 *
 * @param stored given if the row comes from a file with checksums
 * @returns false to stop the scan
 */
export type RowVisitor = (key: Borrowed, value: Borrowed, stored?: StoredRow) => boolean

/** The current row of a scan. */
export interface StoredRow {
  readonly checksum: number
  /** @see RowCursor.place */
  readonly place: number | undefined
  /** Whether `KnownChecksum` has spared reading the value. */
  readonly isUnread: boolean
  /** Extends a CRC-32C over the key and the value, from the row's checksum alone. */
  extendCrc(crc: number): number
}

/**
 * A scan asks this before it reads a value that has pages of its own. It may ask more than once, and need not visit the row.
 * Neither argument is verified.
 *
 * @returns the row's checksum, if an earlier read has verified a row with this key and place. The value is then not
 *   read, and the visitor gets an empty one
 */
export interface KnownChecksum {
  (key: Borrowed, place: number): number | undefined
  /** Guesses whether a later row will be known, so that only the others are read ahead. The key is not verified. */
  readonly expects?: (key: Borrowed) => boolean
}

/**
 * Iterates over rows in key order without allocating per row. After `next`, the key is `bytes[keyAt, valueAt)` and
 * the value is `bytes[valueAt, end)`. Both are valid until the next call.
 */
export interface RowCursor {
  readonly bytes: Borrowed
  readonly keyAt: number
  readonly valueAt: number
  readonly end: number
  /** The checksum that is stored with the row, if the cursor reads a file that has them. */
  readonly checksum?: number | undefined
  /**
   * If the value has pages of its own, 32 bits that stand for its first page and its length. They tell the row from one
   * whose key has been corrupted into the same. A defragmentation changes them.
   */
  readonly place?: number | undefined
  /** Advances to the next row. @returns false at the end */
  next(): boolean
  close(): void
}

/**
 * Keys are ordered by unsigned byte value, and a prefix sorts before its extensions.
 *
 * A corrupt row is never returned: the read throws BackendError `corruptFile`. So does a read of a whole bucket that
 * lacks rows. Only the caller can tell whether a row that it looks up, or a part of a bucket, is missing.
 */
export interface RowReader {
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined
  /**
   * Calls `visit` for each row in `[from, to)`, in key order, until it returns false.
   *
   * @param to undefined for no upper bound
   */
  scan(
    bucket: Bucket,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: RowVisitor,
    known?: KnownChecksum,
  ): void
  /**
   * Returns a cursor positioned before the first row. This is the fastest way to read a whole bucket. The caller may
   * yield between rows and must close the cursor. A row that is modified concurrently appears in either its old or
   * its new state.
   */
  allRows(bucket: Bucket): RowCursor
  /** Returns copies of all rows in `[from, to)`. Only for buckets that are known to be small. */
  range(bucket: Bucket, from?: Uint8Array, to?: Uint8Array): Row[]
}

/** Row-level writes, implemented by both a backend and a bbolt file. */
export interface RowEditor extends Pick<RowReader, 'get'> {
  /** Returns all rows of a bucket that is known to be small. */
  range(bucket: Bucket): Row[]
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void
  delete(bucket: Bucket, key: Uint8Array): void
}

/** A read view that is isolated from later writes. The data file cannot reuse its pages until it is closed. */
export interface BackendSnapshot extends RowReader {
  close(): void
}

export interface ExportOptions {
  /**
   * Reuses the memory of chunks, so each is valid only until the next is requested. Otherwise a large export produces
   * enough garbage to stall the consumer. Default: false
   */
  readonly lendsChunks?: boolean
  /** Does not read ahead, which leaves most of a slow disk to the WAL and to requests. Default: false */
  readonly isBackground?: boolean
}

/** `bbolt` is the file in which etcd's members and tools exchange state. `rows` is the stream of `row-stream.ts`. */
export type ExportFormat = 'bbolt' | 'rows'

/** A point-in-time copy of a backend. */
export interface DatabaseExport {
  readonly format: ExportFormat
  /** Known only for a bbolt file. */
  readonly sizeBytes: number | undefined
  /** For a stream of rows, the size of the data file that they come from. */
  readonly fileBytes?: number
  /**
   * Streams the copy in chunks of at most 128 KiB, or 512 KiB for rows, which the consumer owns unless `lendsChunks` is set.
   * May be called once. Encoding runs only a few chunks ahead of the consumer. Ending the iteration early closes the export.
   *
   * @throws BackendError `corruptFile`, `transferFailed` or `closed` during iteration; the copy is then incomplete
   */
  chunks(): AsyncIterable<Uint8Array>
  /** Releases the pinned rows, whether or not they were read. */
  close(): void
}

export interface BboltExport extends DatabaseExport {
  readonly sizeBytes: number
}

/** A second open data file, which `Backend.install` can make the live one. */
export interface BackendReplacement extends RowReader {
  /** Closes the file without removing it. A no-op once it is installed. */
  close(): Promise<void>
}

/** Space for a row that the caller will write; see `Backend.reserve`. */
export interface RowSlot {
  readonly bytes: Buffer
  readonly keyAt: number
  readonly keyLength: number
  readonly valueAt: number
  readonly valueLength: number
}

/**
 * Tells whether rows of the bucket `key` can be read without waiting for the disk. A key also stands for a row whose key is a
 * prefix of it. All of this is only a hint.
 */
export interface PageCache {
  /** Takes 10 to 20 µs. It ends the loan of `peek`, but not that of a scan. It is true for a row that does not exist. */
  has(key: Uint8Array): boolean
  /** Reads rows into the cache on other threads: the first, and as many of the others as fit into about a MiB. */
  prefetch(keys: readonly Uint8Array[], signal?: TaskSignal): Promise<void>
  /** Returns a number that changes whenever the process reads from a disk. */
  diskReads(): number
}

/** Writes the next few thousand rows of a change through `reserve`. @returns whether more remain */
export type DeferredTombstones = (reserve: Backend['reserve']) => boolean

/** The steps of a defragmentation, in order. A crash after any of them leaves a complete data file. */
export type DefragmentStep = 'synced' | 'opened' | 'renamed' | 'finished'

/**
 * Ordered buckets of rows, with one writer and many readers.
 *
 * Writes are buffered and committed in batches, but are visible to reads immediately. Batches commit atomically and
 * in order, so after a crash the file holds a prefix of them. The commit hook runs just before a batch is closed and
 * can add rows that describe it, such as the consistent index, which therefore always matches the data.
 */
export interface Backend extends RowReader {
  /** Copies both `key` and `value`. */
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void
  /**
   * A zero-copy `put`. The caller must fill the slot with the key and value before its next call to the backend, and
   * must not modify them afterwards. The slot's memory is reused once its batch is committed.
   */
  reserve(bucket: Bucket, keyLength: number, valueLength: number): RowSlot
  /** Deleting an absent key is not an error. */
  delete(bucket: Bucket, key: Uint8Array): void
  /**
   * Starts an atomic change that spans several batches. It may only add rows to `bucket`, with keys at or above
   * `from`. Snapshots and exports hide those rows until `endChange`, and after a crash they are removed when the
   * backend is reopened. Other writes take effect immediately.
   */
  beginChange(bucket: Bucket, from: Uint8Array): void
  /**
   * Completes the change, atomically with the other writes of this event-loop iteration.
   *
   * @param deferred produces the remaining rows. It is called once per batch, and its rows are committed before any write
   *   that follows this call. Each row becomes readable when it is produced
   */
  endChange(deferred?: DeferredTombstones): void
  /**
   * Like `get`, but returns a view that is valid until the next call to the backend.
   *
   * @param readsAhead a hint that the rows just after this one will be read next. Default: false
   */
  peek(bucket: Bucket, key: Uint8Array, readsAhead?: boolean): Borrowed | undefined
  /** Undefined if reads never wait. */
  readonly pageCache?: PageCache | undefined

  /** The hook runs just before each batch is closed, and its writes join that batch. If it returns a promise, the commit waits for it. */
  setCommitHook(hook: () => unknown): void
  /**
   * Closes the current batch and resolves once all earlier writes are durable. After any commit has failed, it
   * rejects with BackendError `writeFailed`.
   */
  commit(): Promise<void>
  /** Returns a view that includes all earlier writes. */
  snapshot(): Promise<BackendSnapshot>

  /** False for formats 1 and 2, until the data file is defragmented. */
  hasChecksums(): boolean
  /** Reports that rows which the caller has written are missing. @returns the error to throw */
  corrupt(what: string): BackendError

  /** Returns the size of the data file in bytes, up to its high-water mark. */
  size(): number
  /** Estimates by how much `defragment` would reduce `size`. The first call after a commit reads a few hundred pages. */
  reclaimableBytes(): number
  /**
   * Returns the `rowBytes` of the committed rows in all buckets but `key`. That one is counted by its owner, which
   * reads it at startup anyway and knows the size of each row that it deletes.
   */
  metadataBytes(): number
  /**
   * Returns how many more bytes of rows the process's address space is certain to hold, allowing for buffered writes.
   * Commits fail somewhat below zero. Deleting rows does not raise it, but a defragmentation does.
   */
  roomBytes(): number
  /** Returns the bytes of rows that the address space is certain to hold in a new file, whatever their sizes. */
  capacity(): number
  /** Returns the number of written bytes that are not yet durable. */
  pendingBytes(): number
  /** Whether the writes that are not yet durable take more memory than `pendingBytesMax`. */
  isBacklogged(): boolean
  /** Backpressure: resolves once `isBacklogged` is false. */
  drained(): Promise<void>

  /**
   * Rewrites all rows into a new, densely packed data file. Reads and buffered writes continue, but commits wait
   * until it is done.
   *
   * @param signal abandons a copy that is still being written, which fails the call with `closed`
   * @throws BackendError `writeFailed` if it is unknown which file would survive a crash. After any other error, such
   *   as a full disk, the old file stays in use
   */
  defragment(onStep?: (step: DefragmentStep) => void, signal?: AbortSignal): Promise<void>
  /**
   * Exports the current rows as a bbolt file. The commit hook runs before this call returns, so the export is
   * consistent with any state that the caller reads synchronously. Later writes are excluded. Commits are held back
   * until the rows are pinned, and the data file cannot reuse their pages until the export is closed.
   *
   * @throws BackendError `transferFailed`, `writeFailed`, `replaced` or `closed`
   * @see docs/internals/formats/bbolt.md
   */
  exportBbolt(options?: ExportOptions): Promise<BboltExport>
  /** Like `exportBbolt`, in the cheaper format that only `importRows` reads. */
  exportRows(options?: ExportOptions): Promise<DatabaseExport>

  /**
   * Opens an imported data file on the same file system, without affecting the live one.
   *
   * @throws BackendError if the file is missing or cannot be opened
   */
  openReplacement(path: string): BackendReplacement
  /**
   * Replaces the live data file. Reads see the old rows until `swapped` is called, and the new rows from then on. The
   * caller must not write in between. Uncommitted writes are discarded, and pending `commit` calls resolve when the
   * new file is durable. Existing snapshots and exports stay valid.
   *
   * The swap is an atomic rename. After a crash, the live name refers to one complete file; if that is the old one,
   * the new file is still under its own name.
   *
   * @param replacement a result of `openReplacement`, or the path of a data file
   * @param swapped runs synchronously with the swap, so that the caller can replace its in-memory state atomically
   * @throws BackendError `writeFailed` if it is unknown which file would survive a crash. After any other error
   *   nothing has changed
   */
  install(replacement: BackendReplacement | string, swapped?: () => void): Promise<void>
  /**
   * Renames the live data file within its directory, atomically and durably. No export may be open.
   *
   * @throws BackendError `writeFailed` if it is unknown which name would survive a crash
   */
  moveTo(path: string): Promise<void>

  /** Gives the live data file a second name in its directory, replacing any file there. It keeps that name after an `install`. */
  link(path: string): Promise<void>

  close(): Promise<void>
  /** Closes the data file and discards buffered writes. Use it when they may contain a partial change. */
  abandon(): Promise<void>
}
