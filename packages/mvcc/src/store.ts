import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Backend, RowReader } from '@etcd-ts/backend'
import { type Clock, type Limits, Scheduler, type Task, runToCompletion } from '@etcd-ts/platform'
import { KeyIndex } from './index/key-index.ts'
import { type KeyRange, estimateBytes, hasChanged, hasMore, isLarge } from './index/leaf-ranges.ts'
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
import { type MovingPin, type Pin, RevisionPins, untilAborted } from './read/pins.ts'
import {
  askedRevision,
  deletedRange,
  limitOf,
  readDeletedPairs,
  readPacked,
  readRange,
  readSmallRange,
} from './read/range.ts'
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
import { Rows } from './rows/rows.ts'
import type { MvccStoreOptions } from './store-options.ts'
import { type OperationCounts, countDelete, countPut, noOperations } from './write/operation-counts.ts'
import { type TxnView, isReadOnlyTxn, readTxn, writeTxn } from './write/txn.ts'
import { WriteTxn } from './write/write-txn.ts'

const CACHE_BYTES = 32 * 1024 * 1024

/** Reading a change from the history takes so much less time than other work on a row. */
const CHANGES_A_ROW = 2

const reader = new KeyValueReader()

/**
 * Stores keys, with all their revisions since the last compaction, in a backend.
 *
 * Each write is a revision of the whole store and takes effect at once. The backend makes it durable later, together with the
 * index of the log entry that it came from. Only the code that applies the log calls the methods that write, one at a time. The
 * same calls give the same store on every member, down to the bytes and hashes.
 */
export class MvccStore {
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
  #present = new AbortController()
  #isClosing = false
  #revision = 0
  #installing: Promise<void> = Promise.resolve()
  #listener: ChangeListener | undefined
  #manyChanges: ManyChangesListener | undefined

