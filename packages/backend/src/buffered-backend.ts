import {
  type Clock,
  type RetryWhileFull,
  Scheduler,
  type Timer,
  messageOf,
  runToCompletion,
} from '@etcd-ts/platform'
import {
  type Backend,
  type BackendReplacement,
  type BackendSnapshot,
  type BboltExport,
  type DatabaseExport,
  type ExportFormat,
  type DefragmentStep,
  type ExportOptions,
  KEY_BYTES_MAX,
  type DeferredTombstones,
  type Row,
  type KnownChecksum,
  type RowCursor,
  type RowSlot,
  type RowVisitor,
} from './backend.ts'
import { exportSnapshot } from './export.ts'
import { type Bucket, bucketIndex } from './buckets.ts'
import { CHECKSUM_BYTES } from './checksums.ts'
import { BackendError } from './error.ts'
import { isLongKey, storedKey, storedRow } from './long-keys.ts'
import { scanMerged } from './merged-scan.ts'
import { type Chunk, RowArena } from './row-arena.ts'
import { type PendingRow, REMOVED, RowBatch } from './row-batch.ts'
import { ScannedRows, getFrom, rangeOf, readerOf } from './reading.ts'
import { countMetadata, metadataChange } from './row-bytes.ts'
import { PAGE_OVERHEAD_MAX, type RowStore, type StoreReplacement } from './row-store.ts'
import { removeBeginning, removeUnfinished, withoutUnfinished, writeBeginning } from './unfinished-change.ts'

export interface BufferedBackendOptions {
  readonly clock: Clock
  /** Paces the commits of deferred rows. Default: a scheduler of its own, which never rests. */
  readonly scheduler?: Scheduler
  /** A batch is due this long after its first write. Default: 100. */
  readonly batchIntervalMs?: number
  /** A batch with this many writes is due at the end of the current event-loop iteration. Default: 10,000. */
  readonly batchLimit?: number
  /** `drained` waits while writes that are not durable take more memory than this. Default: 64 MiB. */
  readonly pendingBytesMax?: number
  /** If set, a commit that finds the disk full waits instead of failing. Writes are buffered meanwhile. */
  readonly retryWhileFull?: RetryWhileFull
  onCommitted?(durationMs: number): void
  /** Called once, on the first failed commit. No later write will become durable. */
  onWriteFailed(error: BackendError): void
}

const BATCH_INTERVAL_MS = 100
/**
 * A batch is full at this many rows, unless a higher limit is configured. All of them are passed to LMDB in one
 * event-loop iteration, so an unbounded batch would block the main thread.
 */
const BATCH_LIMIT = 10_000
/**
 * A batch is also full at this size. It is not smaller because a commit can take tens of milliseconds of CPU time,
 * whatever it writes: lmdb-js verifies the free list, all of which it loads when a large row finds no space.
 */
const BATCH_BYTES = 32 * 1024 * 1024
/**
 * A batch is also full at this size of rows that fit on one page. LMDB never frees the memory for the single pages that
 * a commit has dirtied, so one large commit would raise the member's memory for good.
 */
const BATCH_SMALL_BYTES = 2 * 1024 * 1024
const PENDING_BYTES_MAX = 64 * 1024 * 1024
/** The heap size of a `PendingRow`, which exceeds the bytes of a small row. */
const PENDING_ROW_BYTES = 80

/** A caller waiting for its earlier writes to become durable. */
interface Waiter {
  resolve(): void
  reject(error: BackendError): void
  /** Called instead of `resolve` if `install` has discarded the writes, once the new file is durable. */
  replaced(): void
}

class OpenBatch extends RowBatch {
  readonly waiters: Waiter[] = []
  readonly chunks: Chunk[] = []
  /** Set once the interval has passed or the configured limit is reached. */
  isDue = false
  isFull = false
  /** Marks an empty placeholder batch, whose rows are produced when it reaches the head of the queue. */
  readonly deferred: DeferredTombstones | undefined

  constructor(deferred?: DeferredTombstones) {
    super()
    this.deferred = deferred
  }
}

/**
 * Buffers writes in memory until a `RowStore` has committed them.
 *
 * Writes go to the current batch. Once it is due and the previous one is durable, the hook runs and the batch is closed. So a slow
 * disk gets fewer and larger commits. Only a full batch, or one that a caller waits for, is closed earlier and queues for the store.
 * A read checks the current batch, then the closed ones from newest to oldest, then the store.
 */
