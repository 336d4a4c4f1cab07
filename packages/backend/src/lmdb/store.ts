// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { existsSync, lstatSync, statSync } from 'node:fs'
// oxlint-disable-next-line no-restricted-imports -- as above
import { link } from 'node:fs/promises'
import { SystemDisk, isDiskFull, messageOf, removeFile, writeDurablyNow } from '@etcd-ts/platform'
import type {
  Backend,
  DatabaseExport,
  ExportFormat,
  DefragmentStep,
  ExportOptions,
  KnownChecksum,
  RowCursor,
  RowVisitor,
} from '../backend.ts'
import { type Bucket, bucketNames } from '../buckets.ts'
import { BufferedBackend, type BufferedBackendOptions } from '../buffered-backend.ts'
import { openCloser } from './closer-thread.ts'
import { ExportThread } from './export-thread.ts'
import { type Digest, encodeDigests } from '../checksums.ts'
import { BackendError, isCorruptFile } from '../error.ts'
import { emptyDataFile } from './builder.ts'
import { checkPages } from './check.ts'
import { commitFailure, isCorruption, probeRoom, transactionEnd, trueCause } from './failures.ts'
import { capacityOf, chooseMapBytes } from './map.ts'
import { LmdbFile } from './open.ts'
import { RowPages } from './row-pages.ts'
import { RowWriter } from './writing.ts'
import { discardCopyOnWriteLock, lmdbDisk, lockFileOf, newestHead, removeStrayLocks } from './file.ts'
import { draftOf, draftsOf, removeDatabase, replaceDatabase, writeDatabase } from './replace-database.ts'
import { rewriteRows } from './rewrite-thread.ts'
import { type PendingRow, REMOVED, type RowBatch } from '../row-batch.ts'
import { PAGE_OVERHEAD_MAX, type RowStore, type StoreReplacement, type StoreSnapshot } from '../row-store.ts'

/** Approximate upper bound on the page bytes that one row dirties, excluding the row itself. */
const PAGE_BYTES_PER_ROW = 8 * 1024
/** Allowance for the root pages and the free list. */
const COMMIT_BYTES = 4 * 1024 * 1024

export interface LmdbStoreOptions {
  /** False skips the sync after each commit, so data may be lost on power failure. Default: true */
  readonly isSynced?: boolean
  /** The bytes of rows that the file should be able to hold if address space is short. Default: as many as possible */
  readonly quotaBytes?: number
  /** @see CheckOptions.defersKeys */
  readonly defersKeys?: boolean
  /** Called whenever a read, commit, export or defragmentation finds the live file corrupt, before it fails. */
  onCorrupt?(this: void, error: BackendError): void
}

export interface LmdbBackendOptions extends BufferedBackendOptions, LmdbStoreOptions {
  /** The data file. It and its lock file are created if missing, but their directory must exist. */
  readonly path: string
}

/**
 * Verifies an LMDB file, opens a backend on it, and removes the leftovers of an interrupted defragmentation.
 *
 * @throws BackendError `bboltFile`, `foreignFile`, `corruptFile` or `noAddressSpace`
 * @see docs/internals/formats/backend.md
 */
export function openLmdbBackend(options: LmdbBackendOptions): Backend {
  return new BufferedBackend(new LmdbStore(options.path, options), options)
}

/**
 * Stores the rows of a backend in an LMDB file.
 *
 * Each commit is one LMDB transaction, which lmdb-js runs and syncs on its own thread before the promise resolves.
 * Reads run on the calling thread.
 */
export class LmdbStore implements RowStore {
  #path: string
  readonly #isSynced: boolean
  /**
   * The size to which any file of this store should be able to grow: what the quota may need, capped by what the
   * first file got.
   */
  readonly #wantedBytes: number
  readonly #defersKeys: boolean
  readonly #onCorrupt: (error: BackendError) => void
  #file: LmdbFile
  /** Those of the latest commit, or undefined without checksums. A stale meta page would roll the stored ones back. */
  #digests: Digest[] | undefined
  /** Computed on demand and cached until the next commit. */
  #size: number | undefined
  #reclaimableBytes: number | undefined
  /** Whether the last commit found the disk full. */
  #wasFull = false
  #isClosed = false