  /**
   * Builds the index of all keys from `backend`, and continues a compaction that was interrupted.
   *
   * @throws DamagedRowsError when the rows in the backend are not those of a store
   */
  static async open(options: MvccStoreOptions): Promise<MvccStore> {
    const { backend, clock, random, leases = noLeases, scheduler = new Scheduler(clock) } = options
    const { limits } = scheduler
    const index = new KeyIndex(random.bytes(8))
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
   * Replaces all rows with those of the data file at `path`, which must be newer. A member does this when it receives the state
   * of another one. Reads see the old rows until the index of the new ones is complete. Then backend and store switch in one
   * turn of the event loop. Nobody may write meanwhile.
   *
   * Compactions of the old rows end. If the new rows are in the middle of a compaction, it continues. Hashes that are being
   * computed will cover the new rows.
   *
   * @param swapped runs in the turn of the switch, when store and backend already show the new rows. The caller has to replace
   * here everything else that it has read from the rows, above all the leases
   * @param readLeases reads the leases of the new rows before that, so that the store can attach their keys in steps. Without it,
   * the store attaches them in that turn to the leases that it was opened with
   * @throws DamagedRowsError, BackendError: the store keeps its old rows, except after `writeFailed`
   * @throws ApiError `stopped` when the store is closed meanwhile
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
    const options = { priority: 'raft', signal: this.#present.signal, inline: true } as const
    const index = new KeyIndex(this.#options.random.bytes(8))
    const replacement = this.#backend.openReplacement(path)
    try {
      const restored = await this.#scheduler.run(restoreRows(replacement, index, this.#limits), options)
      if (readLeases !== undefined) {
        const leases = await this.#scheduler.run(readLeases(replacement), options)
        await this.#scheduler.run(attachLeases(index, leases, this.#limits), options)
      }
      if (this.#isClosing) throw new ApiError('stopped')
      await this.#backend.install(replacement, () => {
        this.#present.abort(new ApiError('stopped'))
        this.#present = new AbortController()
        if (this.#isClosing) this.#present.abort(new ApiError('stopped'))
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
    this.#rows = new Rows(this.#backend, index, this.#options.cacheBytes ?? CACHE_BYTES)
    this.#txn = new WriteTxn(this.#rows, this.#leases, this.#scheduler, this.#counts, {
      ended: this.#end,
      written: () => this.#manyChanges?.readable(),
    })
    this.#revision = restored.revision
    this.#compactions.adopt(this.#rows, restored, this.#present.signal)
  }

  /** The newest revision. It is 1 in a new store. */
  get revision(): number {
    return this.#revision
  }

  /** The newest revision whose changes can be read. Those of a large deletion come a little later. */
  get readableRevision(): number {
    return this.readableUntil(0)
  }

  /** Does the same as `readableRevision` for somebody who reads from a revision on: deletions before that are not in the way. */
  readableUntil(from: number): number {
    return this.#rows.index.deletions.completeRevision(this.#revision, from)
  }

  /** Revisions below this one cannot be read; -1 before the first compaction. */
  get compactedRevision(): number {
    return this.#compactions.revision
  }

  /** The history from this revision on is still there. It is below `compactedRevision` while compactions wait for readers. */
  get retainedRevision(): number {
    return this.#compactions.retainedRevision
  }

  /** Keys that can be read at the newest revision. */
  get keyCount(): number {
    return this.#rows.index.liveKeys
  }

  /** Memory of the index, in bytes. */
  get indexBytes(): number {
    return this.#rows.index.byteLength
  }

  /**
   * Asserts the invariants of the key index, for tests. It may be called between any two steps, also those of a large change. It
   * changes nothing, and takes time in proportion to the number of keys and revisions.
   *
   * @throws Error that names the violated invariant
   */
  checkInvariants(): void {
    this.#rows.index.checkInvariants(this.#revision + 1) // a change in steps has the next revision
    if (this.#compactions.isDone) this.#rows.index.order.checkFill()
  }

  /**
   * Calls `listener` with the changes of each revision from now on. With undefined it calls nobody.
   *
   * @param manyChanges notified in place of `listener` when a revision is too large for its changes to be listed
   */
  setChangeListener(listener: ChangeListener | undefined, manyChanges?: ManyChangesListener): void {
    this.#listener = listener
    this.#manyChanges = manyChanges
  }

  /** Reads a range. @throws ApiError `futureRevision`, `compacted` */
  range(request: etcdserverpb.RangeRequest): RangeResult {
    return readRange(request, this.#rows, this.#revision, this.compactedRevision)
  }

  /** Reads a range, unless it has many more rows than `rowsMax`, or large ones: then the result is undefined. */
  smallRange(request: etcdserverpb.RangeRequest, rowsMax: number): RangeResult | undefined {
    return readSmallRange(request, this.#rows, this.#revision, this.compactedRevision, rowsMax)
  }

  /** Whether more than about `keysMax` keys lie in `[from, to)`, be they deleted. It takes a thousandth of the time to read them. */
  hasMoreKeys(from: Uint8Array, to: Uint8Array, keysMax: number): boolean {
    return hasMore(this.#rows.index, from, to, keysMax)
  }

  /** Whether a range has too many keys, or bytes, to be read in one turn of the event loop. */
  isLarge(range: KeyRange): boolean {
    return isLarge(this.#rows.index, range, this.#limits)
  }

  /** Estimates the size of a range's answer in bytes. */
  rangeBytes(request: etcdserverpb.RangeRequest): number {
    const { key, rangeEnd, keysOnly } = request
    if (request.countOnly) return 0
    const end = rangeEnd.length === 0 ? Buffer.concat([key, Buffer.of(0)]) : rangeEnd
    return estimateBytes(this.#rows.index, key, end, limitOf(request), keysOnly)
  }

  /**
   * Reads a range of any size in steps, all of it at the revision at which it begins. Compactions wait until it ends.
   *
   * @param countsAll otherwise `count` leaves out keys behind the limit, which saves time
   * @throws ApiError `futureRevision`, `compacted`, `stopped`
   */
  rangeInSteps(request: etcdserverpb.RangeRequest, countsAll = true): Task<RangeResult<PackedPairs>> {
    return this.#withPresentRows(() => {
      const revision = this.#revision
      const main = askedRevision(request.revision, revision, this.compactedRevision)
      const options = { countsAll, rowsPerStep: this.#limits.rowsPerStep }
      const steps = readPacked(request, this.#rows, revision, main, options)
      return this.#pins.read(steps, main, this.#present.signal)
    })
  }

  /** Writes a key. @throws ApiError `leaseNotFound`, `keyNotFound`; nothing has been written then */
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
   * Deletes a range of any size. Until the last step, everybody else sees the store as it was before; the next write has to wait
   * for it. The same holds for the other changes in steps. Of very many pairs the result says how to read them.
   */
  *deleteRangeInSteps(request: etcdserverpb.DeleteRangeRequest): Task<DeleteRangeResult> {
    const txn = this.#begin()
    countDelete(this.#counts, request)
    if (!request.prevKv || !this.isLarge(request)) return yield* txn.run(txn.deleteRange(request))
    const before = this.#revision
    const result = yield* txn.run(txn.deleteRange({ ...request, prevKv: false }))
    const range = deletedRange(request)
    const task = readDeletedPairs(range, before, this.#rows, this.#limits.rowsPerStep)
    return { ...result, unread: this.#defer({ revision: before, ranges: [range], task }) }
  }

  /** Deletes those of `keys` that exist, in the given order and as one revision. */
  deleteKeys(keys: readonly Uint8Array[]): void {
    runToCompletion(this.deleteKeysInSteps(keys))
  }

  /** Does the same as `deleteKeys`. Revoking a lease does this. */
  deleteKeysInSteps(keys: Iterable<Uint8Array>): Task<void> {
    const txn = this.#begin()
    return txn.run(txn.deleteKeys(keys))
  }

  /**
   * Deletes the keys of a lease that lie in a range, in the order of their bytes and as one revision. The lease has to end after
   * that: it is not told that it has lost them.
   */
  deleteLeasedInSteps(leaseId: bigint, from: Uint8Array, to: Uint8Array): Task<void> {
    const txn = this.#begin()
    return txn.run(txn.deleteLeased(leaseId, from, to))
  }

  /** Does the same as `txnInSteps`. */
  txn(request: etcdserverpb.TxnRequest): TxnResult {
    return runToCompletion(this.txnInSteps(request))
  }

  /**
   * Runs a txn that `checkTxn` has accepted.
   *
   * @param defersReads whether a txn that writes may leave large reads to `unread` of its result
   * @throws ApiError `keyNotFound`, `leaseNotFound`, `futureRevision`, `compacted`. Nothing has been written then, with
   * one exception, which `nestRanges` excludes: a range at the top level of a txn that also writes
   */
  *txnInSteps(request: etcdserverpb.TxnRequest, defersReads = false): Task<TxnResult> {
    if (isReadOnlyTxn(request)) return yield* this.#read((view) => readTxn(request, view))
    const txn = this.#begin()
    const view = this.#view()
    const { result, rangeError, unread } = yield* txn.run(writeTxn(request, txn, view, defersReads))
    if (rangeError !== undefined) throw rangeError
    if (unread === undefined) return result
    return { ...result, unread: this.#defer({ ...unread, revision: view.compacted }) }
  }

  /** Binds a deferred read to the current rows. */
  #defer<Result>(read: DeferredRead<Result>): DeferredRead<Result> {
    const { signal } = this.#present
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

  /** Does a read that may look at all revisions which are there when it begins. */
  #read<Result>(begin: (view: TxnView) => Task<Result>): Task<Result> {
    return this.#withPresentRows(() =>
      this.#pins.read(begin(this.#view()), this.compactedRevision, this.#present.signal),
    )
  }

  /** Begins a read anew when all rows were replaced meanwhile. @throws ApiError `stopped` */
  *#withPresentRows<Result>(begin: () => Task<Result>): Task<Result> {
    for (;;) {
      const { signal } = this.#present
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
    if (txn.changes !== undefined) this.#listener?.(this.#revision, txn.changes)
    else this.#manyChanges?.made()
  }

  /**
   * Makes revisions below `revision` unreadable at once, and removes their rows in the background.
   *
   * @returns a promise that resolves when the rows are removed durably, unless the program ends before that
   * @throws ApiError `compacted`, `futureRevision`
   */
  compact(revision: bigint): Promise<void> {
    if (revision > this.#revision) throw new ApiError('futureRevision')
    return this.#compactions.compact(revision)
  }

  /**
   * Computes the hash of the history up to `revision`; 0 means the newest one.
   *
   * @throws ApiError `futureRevision`, `compacted` (as a rejection)
   */
  async hashKv(revision: bigint): Promise<HashKvResult> {
    // A compaction can be at revision 0 too, but here that stands for the newest one.
    const remembered = this.#compactions.hashes.find((hash) => BigInt(hash.revision) === revision)
    if (remembered !== undefined && revision !== 0n) return remembered
    for (;;) {
      const { signal } = this.#present
      try {
        return await this.#mutex.run(() => this.#hashHistory(revision, signal))
      } catch (error) {
        if (error !== signal.reason || this.#isClosing) throw error
      }
    }
  }

  /**
   * Returns the hashes of the last ten compactions since the start, oldest first. Each covers the history before its
   * compaction.
   */
  compactionHashes(): readonly HashKvResult[] {
    return this.#compactions.hashes
  }

  #hashHistory(asked: bigint, signal: AbortSignal): Promise<HashKvResult> {
    signal.throwIfAborted() // the rows were replaced while it waited for the mutex
    const view = { current: this.#revision, compacted: this.compactedRevision }
    return this.#timed('history', () => hashHistory(this.#rows, asked, view, this.#scheduler, signal))
  }

  /** Computes the hash of everything in the backend. Members with the same keys may have different ones. */
  hash(): Promise<number> {
    return this.#timed('backend', () => hashBackend(this.#backend, this.#scheduler))
  }

  async #timed<Hash>(of: 'backend' | 'history', compute: () => Promise<Hash>): Promise<Hash> {
    const beganMs = this.#clock.monotonicMs()
    const hash = await compute()
    this.#options.onHashed?.(of, this.#clock.monotonicMs() - beganMs)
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

  /** Whether revision `since` or a later one has changed a key of a range, or a compaction hides that. It reads no rows. */
  mayHaveChanged(range: KeyRange, since: number): boolean {
    return since < this.retainedRevision || hasChanged(this.#rows.index, range, since)
  }

  /**
   * Reads the changes since a revision, up to `readableUntil` at most, oldest first, and always whole revisions. Compactions
   * wait until it ends.
   *
   * @param limits the call ends with the revision that reaches one of them
   * @param isWanted is called with each key, as a string with one character for each byte; it must not call the store
   * @param parts gets a large revision, instead of `visit`
   * @returns the revision to continue from
   * @throws ApiError `compacted` when `from` is below `retainedRevision`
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
    const steps = reading.read(from, this.readableUntil(from), CHANGES_A_ROW * this.#limits.rowsPerStep)
    const next = yield* this.#pins.read(steps, from, this.#present.signal)
    // Not from within the scan: who looks at changes may read the store.
    for (const { revision, changes } of reading.found) visit(revision, changes)
    return next
  }

  /**
   * Returns the pair that a change replaced or deleted. It is undefined if the key was new, or if a compaction has removed the
   * pair.
   *
   * @param revision the revision of the change
   */
  pairBefore({ deleted, kv }: Change, revision: number): Uint8Array | undefined {
    reader.read(kv)
    if ((!deleted && reader.createRevision === revision) || revision - 1 < this.retainedRevision)
      return undefined
    this.#counts.ranges++
    const { index } = this.#rows
    const id = index.find(kv.subarray(reader.keyAt, reader.keyAt + reader.keyLength))
    if (id === 0 || !index.findLiveAt(id, revision - 1)) return undefined
    return this.#rows.at(id, index.main, index.sub, false)
  }

  /** Stops the work in the background. A compaction continues when the store is opened again. */
  async close(): Promise<void> {
    this.#isClosing = true
    this.#present.abort(new ApiError('stopped'))
    await this.#installing
    await this.#compactions.close()
    await this.#mutex.run(() => undefined)
  }
}
