import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Backend, RowReader } from '@etcd-ts/backend'
import { type Clock, type Limits, Scheduler, type Task, type Wait, runToCompletion } from '@etcd-ts/platform'
import { KeyIndex, type SizeSink } from './index/key-index.ts'
import {
  type KeyRange,
  estimateBytes,
  hasChanged,
  hasMore,
  isLarge,
  isWorthDeferring,
  singleKey,
} from './index/leaf-ranges.ts'
import type { PrefixAccount } from './index/prefix-usage.ts'
import { type LeaseIndex, noLeases } from './lease-index.ts'
import { Compactions } from './maintenance/compaction.ts'
import { hashBackend, hashHistory } from './maintenance/hash.ts'
import { Mutex } from './maintenance/mutex.ts'
import { type Restored, attachLeases, restoreRows } from './maintenance/restore.ts'
import {
  type ChangeLimits,
  type ChangeListener,
  ChangeReading,
  type ManyChangesListener,
  type PartsListener,
} from './read/changes.ts'
import { type FewChanges, type PastChange, readFewChanges } from './read/few-changes.ts'
import { type MovingPin, type Pin, RevisionPins, untilAborted } from './read/pins.ts'
import {
  type PairSink,
  type RangeEnding,
  askedRevision,
  heldBytesOf,
  rangeAt,
  readPair,
  readDeletedPairs,
  readPacked,
  readRange,
  sendSmallRange,
} from './read/range.ts'
import { type PrefixCost, prefixCostOf } from './read/prefix-cost.ts'
import { prefetchRange, startsCold } from './read/prefetch-range.ts'
import { RangeCursor } from './read/range-cursor.ts'
import { readSizes } from './read/sizes.ts'
import type {
  Change,
  DeferredRead,
  DeleteRangeResult,
  HashKvResult,
  PutResult,
  RangeResult,
  TxnResult,
} from './results.ts'
import { KeyValueReader } from './rows/key-value.ts'
import type { PackedPairs } from './rows/packed-pairs.ts'
import { RowCache } from './rows/row-cache.ts'
import { Rows } from './rows/rows.ts'
import type { MvccStoreOptions } from './store-options.ts'
import { type OperationCounts, countDelete, countPut, noOperations } from './write/operation-counts.ts'
import { type TxnView, isReadOnlyTxn, readTxn, writeTxn } from './write/txn.ts'
import { WriteTxn } from './write/write-txn.ts'

const CACHE_BYTES = 16 * 1024 * 1024

/** Reading this many changes from the history costs about as much as other work on one row. */
const CHANGES_PER_ROW = 2

const reader = new KeyValueReader()

function keyOf(pair: Uint8Array): Uint8Array {
  reader.readKey(pair)
  return pair.subarray(reader.keyAt, reader.keyAt + reader.keyLength)
}

/**
 * A multi-version key-value store: all revisions of all keys since the last compaction.
 *
 * Each write creates a revision of the whole store and is visible immediately. The backend makes it durable later,
 * atomically with the index of its log entry. Only the applier writes, one operation at a time. The store is
 * deterministic: the same writes produce the same bytes and hashes on every member.
 */
export class MvccStore {
  /** How many compactions have failed because their revision was in the future. */
  futureCompactions = 0
  readonly #backend: Backend
  readonly #clock: Clock
  readonly #leases: LeaseIndex
  readonly #options: MvccStoreOptions
  readonly #scheduler: Scheduler
  readonly #limits: Limits
  readonly #counts: OperationCounts
  readonly #mutex = new Mutex()
  readonly #pins = new RevisionPins()
  readonly #compactions: Compactions
  #rows!: Rows
  #txn!: WriteTxn
  /** Aborts the tasks that use the current rows, with ApiError `stopped`, when the rows are replaced or the store closes. */
  #lifetime = new AbortController()
  #isClosing = false
  #revision = 0
  #installing: Promise<void> = Promise.resolve()
  #listener: ChangeListener | undefined
  #manyChanges: ManyChangesListener | undefined