  readonly #exports = new Set<ExportThread>()
  readonly pageCache = new RowPages(() => this.#live())

  /** @throws BackendError when there is a file at `path` that cannot be opened */
  constructor(path: string, options: LmdbStoreOptions = {}) {
    const {
      isSynced = true,
      quotaBytes = Infinity,
      defersKeys = false,
      onCorrupt = () => undefined,
    } = options
    this.#defersKeys = defersKeys
    this.#onCorrupt = (error) => {
      error.isReported = true
      onCorrupt(error)
    }
    this.#path = path
    this.#isSynced = isSynced
    this.#wantedBytes = PAGE_OVERHEAD_MAX * quotaBytes
    this.#file = this.#open(path, () => {
      for (const draft of draftsOf(lmdbDisk, path)) lmdbDisk.unlink(draft)
      removeStrayLocks(path)
      // LMDB would create the file in place, where a power failure could leave a part of it. A symbolic link is kept.
      if ((lstatSync(path, { throwIfNoEntry: false })?.size ?? 0) === 0)
        writeDurablyNow(new SystemDisk({ isSynced }), path, emptyDataFile(), draftOf(path))
    })
    this.#adopt()
    this.#wantedBytes = Math.min(this.#wantedBytes, this.sizeMax())
  }

  /** Called when `#file` has become the live file. */
  #adopt(): void {
    this.#file.onCorrupt = this.#onCorrupt
    this.#digests = this.#file.hasChecksums ? this.#file.view.digests() : undefined
  }

  hasChecksums(): boolean {
    return this.#file.hasChecksums
  }

  corrupt(what: string): BackendError {
    return this.#file.corrupt(what)
  }

  /** Passes on an error of work that does not read through the map. */
  #reported(error: unknown): unknown {
    if (isCorruptFile(error)) this.#onCorrupt(error)
    return error
  }

  /** Verifies that the file is as the last commit left it. @returns a copy of its digests */
  #checkLatest(): Digest[] | undefined {
    if (this.#digests === undefined) return undefined
    this.#file.refresh()
    const stored = this.#file.view.digests()
    if (!encodeDigests(stored).equals(encodeDigests(this.#digests)))
      throw this.corrupt('its last commit is lost')
    return stored
  }

  #open(path: string, prepare: () => void = () => undefined): LmdbFile {
    try {
      prepare()
      checkPages(path, { defersKeys: this.#defersKeys })
      discardCopyOnWriteLock(path)
      return this.#map(path)
    } catch (error) {
      if (error instanceof BackendError) throw error
      const cause = trueCause(path, error, lmdbDisk.space(path).freeBytes < COMMIT_BYTES)
      const reason = isCorruption(cause) || String(cause).includes('MDB_') ? 'corruptFile' : 'openFailed'
      throw new BackendError(reason, `cannot open ${path}: ${String(cause)}`, { cause })
    }
  }

  /** Maps the live file or a replacement for it. */
  #map(path: string): LmdbFile {
    const mapBytes = chooseMapBytes(path, {
      fileBytes: statSync(path, { throwIfNoEntry: false })?.size ?? 0,
      wantedBytes: this.#wantedBytes,
      leavesRoomForCopy: path === this.#path,
    })
    return new LmdbFile(path, { noSync: !this.#isSynced, mapBytes })
  }

  peek(bucket: Bucket, key: Uint8Array, readsAhead?: boolean): Uint8Array | undefined {
    return this.#live().view.peek(bucket, key, readsAhead)
  }

  scan(
    bucket: Bucket,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: RowVisitor,
    known?: KnownChecksum,
  ): void {
    this.#live().view.scan(bucket, from, to, visit, known)
  }

  allRows(bucket: Bucket): RowCursor {
    return this.#live().allRows(bucket)
  }

  snapshot(): StoreSnapshot {
    return this.#live().snapshot()
  }

  /** Requests are still served for a moment after a failure has closed the backend. */
  #live(): LmdbFile {
    if (this.#isClosed) throw new BackendError('closed', 'the backend is closed')
    return this.#file
  }

  commit(batch: RowBatch): Promise<void> {
    return this.#file.besideReaders(() => this.#commit(batch))
  }

  async #commit(batch: RowBatch): Promise<void> {
    const sizeBytes = sizeAfter(batch, this.size())
    this.#file.checkFits(sizeBytes)
    // Each failed attempt costs as much as a commit, and LMDB prints it.
    if (this.#wasFull) await probeRoom(this.#path)
    const isTight = lmdbDisk.space(this.#path).freeBytes < sizeBytes - this.size()
    const { root, tables, hasChecksums } = this.#file
    const writer = new RowWriter()
    // This may throw, so it comes before the first write: lmdb-js would commit a part of the batch.
    const digests = this.#checkLatest()
    digests?.forEach((digest, bucket) => this.#seal(batch, bucket, digest, writer))
    // lmdb-js groups all writes of an event-loop iteration into one transaction.
    let first = digests && this.#file.putDigests(digests)
    tables.forEach((table, bucket) => {
      batch.forEach(bucket, (row) => {
        const written = writer.write(table, row, hasChecksums)
        first ??= written
      })
    })
    try {
      if (first !== undefined) await transactionEnd(root, first)
    } catch (error) {
      const failure = await commitFailure(this.#path, error, isTight)
      this.#wasFull = isDiskFull(failure)
      throw this.#reported(failure)
    }
    this.#wasFull = false
    this.#digests = digests
    this.#forgetLatest()
  }

  /** Computes the checksums of a bucket's rows in `batch`, and applies them to `digest`. */
  #seal(batch: RowBatch, bucket: number, digest: Digest, writer: RowWriter): void {
    const { view } = this.#file
    const keyOf = ({ bytes, keyAt, valueAt }: PendingRow): Uint8Array => bytes.subarray(keyAt, valueAt)
    // New revisions come after all stored rows, and need no lookup.
    let isPastEnd = false
    batch.forEach(bucket, (row) => {
      const isPut = row.valueLength !== REMOVED
      const old = isPastEnd ? undefined : view.storedChecksum(bucket, keyOf(row))
      if (old !== undefined) digest.remove(old)
      else if (!isPastEnd) {
        // The scan also verifies the lookup. A row that a write misses would stay, and agree with the digest.
        isPastEnd = true
        view.scan(bucketNames[bucket]!, keyOf(row), undefined, () => (isPastEnd = false))
      }
      if (isPut) digest.add(writer.seal(bucket, row))
    })
  }

  size(): number {
    return (this.#size ??= this.#file.extent().fileBytes)
  }

  sizeMax(): number {
    return capacityOf(this.#file.mapBytes)
  }

  reclaimableBytes(): number {
    return (this.#reclaimableBytes ??= this.#file.reclaimableBytes())
  }

  /** Drops what is known about the latest commit. */
  #forgetLatest(): void {
    this.#file.refresh()
    this.#size = undefined
    this.#reclaimableBytes = undefined
  }

  /**
   * Rewrites the rows into a temporary file and renames it, with its lock file, over the live one once it is durable.
   * The new file is opened before the rename, so reads are never without a file.
   */
  async defragment(onStep: (step: DefragmentStep) => void, signal?: AbortSignal): Promise<void> {
    this.#checkLatest()
    const task = { source: this.#path, format: 'lmdb', keepsAccess: true } as const
    const copy = (target: string): Promise<unknown> =>
      rewriteRows({ ...task, target }, { signal }).catch((error: unknown) => {
        throw this.#reported(error)
      })
    await writeDatabase(lmdbDisk, this.#path, copy, async (draft) => {
      onStep('synced')
      const next = this.#map(draft)
      const replacement = new LmdbReplacement(draft, next)
      try {
        if (next.rowCount() !== this.#file.rowCount())
          throw this.corrupt('its pages do not hold all its rows')
        onStep('opened')
        await this.install(replacement, () => onStep('renamed'))
      } finally {
        await replacement.close()
      }
    })
    onStep('finished')
  }

  async export(format: ExportFormat, options: ExportOptions): Promise<DatabaseExport> {
    this.#checkLatest()
    const { path, descriptor } = this.#live()
    const pinned = this.snapshot()
    let thread: ExportThread
    try {
      const file = { path, descriptor, head: newestHead(descriptor, path) }
      const task = { file, format, isBackground: options.isBackground === true }
      thread = new ExportThread(task, options, (error) => this.#reported(error))
    } catch (error) {
      pinned.close()
      throw this.#reported(error)
    }
    this.#exports.add(thread)
    void thread.ended.then(() => {
      pinned.close()
      this.#exports.delete(thread)
    })
    return thread.ready
  }

  openReplacement(path: string): LmdbReplacement {
    if (!existsSync(path)) throw new BackendError('openFailed', `the data file ${path} does not exist`)
    return new LmdbReplacement(path, this.#open(path))
  }

  async install(replacement: LmdbReplacement, swapped: () => void): Promise<void> {
    const old = this.#file
    const closer = await openCloser(this.#path, this.size())
    try {
      await this.#rename(replacement.path, this.#path, () => {
        old.retire(closer)
        this.#file = replacement.take()
        this.#file.path = this.#path
        this.#adopt()
        this.#forgetLatest()
        swapped()
      })
    } finally {
      if (this.#file === old) closer.close()
    }
  }

  moveTo(path: string): Promise<void> {
    return this.#rename(this.#path, path, () => (this.#path = this.#file.path = path))
  }

  async link(path: string): Promise<void> {
    await removeDatabase(lmdbDisk, path)
    await link(this.#path, path)
  }

  async #rename(from: string, to: string, onRenamed: () => void): Promise<void> {
    let isRenamed = false
    await replaceDatabase(lmdbDisk, from, to, () => {
      isRenamed = true
      onRenamed()
    }).catch((cause: unknown) => {
      if (!isRenamed) throw cause
      // After a power failure the name might still refer to the old file, which would lack all later commits.
      throw new BackendError('writeFailed', `could not replace ${to}: ${messageOf(cause)}`, { cause })
    })
  }

  async close(): Promise<void> {
    const closed = new BackendError('closed', 'the backend is closed')
    for (const thread of this.#exports) thread.close(closed)
    await Promise.all([...this.#exports].map((thread) => thread.ended))
    this.#isClosed = true
    await this.#file.close()
  }
}

/** A data file that is open, but not installed yet. */
class LmdbReplacement implements StoreReplacement {
  readonly path: string
  readonly #file: LmdbFile
  #isTaken = false

  constructor(path: string, file: LmdbFile) {
    this.path = path
    this.#file = file
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#file.peek(bucket, key)
  }

  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor): void {
    this.#file.scan(bucket, from, to, visit)
  }

  allRows(bucket: Bucket): RowCursor {
    return this.#file.allRows(bucket)
  }

  take(): LmdbFile {
    this.#isTaken = true
    return this.#file
  }

  async close(): Promise<void> {
    if (this.#isTaken) return
    this.#isTaken = true
    await this.#file.close()
    await removeFile(lmdbDisk, lockFileOf(this.path))
  }
}

/**
 * Returns a conservative estimate of the file size after a commit, which adds the rows and copies every page that it
 * modifies.
 */
function sizeAfter({ count, bytes }: RowBatch, sizeBytes: number): number {
  const pageBytes = count * PAGE_BYTES_PER_ROW
  const addedBytes = Math.min(PAGE_OVERHEAD_MAX * bytes, bytes + pageBytes)
  return sizeBytes + addedBytes + Math.min(pageBytes, sizeBytes) + COMMIT_BYTES
}