export class BufferedBackend implements Backend {
  readonly #store: RowStore
  readonly #options: BufferedBackendOptions
  readonly #scheduler: Scheduler
  readonly #batchLimit: number
  readonly #batchIntervalMs: number
  readonly #pendingBytesMax: number
  readonly #arena = new RowArena()
  #current = new OpenBatch()
  /** Closed batches, oldest first. The store may be writing the first one. */
  readonly #waiting: OpenBatch[] = []
  /** Whether the store is working on a batch or a task. */
  #busy = false
  /** The batch that the store is writing. */
  #committing: OpenBatch | undefined
  /** Set during the rest between two batches of deferred rows. */
  #isResting = false
  /** Queued operations that need exclusive use of the store. They go ahead of batches. */
  readonly #tasks: (() => Promise<void>)[] = []
  #order = 0
  #waitingBytes = 0
  #waitingRows = 0
  #metadataBytes: number
  #timer: Timer | undefined
  #hookResult: unknown
  #hook: () => unknown = () => undefined
  #drainWaiters: Waiter[] = []
  #failure: BackendError | undefined
  #closed = false
  /** Counts completed calls of `install`. */
  #installed = 0
  readonly #replacements = new WeakMap<BackendReplacement, StoreReplacement>()

  constructor(store: RowStore, options: BufferedBackendOptions) {
    this.#store = store
    this.#options = options
    this.#scheduler = options.scheduler ?? new Scheduler(options.clock)
    this.#batchLimit = options.batchLimit ?? BATCH_LIMIT
    this.#batchIntervalMs = options.batchIntervalMs ?? BATCH_INTERVAL_MS
    this.#pendingBytesMax = options.pendingBytesMax ?? PENDING_BYTES_MAX
    this.#metadataBytes = runToCompletion(countMetadata(store))
    removeUnfinished(this)
  }

  reserve(bucket: Bucket, keyLength: number, valueLength: number): RowSlot {
    if (keyLength === 0) throw new BackendError('emptyKey', `an empty key in the bucket ${bucket}`)
    if (keyLength > KEY_BYTES_MAX) {
      throw new BackendError('keyTooLong', `a key of ${keyLength} bytes in the bucket ${bucket}`)
    }
    return this.#reserve(bucket, keyLength, valueLength)
  }

  #reserve(bucket: Bucket, keyLength: number, valueLength: number): RowSlot {
    if (this.#closed) throw new BackendError('closed', 'the backend is closed')
    const batch = this.#current
    const row = this.#add(batch, bucket, keyLength, valueLength)
    if (batch.count === 1) this.#armTimer(batch)
    else if (!batch.isFull && this.#isFull(batch)) {
      batch.isFull = true
      this.#closeSoon()
    } else if (!batch.isDue && batch.count >= this.#batchLimit) {
      batch.isDue = true
      this.#closeSoon()
    }
    return row
  }

  /** A batch may grow as large as the backlog, so that a disk with slow syncs catches up. */
  #isFull({ count, bytes, smallBytes }: RowBatch): boolean {
    if (count >= BATCH_LIMIT && count >= this.#batchLimit) return true
    return (smallBytes >= BATCH_SMALL_BYTES || bytes >= BATCH_BYTES) && bytes >= this.#waitingBytes
  }