  /** Builds the key index from `backend`, and resumes an interrupted compaction. @throws DamagedRowsError */
  static async open(options: MvccStoreOptions): Promise<MvccStore> {
    const { backend, clock, random, leases = noLeases, scheduler = new Scheduler(clock) } = options
    const { limits } = scheduler
    const index = new KeyIndex(random.bytes(8), options.prefixRules)
    const restored = await scheduler.run(restoreRows(backend, index, limits), {
      priority: 'raft',
      inline: true,
    })
    runToCompletion(attachLeases(index, leases, limits))
    return new MvccStore(index, options, scheduler, restored)
  }

  private constructor(index: KeyIndex, options: MvccStoreOptions, scheduler: Scheduler, restored: Restored) {
    this.#backend = options.backend
    this.#clock = options.clock
    this.#leases = options.leases ?? noLeases
    this.#options = options
    this.#scheduler = scheduler
    this.#limits = scheduler.limits
    this.#counts = options.counts ?? noOperations()
    this.#compactions = new Compactions(options, scheduler, this.#mutex, this.#pins)
    this.#adopt(index, restored)
    this.#compactions.resume()
  }

  /**
   * Replaces all rows with the newer ones in the data file at `path`, when the member has received a snapshot. Reads
   * see the old rows until the new index is built; backend and store then switch atomically. No write may run
   * concurrently.
   *
   * Compactions of the old rows are abandoned, and an unfinished compaction in the new rows is resumed. Running
   * hashes restart on the new rows.
   *
   * @param swapped called synchronously after the switch. It must reload all other state derived from the rows, in
   *   particular the leases
   * @param readLeases reads the new leases before the switch, so that keys can be attached incrementally. If omitted,
   *   they are attached during the switch, to the lessor that the store was opened with
   * @throws DamagedRowsError, BackendError: the store keeps its old rows, except after `writeFailed`
   * @throws ApiError `stopped` if the store closes first
   */
  install(
    path: string,
    swapped: () => void = () => undefined,
    readLeases?: (rows: RowReader) => Task<LeaseIndex>,
  ): Promise<void> {
    const installing = this.#install(path, swapped, readLeases)
    this.#installing = installing.catch(() => undefined)
    return installing
  }

