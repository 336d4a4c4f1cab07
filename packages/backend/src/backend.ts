import type { Bucket } from './buckets.ts'

/** Longest key of a row. It is about half of LMDB's own limit with pages of 4 KiB, the smallest size in use. */
export const KEY_BYTES_MAX = 1024

/** A key and its value. The receiver owns both. */
export type Row = readonly [key: Uint8Array, value: Uint8Array]

/**
 * Receives one row of a scan. Key and value are views: they are valid until the call returns or calls the backend. Nobody may
 * write to the backend before the scan has ended.
 *
 * @returns false to end the scan
 */
export type RowVisitor = (key: Uint8Array, value: Uint8Array) => boolean

/**
 * Goes through rows in the order of their keys, and makes no object for each. After `next`, the key of the row is
 * `bytes[keyAt, valueAt)`, and its value is `bytes[valueAt, end)`. Both are valid until the next call.
 */
export interface RowCursor {
  readonly bytes: Uint8Array
  readonly keyAt: number
  readonly valueAt: number
  readonly end: number
  /** Goes to the next row. @returns false when there is none */
  next(): boolean
  close(): void
}

/** Reads rows. Keys are ordered by their unsigned bytes, and a prefix comes before longer keys. */
export interface RowReader {
  /** Returns the value of `key`, which the caller owns, or undefined. */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined
  /**
   * Calls `visit` for each row of `[from, to)`, in the order of their keys, until it returns false.
   *
   * @param to exclusive; undefined for no end
   */
  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor): void
  /**
   * Returns a cursor before the first row, the fastest way to read a whole bucket. The caller closes it, and may do other work in
   * between. Of rows that change meanwhile, it shows the old or the new state.
   */
  allRows(bucket: Bucket): RowCursor
  /** Returns all rows of `[from, to)` at once, for buckets that are known to be small. */
  range(bucket: Bucket, from?: Uint8Array, to?: Uint8Array): Row[]
}

/** Changes rows one by one, in a backend or in a file. */
export interface RowEditor extends Pick<RowReader, 'get'> {
  /** Returns all rows of a bucket that is known to be small. */
  range(bucket: Bucket): Row[]
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void
  delete(bucket: Bucket, key: Uint8Array): void
}

/** A view that later writes do not change. The data file keeps its old pages until the view is closed. */
export interface BackendSnapshot extends RowReader {
  close(): void
}

export interface ExportOptions {
  /**
   * Whether a piece is valid only until the next one is asked for, so that its memory is used again. The garbage of a large file would
   * hold the reader up. Default: false
   */
  readonly lendsChunks?: boolean
}

/** All rows of a backend at one moment, as a bbolt file, the format that members and tools of etcd exchange. */
export interface BboltExport {
  readonly sizeBytes: number
  /**
   * Returns the file from its first byte to its last, in pieces of at most 128 KiB that the receiver owns, unless they are lent.
   * Call it once. Only a few pieces are made ahead of the reader, and a reader that stops early closes the export.
   *
   * @throws BackendError `transferFailed` or `closed`, during the iteration: the file is then incomplete
   */
  chunks(): AsyncIterable<Uint8Array>
  /** Releases the rows, whether they were read or not. */
  close(): void
}

/** A data file that is open beside the live one, to replace it. */
export interface BackendReplacement extends RowReader {
  /** Closes the file and leaves it where it is. Does nothing once it is installed. */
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

/** Makes the next few thousand rows of a change, with the function that it is given. @returns whether there are more */
export type DeferredTombstones = (reserve: Backend['reserve']) => boolean

/** The steps of a defragmentation, in order. A crash after any of them leaves a complete data file. */
export type DefragmentStep = 'copied' | 'synced' | 'opened' | 'renamed' | 'finished'

/**
 * Stores rows in ordered buckets, with one writer and many readers.
 *
 * Writes are buffered and reach the disk in batches, but every read sees them at once. A batch is committed as a whole: after a
 * crash the file holds all batches up to some moment, and never a part of one. Just before a batch is closed, the commit hook
 * can add rows that describe it, such as the consistent index. So these rows always fit the others.
 */
export interface Backend extends RowReader {
  /** Stores a copy of `value` under a copy of `key`. */
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void
  /**
   * Does the same as `put`, without copies. The caller writes key and value into the slot before it calls the backend again,
   * and never changes them after that. The slot's bytes stay valid for as long as anything refers to them.
   */
  reserve(bucket: Bucket, keyLength: number, valueLength: number): RowSlot
  /** Removes `key`, whether it exists or not. */
  delete(bucket: Bucket, key: Uint8Array): void
  /**
   * Begins a change that is too large for one batch: it writes new rows of `bucket`, all of them from the key `from` on. Until
   * `endChange`, views and exports leave them out. If the program ends before that, the rows are gone when the backend is opened
   * again. Other writes count at once.
   */
  beginChange(bucket: Bucket, from: Uint8Array): void
  /**
   * Ends the change. The rows that are written in the same turn of the event loop count from the same moment on.
   *
   * @param late makes rows that are still missing. It is called whenever some of them can be committed, before everything that is
   * written after this call. Reads see each row once it is made
   */
  endChange(late?: DeferredTombstones): void
  /** Does the same as `get`, but returns a view that is valid until the next call of the backend. */
  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined

  /** Sets the function that is called just before each batch is closed. The rows that it writes belong to that batch. */
  setCommitHook(hook: () => void): void
  /**
   * Closes the batch and resolves once everything written so far is durable.
   *
   * @returns a promise that rejects with a BackendError `writeFailed` once a commit has failed
   */
  commit(): Promise<void>
  /** Returns a view of everything written so far. */
  snapshot(): Promise<BackendSnapshot>

  /** Returns the size of the data file in bytes, up to the last page that was ever used. */
  size(): number
  /** Estimates `size` after a defragmentation: without the free pages, and with the rows in full pages. */
  sizeInUse(): number
  /**
   * Estimates `size` after everything written so far is committed; rather a little too much than too little.
   *
   * @param limit a rough estimate will do if it is below this, and takes less time
   */
  sizeProjected(limit?: number): number
  /**
   * Returns the `size` up to which the backend should get new data, given the address space of the process. Some way beyond it,
   * commits fail. A defragmentation or an installation may change it.
   */
  capacity(): number
  /** Returns how many written bytes are not durable yet. */
  pendingBytes(): number
  /** Resolves when `pendingBytes` is within the limit that the backend was opened with. */
  drained(): Promise<void>

  /**
   * Rewrites all rows into the full pages of a new data file. Reads and writes continue meanwhile; commits wait until the end.
   *
   * @throws BackendError `writeFailed` when nobody knows which file a crash would leave; after any other error, such as a full
   * disk, the old file stays in use
   */
  defragment(onStep?: (step: DefragmentStep) => void): Promise<void>
  /**
   * Exports the current rows as a bbolt file. The commit hook runs before this returns, so everything that the caller reads in
   * the same turn of the event loop fits the exported rows. Later writes are not among them. A few commits may have to wait
   * until the rows are pinned, and the data file keeps its old pages until the export is closed.
   *
   * @returns a promise that rejects with a BackendError `transferFailed`, `writeFailed`, `replaced` or `closed`
   * @see docs/internals/formats/bbolt.md
   */
  exportBbolt(options?: ExportOptions): Promise<BboltExport>

  /**
   * Opens another data file, which an import has made on the same file system. The live one stays in use.
   *
   * @throws BackendError when there is no such file, or it cannot be opened
   */
  openReplacement(path: string): BackendReplacement
  /**
   * Replaces the live data file. Until `swapped` is called, reads see the old rows; from then on they see the new ones.
   * Uncommitted writes belonged to the old rows and are dropped; `commit` calls that wait for them resolve when the new rows
   * are durable. Nobody may write between this call and `swapped`. Views and exports of the old rows stay valid.
   *
   * A crash at any moment leaves one of the two files, complete, under the live name. Until the new file is durable there, it
   * can still be found under its own name, unless it has the live name already.
   *
   * @param replacement a result of `openReplacement`, or the path of the data file
   * @param swapped runs in the turn in which the rows change, so that the caller can exchange copies that it keeps in memory
   * @throws BackendError `writeFailed` when nobody knows which file a crash would leave; any other error means that nothing
   * has changed
   */
  install(replacement: BackendReplacement | string, swapped?: () => void): Promise<void>

  /** Commits everything and closes the data file. */
  close(): Promise<void>
  /** Closes the data file without committing buffered writes, for when they may contain half of a change. */
  abandon(): Promise<void>
}