  #add(batch: OpenBatch, bucket: Bucket, keyLength: number, valueLength: number): PendingRow {
    const keyAt = this.#arena.take(
      keyLength + (valueLength === REMOVED ? 0 : valueLength + CHECKSUM_BYTES),
      batch.chunks,
    )
    const row: PendingRow = {
      bytes: this.#arena.bytes,
      keyAt,
      keyLength,
      valueAt: keyAt + keyLength,
      valueLength,
      order: this.#order++,
    }
    batch.add(bucketIndex[bucket], row)
    return row
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    const isLong = isLongKey(bucket, key)
    if (isLong) [key, value] = storedRow(key, value)
    const slot = isLong
      ? this.#reserve(bucket, key.length, value.length)
      : this.reserve(bucket, key.length, value.length)
    slot.bytes.set(key, slot.keyAt)
    slot.bytes.set(value, slot.valueAt)
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    const isLong = isLongKey(bucket, key)
    if (isLong) key = storedKey(key)
    const slot = isLong
      ? this.#reserve(bucket, key.length, REMOVED)
      : this.reserve(bucket, key.length, REMOVED)
    slot.bytes.set(key, slot.keyAt)
  }

  beginChange(bucket: Bucket, from: Uint8Array): void {
    writeBeginning(this, { bucket, from })
  }

  endChange(deferred?: DeferredTombstones): void {
    if (deferred !== undefined) {
      this.#closeBatch()
      this.#waiting.push(new OpenBatch(deferred))
      this.#next()
    }
    removeBeginning(this)
  }

  peek(bucket: Bucket, key: Uint8Array, readsAhead?: boolean): Uint8Array | undefined {
    const index = bucketIndex[bucket]
    let pending = this.#current.find(index, key)
    for (let i = this.#waiting.length - 1; i >= 0 && pending === undefined; i--) {
      pending = this.#waiting[i]!.find(index, key)
    }
    if (pending === undefined) return this.#store.peek(bucket, key, readsAhead)
    if (pending.valueLength === REMOVED) return undefined
    return pending.bytes.subarray(pending.valueAt, pending.valueAt + pending.valueLength)
  }

  get pageCache(): Backend['pageCache'] {
    return this.#store.pageCache
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return getFrom(this, bucket, key)
  }

  range(bucket: Bucket, from?: Uint8Array, to?: Uint8Array): Row[] {
    return rangeOf(this, bucket, from, to)
  }

  scan(
    bucket: Bucket,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: RowVisitor,
    known?: KnownChecksum,
  ): void {
    scanMerged(this.#store, [...this.#waiting, this.#current], bucket, from, to, visit, known)
  }

  allRows(bucket: Bucket): RowCursor {
    const isCommitted = this.#waiting.length === 0 && this.#current.count === 0
    return (isCommitted ? this.#store.allRows?.(bucket) : undefined) ?? new ScannedRows(this, bucket)
  }

  setCommitHook(hook: () => unknown): void {
    this.#hook = hook
  }

  commit(): Promise<void> {
    return new Promise((resolve, reject) => this.#afterCommit({ resolve, reject, replaced: resolve }))
  }

  snapshot(): Promise<BackendSnapshot> {
    return new Promise((resolve, reject) => {
      // This runs before the store commits the next batch.
      const pin = (): void => {
        const view = this.#store.snapshot()
        resolve({ ...readerOf(withoutUnfinished(view)), close: () => view.close() })
      }
      this.#afterCommit({ resolve: pin, reject, replaced: pin })
    })
  }

  exportBbolt(options: ExportOptions = {}): Promise<BboltExport> {
    return this.#export('bbolt', options) as Promise<BboltExport>
  }

  async exportRows(options: ExportOptions = {}): Promise<DatabaseExport> {
    return { fileBytes: this.size(), ...(await this.#export('rows', options)) }
  }

  #export(format: ExportFormat, options: ExportOptions): Promise<DatabaseExport> {
    return new Promise((resolve, reject) => {
      const installed = this.#installed
      this.#afterCommit({
        resolve: () => resolve(this.#pinExport(installed, format, options)),
        reject,
        replaced: () => reject(replaced()),
      })
    })
  }

  /** @param installed the value of `#installed` when the export was requested */
  async #pinExport(installed: number, format: ExportFormat, options: ExportOptions): Promise<DatabaseExport> {
    const store = this.#store
    if (store.export === undefined) return exportSnapshot(store.snapshot(), format)
    let started: Promise<DatabaseExport> | undefined
    // No batch can be committed before this runs, but an `install` may have been queued first.
    await this.#exclusively(async () => {
      if (this.#installed !== installed) throw replaced()
      started = store.export!(format, options)
      // It may reject before it is returned.
      started.catch(() => undefined)
    })
    return started!
  }

  openReplacement(path: string): BackendReplacement {
    const opened = this.#store.openReplacement(path)
    const replacement = { ...readerOf(opened), close: () => opened.close() }
    this.#replacements.set(replacement, opened)
    return replacement
  }

  async install(
    replacement: BackendReplacement | string,
    swapped: () => void = () => undefined,
  ): Promise<void> {
    if (this.#closed) throw new BackendError('closed', 'the backend is closed')
    if (typeof replacement === 'string') replacement = this.openReplacement(replacement)
    const opened = this.#replacements.get(replacement)
    if (opened === undefined) throw new Error('install accepts only a result of openReplacement')
    let superseded: Waiter[] = []
    try {
      await this.#exclusively(async () => {
        const counting = countMetadata(opened)
        const metadataBytes = await this.#scheduler.run(counting, { priority: 'raft', inline: true })
        await this.#store.install(opened, () => {
          superseded = this.#discard()
          this.#metadataBytes = metadataBytes
          this.#installed++
          swapped()
        })
      })
    } catch (error) {
      if (error instanceof BackendError && error.reason === 'writeFailed') this.#fail(error, superseded)
      throw error
    }
    for (const waiter of superseded) waiter.replaced()
  }

  moveTo(path: string): Promise<void> {
    return this.#exclusively(() => this.#store.moveTo(path))
  }

  link(path: string): Promise<void> {
    return this.#exclusively(() => this.#store.link(path))
  }

  /** Discards every batch that the store is not writing yet. @returns their waiters */
  #discard(): Waiter[] {
    this.#timer?.cancel()
    this.#current = new OpenBatch()
    const forgotten = this.#waiting.splice(this.#committing === undefined ? 0 : 1)
    this.#waitingBytes = this.#committing?.bytes ?? 0
    this.#waitingRows = this.#committing?.count ?? 0
    const waiters = [...forgotten.flatMap((batch) => batch.waiters), ...this.#drainWaiters]
    this.#drainWaiters = []
    return waiters
  }

  hasChecksums(): boolean {
    return this.#store.hasChecksums?.() ?? true
  }

  corrupt(what: string): BackendError {
    return this.#store.corrupt(what)
  }

  size(): number {
    return this.#store.size()
  }

  reclaimableBytes(): number {
    return this.#store.reclaimableBytes()
  }

  metadataBytes(): number {
    return this.#metadataBytes
  }

  roomBytes(): number {
    return this.capacity() - Math.ceil(this.size() / PAGE_OVERHEAD_MAX) - this.pendingBytes()
  }

  capacity(): number {
    return Math.floor((this.#store.sizeMax?.() ?? Infinity) / PAGE_OVERHEAD_MAX)
  }

  pendingBytes(): number {
    return this.#waitingBytes + this.#current.bytes
  }

  isBacklogged(): boolean {
    const rows = this.#waitingRows + this.#current.count
    return this.pendingBytes() + rows * PENDING_ROW_BYTES > this.#pendingBytesMax
  }

  drained(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure)
    if (!this.isBacklogged()) return Promise.resolve()
    this.#closeBatch()
    return new Promise((resolve, reject) => this.#drainWaiters.push({ resolve, reject, replaced: resolve }))
  }

  async defragment(
    onStep: (step: DefragmentStep) => void = () => undefined,
    signal?: AbortSignal,
  ): Promise<void> {
    await this.commit()
    try {
      await this.#exclusively(() => this.#store.defragment(onStep, signal))
    } catch (error) {
      if (error instanceof BackendError && error.reason === 'writeFailed') this.#fail(error)
      throw error
    }
  }

  async close(): Promise<void> {
    if (this.#closed) return
    const committed = this.#failure === undefined ? this.commit() : undefined
    this.#closed = true
    try {
      await committed
    } finally {
      await this.#exclusively(() => this.#store.close())
    }
  }

  async abandon(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    const closed = new BackendError('closed', 'the backend is closed')
    for (const waiter of this.#discard()) waiter.reject(closed)
    await this.#exclusively(() => this.#store.close())
  }

  /** Runs `work` with exclusive use of the store. */
  #exclusively(work: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#tasks.push(() => work().then(resolve, reject))
      this.#next()
    })
  }

  #armTimer(batch: OpenBatch): void {
    this.#timer = this.#options.clock.setTimer(this.#batchIntervalMs, () => {
      batch.isDue = true
      this.#closeIfReady()
    })
  }

  /**
   * Closing is deferred to the end of the event-loop iteration, because the hook could otherwise describe a partly
   * applied entry.
   */
  #closeSoon(): void {
    this.#options.clock.soon(() => this.#closeIfReady())
  }

  #closeIfReady(): void {
    const { isFull, isDue } = this.#current
    if (isFull || (isDue && this.#waiting.length === 0)) this.#closeBatch()
  }

  #closeBatch(): void {
    if (this.#failure !== undefined) return
    this.#hookResult = this.#hook()
    this.#timer?.cancel()
    const batch = this.#current
    if (batch.count === 0) return
    this.#current = new OpenBatch()
    this.#waiting.push(batch)
    this.#waitingBytes += batch.bytes
    this.#waitingRows += batch.count
    this.#next()
  }

  #afterCommit(waiter: Waiter): void {
    this.#closeBatch()
    const last = this.#waiting.at(-1)
    if (this.#failure !== undefined) waiter.reject(this.#failure)
    else if (this.#closed) waiter.reject(new BackendError('closed', 'the backend is closed'))
    else if (last === undefined) waiter.resolve()
    else last.waiters.push(waiter)
  }

  /** Gives the store its next task or batch, unless it is busy. */
  #next(): void {
    if (this.#busy) return
    const task = this.#tasks.shift()
    if (task !== undefined) {
      this.#busy = true
      void task().finally(() => this.#finished())
      return
    }
    if (this.#waiting.length === 0 || this.#failure !== undefined || this.#isResting) return
    const { clock, retryWhileFull } = this.#options
    const batch = this.#oldest()
    this.#busy = true
    this.#committing = batch
    let startedMs = 0
    const commit = (): Promise<void> => {
      startedMs = clock.monotonicMs()
      return this.#commitToStore(batch)
    }
    const committed = retryWhileFull?.(commit) ?? commit()
    committed.then(
      () => {
        const tookMs = clock.monotonicMs() - startedMs
        this.#options.onCommitted?.(tookMs)
        if (this.#waiting[1]?.deferred !== undefined) void this.#rest(tookMs)
        this.#committed(batch)
      },
      (error: unknown) => this.#failed(error),
    )
  }

  async #commitToStore(batch: RowBatch): Promise<void> {
    if (this.#hookResult instanceof Promise) await this.#hookResult
    const change = metadataChange(this.#store, batch)
    await this.#store.commit(batch)
    this.#metadataBytes += change
  }

  /** Suspends commits to leave disk and CPU time to requests. Deferred rows are numerous and rarely awaited. */
  async #rest(durationMs: number): Promise<void> {
    if (this.#closed) return
    this.#isResting = true
    await this.#scheduler.rest(durationMs)
    this.#isResting = false
    this.#next()
  }

  /** Returns the next batch to commit. If a placeholder is at the head of the queue, produces one batch of its rows. */
  #oldest(): OpenBatch {
    const first = this.#waiting[0]!
    if (first.deferred === undefined) return first
    const batch = new OpenBatch()
    const hasMore = first.deferred((bucket, keyLength, valueLength) =>
      this.#add(batch, bucket, keyLength, valueLength),
    )
    if (!hasMore) {
      this.#waiting.shift()
      batch.waiters.push(...first.waiters)
    }
    this.#waiting.unshift(batch)
    this.#waitingBytes += batch.bytes
    this.#waitingRows += batch.count
    return batch
  }

  #finished(): void {
    this.#busy = false
    this.#committing = undefined
    this.#next()
  }

  #committed(batch: OpenBatch): void {
    this.#waiting.shift()
    this.#waitingBytes -= batch.bytes
    this.#waitingRows -= batch.count
    this.#arena.release(batch.chunks)
    if (this.pendingBytes() === 0) this.#arena.shrink()
    for (const waiter of batch.waiters) waiter.resolve()
    if (this.#drainWaiters.length > 0 && !this.isBacklogged()) {
      const waiters = this.#drainWaiters
      this.#drainWaiters = []
      for (const waiter of waiters) waiter.resolve()
    }
    if (this.#current.isDue) this.#closeSoon()
    this.#finished()
  }

  #failed(cause: unknown): void {
    this.#fail(new BackendError('writeFailed', `cannot commit: ${messageOf(cause)}`, { cause }))
    this.#finished()
  }

  #fail(failure: BackendError, others: readonly Waiter[] = []): void {
    this.#failure = failure
    const waiters = [...others, ...this.#waiting.flatMap((batch) => batch.waiters), ...this.#drainWaiters]
    this.#drainWaiters = []
    for (const waiter of waiters) waiter.reject(failure)
    this.#options.onWriteFailed(failure)
  }
}

function replaced(): BackendError {
  return new BackendError('replaced', 'the rows were replaced before they could be exported')
}