  async #install(
    path: string,
    swapped: () => void,
    readLeases?: (rows: RowReader) => Task<LeaseIndex>,
  ): Promise<void> {
    const options = { priority: 'raft', signal: this.#lifetime.signal, inline: true } as const
    const index = new KeyIndex(this.#options.random.bytes(8), this.#options.prefixRules)
    const replacement = this.#backend.openReplacement(path)
    try {
      const restored = await this.#scheduler.run(restoreRows(replacement, index, this.#limits), options)
      if (readLeases !== undefined) {
        const leases = await this.#scheduler.run(readLeases(replacement), options)
        await this.#scheduler.run(attachLeases(index, leases, this.#limits), options)
      }
      if (this.#isClosing) throw new ApiError('stopped')
      await this.#backend.install(replacement, () => {
        this.#lifetime.abort(new ApiError('stopped'))
        this.#lifetime = new AbortController()
        if (this.#isClosing) this.#lifetime.abort(new ApiError('stopped'))
        this.#adopt(index, restored)
        swapped()
        if (readLeases === undefined) runToCompletion(attachLeases(index, this.#leases, this.#limits))
        this.#compactions.resume()
      })
    } catch (error) {
      await replacement.close()
      throw error
    }
  }

  #adopt(index: KeyIndex, restored: Restored): void {
    this.#rows = new Rows(this.#options, index, {
      bytes: restored.bytes,
      sizes: restored.sizes,
      verified: restored.verified,
      cache: new RowCache(this.#options.cacheBytes ?? CACHE_BYTES, this.#options.clock),
    })
    this.#txn = new WriteTxn(this.#rows, this.#leases, this.#scheduler, this.#counts, {
      ended: this.#end,
      written: () => this.#manyChanges?.readable(),
    })
    this.#revision = restored.revision
    this.#compactions.adopt(this.#rows, restored, this.#lifetime.signal)
  }

  /** The current revision. It is 1 in a new store. */
  get revision(): number {
    return this.#revision
  }

  /**
   * The latest revision whose changes are readable. It lags `revision` while a large deletion writes its tombstones,
   * unless the reader starts `from` a later revision.
   */
  readableUntil(from: number): number {
    return this.#rows.index.deletions.completeRevision(this.#revision, from)
  }

  /** Revisions below this one cannot be read; -1 before the first compaction. */
  get compactedRevision(): number {
    return this.#compactions.revision
  }

  /**
   * The oldest revision that the history still has. It lags `compactedRevision` while a compaction waits for readers.
   */
  get retainedRevision(): number {
    return this.#compactions.retainedRevision
  }

  get keyCount(): number {
    return this.#rows.index.liveKeys
  }

  /**
   * The stored size of all revisions and tombstones, as the backend's `rowBytes` counts it. It falls while a compaction
   * removes rows, and includes the tombstones of a large deletion as they are written.
   */
  get rowBytes(): number {
    return this.#rows.bytes
  }

  /** What the quota counts for the current values of all keys. After a large deletion it falls with a short delay. */
  get liveBytes(): number {
    return this.#rows.index.liveBytes
  }

  /** The `rowBytes` of older values and deletions: the most that a compaction can free. */
  get historyBytes(): number {
    return this.rowBytes - this.liveBytes
  }

  /**
   * The part of `rowBytes` that is tombstones of the last finished compaction's own revision. Watchers can still read
   * them, so only a compaction at a later revision removes them.
   */
  get keptTombstoneBytes(): number {
    return this.#compactions.keptTombstoneBytes
  }

  /** The usage of the prefixes in `prefixRules`. It falls in the last phase of a compaction. */
  prefixAccounts(): PrefixAccount[] {
    return this.#rows.index.usage?.list() ?? []
  }

  /** @returns undefined for a directory without keys */
  prefixAccount(name: string): PrefixAccount | undefined {
    return this.#rows.index.usage?.named(name)
  }

  /** What a put would add to its prefix. @returns undefined if no rule matches its key */
  prefixCostOf(put: etcdserverpb.PutRequest): PrefixCost | undefined {
    return prefixCostOf(put, this.#rows.index, this.#revision + 1)
  }

  /** What the older values and tombstones of a key count against its prefix; undefined if it has no row at all. */
  historyBytesOf(key: Uint8Array): number | undefined {
    const { index } = this.#rows
    const id = index.find(key)
    return id === 0 ? undefined : index.chargedBytes(id) - index.liveBytesOf(id)
  }

  /** Whether a compaction has been requested that has not finished removing its rows. */
  get isCompacting(): boolean {
    return !this.#compactions.isDone
  }

  /**
   * Asserts the invariants of the key index, for tests. It may be called between any two steps, even of a large
   * write. It changes nothing, and takes time linear in keys and revisions.
   *
   * @throws Error that names the violated invariant
   */
  checkInvariants(): void {
    this.#rows.index.checkInvariants(this.#revision + 1) // a change in steps has the next revision
    if (this.#compactions.isDone) this.#rows.index.order.checkFill()
  }

  /** `manyChanges` is notified instead of `listener` when a revision has too many changes to list. */
  setChangeListener(listener: ChangeListener | undefined, manyChanges?: ManyChangesListener): void {
    this.#listener = listener
    this.#manyChanges = manyChanges
  }

  /** @throws ApiError `futureRevision`, `compacted` */
  range(request: etcdserverpb.RangeRequest): RangeResult {
    return readRange(request, this.#rows, this.#revision, this.compactedRevision)
  }

  /**
   * Like `range`, but lends each pair to `sink`, which must not call the store.
   *
   * @returns undefined, possibly after some pairs, if the range has many more than `rowsMax` rows, or the equivalent in bytes,
   *   or a row that is not in the page cache
   */
  smallRange(request: etcdserverpb.RangeRequest, rowsMax: number, sink: PairSink): RangeEnding | undefined {
    const main = askedRevision(request.revision, this.#revision, this.compactedRevision)
    return sendSmallRange(request, this.#rows, main, rowsMax, sink)
  }

  /** Whether `[from, to)` has more than about `keysMax` keys, including deleted ones. It reads no rows. */
  hasMoreKeys(from: Uint8Array, to: Uint8Array, keysMax: number): boolean {
    return hasMore(this.#rows.index, from, to, keysMax)
  }

  /** Whether a range has too many keys or bytes to be read in one event-loop iteration. */
  isLarge(range: KeyRange): boolean {
    return isLarge(this.#rows.index, range, this.#limits)
  }

  /** Whether reads have lately waited for the disk. */
  get areColdRowsLikely(): boolean {
    return this.#rows.cold.areLikely
  }

  /** Whether even a small read must be a task, because it may meet cold rows. Each time that it is true brings the end of that closer. */
  tryDivertRead(): boolean {
    return this.#rows.cold.tryDivertRead()
  }

  /** @returns undefined unless the range starts with cold rows. Otherwise a task that prefetches a few MiB of it, and never throws */
  prefetchRange(request: etcdserverpb.RangeRequest): Task<void> | undefined {
    const view = [request, this.#rows, this.#revision] as const
    return startsCold(...view) ? prefetchRange(...view) : undefined
  }

  rangeBytes(request: etcdserverpb.RangeRequest): number {
    return request.countOnly ? 0 : estimateBytes(this.#rows.index, request, this.#revision)
  }

  /**
   * Reads a range of any size, at the revision that is current in its first step. Compactions wait for it.
   *
   * @param countsAll if false, `count` omits the keys beyond the limit, which is faster
   * @throws ApiError `futureRevision`, `compacted`, `stopped`
   */
  rangeInSteps(request: etcdserverpb.RangeRequest, countsAll = true): Task<RangeResult<PackedPairs>> {
    return this.#withCurrentRows(() => {
      const revision = this.#revision
      const main = askedRevision(request.revision, revision, this.compactedRevision)
      const options = { countsAll, rowsPerStep: this.#limits.rowsPerStep }
      const steps = readPacked(request, this.#rows, revision, main, options)
      return this.#pins.read(steps, main, this.#lifetime.signal)
    })
  }

  /** @param request must not be `keysOnly` @throws ApiError `futureRevision`, `compacted` */
  rangeCursor(request: etcdserverpb.RangeRequest): RangeCursor {
    const main = askedRevision(request.revision, this.#revision, this.compactedRevision)
    const first = this.#lifetime.signal
    return new RangeCursor(request, main, (read) =>
      this.#withCurrentRows(() => {
        const { signal } = this.#lifetime
        signal.throwIfAborted()
        // The caller's pin has protected only the first rows.
        if (signal !== first && main < this.retainedRevision) throw new ApiError('stopped')
        return untilAborted(read(this.#rows), signal)
      }),
    )
  }

  /**
   * Passes the size of each key in `ranges` to a sink, as of the task's first step. Deleted keys are included while
   * they have history. It reads no rows, and later compactions wait for it.
   *
   * @param ranges ascending and disjoint; each has a `rangeEnd`
   * @param createSink called again if a snapshot replaces the rows, which restarts the task
   * @param compactRevision leaves out the history that a compaction at this revision would remove
   * @param account the name of a `PrefixAccount`, to leave out all other keys
   * @throws ApiError `stopped`
   */
  sizesInSteps<Sink extends SizeSink>(
    ranges: readonly KeyRange[],
    createSink: () => Sink,
    compactRevision = -1,
    account?: string,
  ): Task<{ readonly revision: number; readonly sink: Sink }> {
    return this.#read((view) => {
      const compacted = Math.max(view.compacted, Math.min(compactRevision, view.current))
      return readSizes(ranges, { ...view, compacted }, createSink(), account)
    })
  }

  /** @throws ApiError `leaseNotFound`, `keyNotFound`, in which case nothing was written */
  put(request: etcdserverpb.PutRequest): PutResult {
    const txn = this.#begin()
    const result = txn.put(request)
    countPut(this.#counts, request)
    this.#end(txn)
    return result
  }

  deleteRange(request: etcdserverpb.DeleteRangeRequest): DeleteRangeResult {
    const { unread, ...result } = runToCompletion(this.deleteRangeInSteps(request))
    return unread === undefined ? result : { ...result, prevKvs: runToCompletion(unread.task) }
  }

  /**
   * Deletes a range of any size. As with every write task, readers see the previous revision until its last step, and
   * no other write may start before then. A large `prevKvs` is returned as a deferred read.
   */
  *deleteRangeInSteps(request: etcdserverpb.DeleteRangeRequest): Task<DeleteRangeResult> {
    const txn = this.#begin()
    countDelete(this.#counts, request)
    if (!request.prevKv || !isWorthDeferring(this.#rows.index, request, this.#limits))
      return yield* txn.run(txn.deleteRange(request))
    const before = this.#revision
    const result = yield* txn.run(txn.deleteRange({ ...request, prevKv: false }))
    const range = rangeAt(request, before)
    const task = readDeletedPairs(range, before, this.#rows, this.#limits.rowsPerStep)
    return {
      ...result,
      unread: this.#defer({ revision: before, ranges: [range], heldBytes: heldBytesOf(range), task }),
    }
  }

  /** Deletes those of `keys` that exist, in the given order and as one revision. */
  deleteKeys(keys: readonly Uint8Array[]): void {
    runToCompletion(this.deleteKeysInSteps(keys))
  }

  /** Like `deleteKeys`, as a task. Used to revoke a lease. */
  deleteKeysInSteps(keys: Iterable<Uint8Array>): Task<void> {
    const txn = this.#begin()
    return txn.run(txn.deleteKeys(keys))
  }

  /**
   * Deletes a lease's keys within a range, in key order and as one revision. It does not detach them, so the caller
   * must revoke the lease next.
   */
  deleteLeasedInSteps(leaseId: bigint, from: Uint8Array, to: Uint8Array): Task<void> {
    const txn = this.#begin()
    return txn.run(txn.deleteLeased(leaseId, from, to))
  }

  txn(request: etcdserverpb.TxnRequest): TxnResult {
    return runToCompletion(this.txnInSteps(request))
  }

  /**
   * Runs a txn that has passed `checkTxn`.
   *
   * @param defersReads whether a writing txn may return large reads in `unread` instead of performing them
   * @throws ApiError `keyNotFound`, `leaseNotFound`, `futureRevision`, `compacted`, in which case nothing was written
   */
  *txnInSteps(request: etcdserverpb.TxnRequest, defersReads = false): Task<TxnResult> {
    if (isReadOnlyTxn(request)) return yield* this.#read((view) => readTxn(request, view))
    const txn = this.#begin()
    const view = this.#view()
    const { result, unread } = yield* txn.run(writeTxn(request, txn, view, defersReads))
    if (unread === undefined) return result
    return { ...result, unread: this.#defer({ ...unread, revision: view.compacted }) }
  }

  /** Lets the caller drop the pair that the put of `revision` has replaced, and read it again later. */
  deferPrevKv(prevKv: Uint8Array, revision: number): DeferredRead<Uint8Array | undefined> {
    const range = rangeAt(singleKey(keyOf(prevKv)), revision - 1)
    const rows = this.#rows
    function* read(): Task<Uint8Array | undefined> {
      yield rows.waitForKey(range.key, revision - 1)
      return readPair(range.key, revision - 1, rows)
    }
    return this.#defer({
      revision: revision - 1,
      ranges: [range],
      heldBytes: heldBytesOf(range),
      task: read(),
    })
  }

  /** Binds a deferred read to the current rows. */
  #defer<Result>(read: DeferredRead<Result>): DeferredRead<Result> {
    const { signal } = this.#lifetime
    function* task(): Task<Result> {
      signal.throwIfAborted()
      return yield* untilAborted(read.task, signal)
    }
    return { ...read, task: task() }
  }

  #view(): TxnView {
    return {
      rows: this.#rows,
      leases: this.#leases,
      current: this.#revision,
      compacted: this.compactedRevision,
      limits: this.#limits,
      counts: this.#counts,
    }
  }

  /** Runs a read that may access any revision that is readable when it starts. */
  #read<Result>(begin: (view: TxnView) => Task<Result>): Task<Result> {
    return this.#withCurrentRows(() =>
      this.#pins.read(begin(this.#view()), this.compactedRevision, this.#lifetime.signal),
    )
  }

  /** Restarts a read if a snapshot replaces the rows while it runs. @throws ApiError `stopped` */
  *#withCurrentRows<Result>(begin: () => Task<Result>): Task<Result> {
    for (;;) {
      const { signal } = this.#lifetime
      try {
        return yield* begin()
      } catch (error) {
        if (error !== signal.reason || this.#isClosing) throw error
      }
    }
  }

  #begin(): WriteTxn {
    this.#txn.begin(this.#revision, this.compactedRevision, this.#listener !== undefined)
    return this.#txn
  }

  readonly #end = (txn: WriteTxn): void => {
    if (txn.changed === 0) return
    this.#revision = txn.revision
    this.#rows.sizes.add(txn.revision, txn.changed)
    if (txn.changes !== undefined) this.#listener?.(this.#revision, txn.changes)
    else this.#manyChanges?.made()
  }

  /**
   * Makes revisions below `revision` unreadable immediately, and removes their rows in the background.
   *
   * @returns a promise that resolves once the removal is durable
   * @throws ApiError `compacted`, `futureRevision`
   */
  compact(revision: bigint): Promise<void> {
    if (revision <= this.#revision) return this.#compactions.compact(revision)
    this.futureCompactions++
    throw new ApiError('futureRevision')
  }

  /** Hashes the history up to `revision` (0: current). Rejects with ApiError `futureRevision` or `compacted`. */
  async hashKv(revision: bigint): Promise<HashKvResult> {
    // A compaction can be at revision 0, but in a request 0 means the current revision.
    const remembered = this.#compactions.hashes.find((hash) => BigInt(hash.revision) === revision)
    if (remembered !== undefined && revision !== 0n) return remembered
    for (;;) {
      const { signal } = this.#lifetime
      try {
        return await this.#mutex.run(() => this.#hashHistory(revision, signal))
      } catch (error) {
        if (error !== signal.reason || this.#isClosing) throw error
      }
    }
  }

  /**
   * Returns the work by which the running compaction has fallen behind the puts, if any. A writer runs it between two writes, so
   * that history is removed faster than it is made. It does not throw, and has no effect on any result.
   */
  assistCompaction(): Task<void> | undefined {
    return this.#compactions.assist()
  }

  /** Returns a pause if reads have blocked the thread on the disk. A writer takes it between two writes, so that heartbeats go on. */
  pauseAfterColdReads(): Wait | undefined {
    return this.#rows.cold.pause()
  }

  /** The hashes of the last ten compactions since start-up, oldest first. Each covers what it compacted. */
  compactionHashes(): readonly HashKvResult[] {
    return this.#compactions.hashes
  }

  #hashHistory(asked: bigint, signal: AbortSignal): Promise<HashKvResult> {
    signal.throwIfAborted() // the rows were replaced while it waited for the mutex
    const view = { current: this.#revision, compacted: this.compactedRevision }
    return this.#timed('history', () => hashHistory(this.#rows, asked, view, this.#scheduler, signal))
  }

  /** Hashes the whole backend. Members with identical keys may still differ in this hash. */
  hash(): Promise<number> {
    return this.#timed('backend', () => hashBackend(this.#backend, this.#scheduler))
  }

  async #timed<Hash>(of: 'backend' | 'history', compute: () => Promise<Hash>): Promise<Hash> {
    const startedMs = this.#clock.monotonicMs()
    const hash = await compute()
    this.#options.onHashed?.(of, this.#clock.monotonicMs() - startedMs)
    return hash
  }

  /** Delays compactions above `revision` until the pin is released. */
  pin(revision: number): Pin {
    return this.#pins.pin(revision)
  }

  /** Delays each compaction for as long as `readsBelow` is true of its revision. */
  pinMoving(readsBelow: (revision: number) => boolean): MovingPin {
    return this.#pins.pinMoving(readsBelow)
  }

  /** Whether a key of the range has changed at or after `since`, or a compaction hides that. Reads no rows. */
  mayHaveChanged(range: KeyRange, since: number): boolean {
    return since < this.retainedRevision || hasChanged(this.#rows.index, range, since)
  }

  /** Returns all changes of a range from revision `from` on, or undefined if that takes `readChanges`. It reads retained history too. */
  readFewChanges(
    range: KeyRange,
    from: number,
    limits: Omit<ChangeLimits, 'rowsMax'>,
  ): FewChanges | undefined {
    const to = this.#revision
    // A compaction may remove some rows of its own revision, and updates the index separately.
    if (from <= this.retainedRevision || this.readableUntil(from) < to) return undefined
    return readFewChanges(this.#rows, range, { from, to }, limits)
  }

  /**
   * Reads whole revisions in order, from `from` up to at most `readableUntil(from)`. Compactions wait for it.
   *
   * @param limits the read ends with the revision that reaches one of them
   * @param isWanted receives each key as a latin1 string; it must not call the store
   * @param parts receives a large revision instead of `visit`
   * @returns the revision to continue from
   * @throws ApiError `compacted` if `from` is below `retainedRevision`
   */
  *readChanges(
    from: number,
    limits: ChangeLimits,
    isWanted: (key: string) => boolean,
    visit: ChangeListener,
    parts?: PartsListener,
  ): Task<number> {
    if (from < this.retainedRevision) throw new ApiError('compacted')
    const reading = new ChangeReading(this.#rows, limits, isWanted, parts)
    const steps = reading.read(from, this.readableUntil(from), CHANGES_PER_ROW * this.#limits.rowsPerStep)
    const next = yield* this.#pins.read(steps, from, this.#lifetime.signal)
    // Call `visit` only after the scan, because it may read from the store.
    for (const { revision, changes } of reading.found) visit(revision, changes)
    return next
  }

  /** The pair that the change at `revision` replaced or deleted; undefined if the key was new or it is compacted. */
  pairBefore({ deleted, kv }: Change, revision: number): Uint8Array | undefined {
    reader.read(kv)
    if ((!deleted && reader.createRevision === revision) || revision - 1 < this.retainedRevision)
      return undefined
    this.#counts.ranges++
    return readPair(kv.subarray(reader.keyAt, reader.keyAt + reader.keyLength), revision - 1, this.#rows)
  }

  /** @returns undefined unless the `pairBefore` of `changes[at]` is cold. The prefetch covers the next changes too */
  waitForPairBefore(changes: readonly PastChange[], at: number): Wait | undefined {
    const rows = this.#rows
    if (!rows.cold.areLikely) return undefined // saves a list for each event
    const rowBefore = (i: number) => rows.placeOf(keyOf(changes[i]!.kv), changes[i]!.revision - 1)
    return rows.cold.waitFor({ length: changes.length, at: rowBefore }, at)
  }

  /** Stops all background work. An unfinished compaction resumes when the store is reopened. */
  async close(): Promise<void> {
    this.#isClosing = true
    this.#lifetime.abort(new ApiError('stopped'))
    await this.#installing
    await this.#compactions.close()
    await this.#mutex.run(() => undefined)
  }
}
