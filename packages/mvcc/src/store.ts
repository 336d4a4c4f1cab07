import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Backend, RowReader } from '@etcd-ts/backend'
import { type Clock, ROWS_PER_STEP, type Task, runToCompletion } from '@etcd-ts/platform'
import {
  type ChangeLimits,
  type ChangeListener,
  ChangeReading,
  type ManyChangesListener,
  type PartsListener,
} from './changes.ts'
import { Compactions } from './compactions.ts'
import { hashBackend, hashHistory } from './hash.ts'
import { KeyIndex } from './key-index.ts'
import { KeyValueReader } from './key-value.ts'
import { type KeyRange, deletedRange, lateRead, readDeletedPairs } from './late-reads.ts'
import { estimateBytes, hasChanged, hasMore, isLarge } from './leaf-ranges.ts'
import { type LeaseIndex, noLeases } from './lease-index.ts'
import { type HistoryHold, LongReads } from './long-reads.ts'
import { type OperationCounts, countDelete, countPut, noOperations } from './operation-counts.ts'
import type { PackedPairs } from './packed-pairs.ts'
import { askedRevision, readPacked, readRange, readSmallRange } from './range.ts'
import { limitOf } from './range-steps.ts'
import { type Restored, attachLeases, restoreRows } from './restore.ts'
import type { Change, DeleteRangeResult, HashKvResult, PutResult, RangeResult, TxnResult } from './results.ts'
import { Rows } from './rows.ts'
import { ScanStopped } from './scan.ts'
import type { MvccStoreOptions } from './store-options.ts'
import { Turns, inTurns } from './turns.ts'
import { isReadOnlyTxn, readTxn, writeTxn } from './txn.ts'
import type { TxnView } from './txn-run.ts'
import { WriteTxn } from './write-txn.ts'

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
  readonly #rowsPerStep: number
  readonly #counts: OperationCounts
  readonly #turns = new Turns()
  readonly #longReads = new LongReads()
  readonly #compactions: Compactions
  #rows!: Rows
  #txn!: WriteTxn
  /** Ends what works on the present rows in the background: when they are replaced, or the store closes. */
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
    const { backend, clock, random, leases = noLeases } = options
    const index = new KeyIndex(random.bytes(8))
    const restored = await restoreRows(backend, index, clock, new AbortController().signal)
    runToCompletion(attachLeases(index, leases))
    return new MvccStore(index, options, restored)
  }

  private constructor(index: KeyIndex, options: MvccStoreOptions, restored: Restored) {
    this.#backend = options.backend
    this.#clock = options.clock
    this.#leases = options.leases ?? noLeases
    this.#options = options
    this.#rowsPerStep = options.rowsPerStep ?? ROWS_PER_STEP
    this.#counts = options.counts ?? noOperations()
    this.#compactions = new Compactions(options, this.#turns, this.#longReads)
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
    const { signal } = this.#present
    const index = new KeyIndex(this.#options.random.bytes(8))
    const replacement = this.#backend.openReplacement(path)
    try {
      const restored = await restoreRows(replacement, index, this.#clock, signal)
      if (readLeases !== undefined) {
        const leases = await inTurns(readLeases(replacement), this.#clock)
        await inTurns(attachLeases(index, leases), this.#clock)
      }
      if (this.#isClosing) throw new ScanStopped()
      await this.#backend.install(replacement, () => {
        this.#present.abort()
        this.#present = new AbortController()
        if (this.#isClosing) this.#present.abort()
        this.#adopt(index, restored)
        swapped()
        if (readLeases === undefined) runToCompletion(attachLeases(index, this.#leases))
        this.#compactions.resume()
      })
    } catch (error) {
      await replacement.close()
      throw error instanceof ScanStopped ? new ApiError('stopped') : error
    }
  }

  #adopt(index: KeyIndex, restored: Restored): void {
    this.#rows = new Rows(this.#backend, index, this.#options.cacheBytes ?? CACHE_BYTES)
    this.#txn = new WriteTxn(this.#rows, this.#leases, this.#rowsPerStep, this.#clock, this.#counts, {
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
   * @param manyChanges is told instead of a revision with thousands of changes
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
    return isLarge(this.#rows.index, range, this.#rowsPerStep)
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
      const options = { countsAll, rowsPerStep: this.#rowsPerStep }
      const steps = readPacked(request, this.#rows, revision, main, options)
      return this.#longReads.run(steps, main, this.#present.signal)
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
    return unread === undefined ? result : { ...result, prevKvs: runToCompletion(unread) }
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
    const steps = readDeletedPairs(range, before, this.#rows, this.#rowsPerStep)
    return {
      ...result,
      unread: lateRead({ ranges: [range], steps }, before, this.#longReads, this.#present.signal),
    }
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
   * @param readsLater whether a txn that writes may leave large reads to `unread` of its result
   * @throws ApiError `keyNotFound`, `leaseNotFound`, `futureRevision`, `compacted`. Nothing has been written then, with
   * one exception, which `nestRanges` excludes: a range at the top level of a txn that also writes
   */
  *txnInSteps(request: etcdserverpb.TxnRequest, readsLater = false): Task<TxnResult> {
    if (isReadOnlyTxn(request)) return yield* this.#read((view) => readTxn(request, view))
    const txn = this.#begin()
    const view = this.#view()
    const { result, rangeError, unread } = yield* txn.run(writeTxn(request, txn, view, readsLater))
    if (rangeError !== undefined) throw rangeError
    if (unread === undefined) return result
    return { ...result, unread: lateRead(unread, view.compacted, this.#longReads, this.#present.signal) }
  }

  #view(): TxnView {
    return {
      rows: this.#rows,
      leases: this.#leases,
      current: this.#revision,
      compacted: this.compactedRevision,
      rowsPerStep: this.#rowsPerStep,
      counts: this.#counts,
    }
  }

  /** Does a read that may look at all revisions which are there when it begins. */
  #read<Result>(begin: (view: TxnView) => Task<Result>): Task<Result> {
    return this.#withPresentRows(() =>
      this.#longReads.run(begin(this.#view()), this.compactedRevision, this.#present.signal),
    )
  }

  /** Begins a read anew when all rows were replaced meanwhile. @throws ApiError `stopped` */
  *#withPresentRows<Result>(begin: () => Task<Result>): Task<Result> {
    for (;;) {
      try {
        return yield* begin()
      } catch (error) {
        if (!(error instanceof ScanStopped)) throw error
        if (this.#isClosing) throw new ApiError('stopped')
      }
    }
  }

  #begin(): WriteTxn {
    const isWanted = this.#listener !== undefined
    this.#txn.begin(this.#revision, this.compactedRevision, isWanted, this.#manyChanges === undefined)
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
      try {
        return await this.#turns.run(() => this.#hashHistory(revision))
      } catch (error) {
        if (!(error instanceof ScanStopped)) throw error
        if (this.#isClosing) throw new ApiError('stopped')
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

  #hashHistory(asked: bigint): Promise<HashKvResult> {
    const view = { current: this.#revision, compacted: this.compactedRevision }
    return this.#timed('history', () =>
      hashHistory(this.#rows, asked, view, this.#clock, this.#present.signal),
    )
  }

  /** Computes the hash of everything in the backend. Members with the same keys may have different ones. */
  hash(): Promise<number> {
    return this.#timed('backend', () => hashBackend(this.#backend, this.#clock))
  }

  async #timed<Hash>(of: 'backend' | 'history', compute: () => Promise<Hash>): Promise<Hash> {
    const beganMs = this.#clock.monotonicMs()
    const hash = await compute()
    this.#options.onHashed?.(of, this.#clock.monotonicMs() - beganMs)
    return hash
  }

  /** Keeps compactions from removing the history that `hold` needs, until the returned function is called. */
  holdHistory(hold: HistoryHold): () => void {
    return this.#longReads.hold(hold)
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
    const steps = reading.read(from, this.readableUntil(from), CHANGES_A_ROW * this.#rowsPerStep)
    const next = yield* this.#longReads.run(steps, from, this.#present.signal)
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
    this.#present.abort()
    await this.#installing
    await this.#compactions.close()
    await this.#turns.run(() => undefined)
  }
}
