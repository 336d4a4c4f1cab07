import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { DeferredTombstones } from '@etcd-ts/backend'
import type { Scheduler, Task } from '@etcd-ts/platform'
import { type LeafLeases, deleteLeaves, hasMore } from '../index/leaf-ranges.ts'
import type { LeaseIndex } from '../lease-index.ts'
import { readRangeInSteps } from '../read/range.ts'
import type { Change, DeleteRangeResult, Pairs, PutResult, RangeResult } from '../results.ts'
import { KeyValueReader, deletedKeyValue } from '../rows/key-value.ts'
import { PREV_KVS_TAG, PackedPairs } from '../rows/packed-pairs.ts'
import { revisionKey } from '../rows/revision-key.ts'
import type { Rows } from '../rows/rows.ts'
import type { OperationCounts } from './operation-counts.ts'

const reader = new KeyValueReader()

export interface TxnListener {
  /** Called synchronously in the transaction's last step. */
  ended(txn: WriteTxn): void
  /** Called when a transaction's deferred tombstones have been written. */
  written(): void
}

/**
 * Groups changes into one revision. Reads within the transaction see them immediately. Other readers see the previous
 * revision until the transaction ends, so they can run between the steps of a large one. There is only one writer.
 */
export class WriteTxn {
  readonly #rows: Rows
  readonly #leases: LeaseIndex
  readonly #rowsPerStep: number
  readonly #scheduler: Scheduler
  readonly #listener: TxnListener
  readonly #counts: OperationCounts
  #base = 0
  #compacted = -1
  /** The number of changes so far, which is also the next sub-revision. */
  changed = 0
  /** The list of changes, if the store has a listener. */
  changes: Change[] | undefined
  /** Set once it is known to have more than `largeRows` changes. It then lists no changes, and deletes whole leaves. */
  #isLarge = false
  /** Whether some rows are written only after the transaction has ended. */
  #defersTombstones = false
  /** `Rows.putWeight` at the last large transaction that found no deferred tombstones waiting. */
  #putWeightWhenComplete = 0
  #undeferredRows = 0

  constructor(
    rows: Rows,
    leases: LeaseIndex,
    scheduler: Scheduler,
    counts: OperationCounts,
    listener: TxnListener,
  ) {
    this.#counts = counts
    this.#rows = rows
    this.#leases = leases
    this.#rowsPerStep = scheduler.limits.rowsPerStep
    this.#scheduler = scheduler
    this.#listener = listener
  }

  /** Starts a transaction on top of `revision`. @param wantsChanges whether to list them, unless it is large */
  begin(revision: number, compacted: number, wantsChanges: boolean): void {
    this.#base = revision
    this.#compacted = compacted
    this.changed = 0
    this.changes = wantsChanges ? [] : undefined
    this.#isLarge = false
    this.#defersTombstones = false
  }

  /**
   * If the process crashes between two steps, the backend discards the partial change. A write reads cold rows itself, and
   * pauses between them. If it waited for a prefetch, all later entries would queue behind the reads of clients.
   */
  *run<Result>(steps: Task<Result>): Task<Result> {
    const { backend, cold } = this.#rows
    let hasBegun = false
    for (;;) {
      const next = cold.readAs('write', () => steps.next())
      if (!hasBegun && (this.#defersTombstones || (next.done !== true && this.changed > 0))) {
        backend.beginChange('key', revisionKey(this.#base + 1))
        hasBegun = true
      }
      if (next.done === true) {
        if (hasBegun) backend.endChange(this.#defersTombstones ? this.#tombstones() : undefined)
        this.#listener.ended(this)
        return next.value
      }
      if (this.changed > this.#scheduler.limits.largeRows) this.#becomeLarge()
      yield cold.pause()
    }
  }

  #becomeLarge(): void {
    if (this.#isLarge) return
    this.#isLarge = true
    this.changes = undefined
    const { index, putWeight } = this.#rows
    if (index.deletions.completeRevision(this.#base) === this.#base) this.#putWeightWhenComplete = putWeight
    this.#undeferredRows = putWeight - this.#putWeightWhenComplete
  }

  /**
   * Deferred tombstones are written slowly, so a client that keeps putting and deleting keys would outrun them. While earlier ones
   * wait, a deletion therefore writes as many tombstones itself as there have been puts meanwhile.
   */
  get #mayDefer(): boolean {
    return this.#isLarge && this.changed >= this.#undeferredRows
  }

  #tombstones(): DeferredTombstones {
    return this.#rows.tombstonesOf(this.#base + 1, this.#scheduler, () => this.#listener.written())
  }

  /** The revision that reads within the transaction see: its own, once it has changed anything. */
  get revision(): number {
    return this.changed === 0 ? this.#base : this.#base + 1
  }

  range(request: etcdserverpb.RangeRequest): Task<RangeResult<Pairs>> {
    return readRangeInSteps(request, this.#rows, this.revision, this.#compacted, this.#rowsPerStep)
  }

  /** @throws ApiError `leaseNotFound`, `keyNotFound`, before anything is changed */
  put(request: etcdserverpb.PutRequest): PutResult {
    const { key, ignoreValue, ignoreLease } = request
    let { value, lease } = request
    if (lease !== 0n && !this.#leases.has(lease)) throw new ApiError('leaseNotFound')
    const { index } = this.#rows
    const { table } = index
    let id = index.find(key)
    const isLive = id !== 0 && table.isLive(id)
    let prevKv: Uint8Array | undefined
    if (ignoreValue || ignoreLease || request.prevKv) {
      if (isLive) {
        const row = this.#rows.newest(id)
        reader.read(row)
        if (ignoreValue) value = row.subarray(reader.valueAt, reader.valueAt + reader.valueLength)
        if (ignoreLease) lease = reader.lease
        if (request.prevKv) prevKv = row
      } else if (ignoreValue || ignoreLease) {
        throw new ApiError('keyNotFound')
      }
    }
    if (id === 0) id = index.add(key)
    const main = this.#base + 1
    const created = isLive ? index.createdOf(id) : main
    const version = isLive ? index.versionOf(id) + 1 : 1
    const slot = this.#rows.put(id, key, main, this.changed++, created, version, value, lease)
    this.#counts.putBytes += key.length + value.length
    if (table.hasLease(id)) this.#detach(id, key)
    if (lease !== 0n && this.#leases.has(lease)) {
      this.#leases.attach(lease, key)
      index.setLease(id, lease)
    }
    if (this.changes !== undefined) {
      // A copy, because the slot may be committed and reused before the watchers are served.
      const kv = Buffer.from(slot.bytes.subarray(slot.valueAt, slot.valueAt + slot.valueLength))
      this.changes.push({ deleted: false, kv })
    }
    return { kind: 'put', revision: main, prevKv }
  }

  *deleteRange({ key, rangeEnd, prevKv }: etcdserverpb.DeleteRangeRequest): Task<DeleteRangeResult> {
    const { index } = this.#rows
    let prevKvs: Uint8Array[] | PackedPairs = []
    const before = this.changed
    if (rangeEnd.length === 0) {
      const id = index.find(key)
      if (id !== 0 && index.table.isLive(id)) {
        if (prevKv) prevKvs.push(this.#rows.newest(id))
        this.#delete(id, key)
      }
    } else {
      if (this.#isLargeRange(key, rangeEnd)) this.#becomeLarge()
      const leases = { only: 0n, losing: this.#detacher(key, rangeEnd) }
      for (let from: Uint8Array | undefined = key; from !== undefined;) {
        const next: Uint8Array | undefined = prevKv ? from : this.#deleteLeaves(from, rangeEnd, leases)
        if (next !== from) from = next
        else {
          from = index.collectPart(from, rangeEnd, Infinity, this.#rowsPerStep)
          const { ids } = index
          if (prevKv && from !== undefined && this.changed === before) prevKvs = new PackedPairs(PREV_KVS_TAG)
          for (const id of prevKv ? ids : []) {
            if (this.#rows.cold.isPauseDue) yield
            prevKvs.push(this.#rows.newest(id))
          }
          this.#deleteAll(ids)
        }
        if (from !== undefined) yield
      }
    }
    return { kind: 'deleteRange', revision: this.revision, deleted: this.changed - before, prevKvs }
  }

  /** Deletes a lease's keys within `[from, to)` without detaching them, because the lease is revoked next. */
  *deleteLeased(lease: bigint, from: Uint8Array, to: Uint8Array): Task<void> {
    const { index } = this.#rows
    if (this.#isLargeRange(from, to)) this.#becomeLarge()
    for (let start: Uint8Array | undefined = from; start !== undefined;) {
      const next: Uint8Array | undefined = this.#deleteLeaves(start, to, { only: lease })
      if (next !== start) start = next
      else {
        start = index.collectPart(start, to, Infinity, this.#rowsPerStep)
        const ids = index.ids.filter((id) => index.table.lease(id) === lease)
        for (const id of ids) index.setLease(id, 0n)
        this.#deleteAll(ids)
      }
      if (start !== undefined) yield
    }
  }

  #isLargeRange(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    return hasMore(this.#rows.index, key, rangeEnd, this.#scheduler.limits.largeRows)
  }

  /**
   * In a large transaction, deletes whole leaves from the start of a range.
   *
   * @returns the key to continue from: `from` itself if no leaf qualified, undefined at the end of the range
   */
  #deleteLeaves(from: Uint8Array, to: Uint8Array, leases: LeafLeases): Uint8Array | undefined {
    if (!this.#mayDefer) return from
    const main = this.#base + 1
    const { index } = this.#rows
    const { deleted, next } = deleteLeaves(index, from, to, leases, main, this.changed, this.#rowsPerStep)
    this.changed += deleted
    if (deleted > 0) this.#defersTombstones = true
    return next
  }

  /** @returns a function that detaches the range from a lease once, or undefined if the lessor has no `detachRange` */
  #detacher(from: Uint8Array, to: Uint8Array): LeafLeases['losing'] {
    const leases = this.#leases
    if (leases.detachRange === undefined) return undefined
    const detached = new Set<bigint>()
    return (lease) => {
      if (detached.has(lease)) return
      detached.add(lease)
      leases.detachRange?.(lease, from, to)
    }
  }

  /** Deletes those of `keys` that exist, in the given order. */
  *deleteKeys(keys: Iterable<Uint8Array>): Task<void> {
    const { index } = this.#rows
    let count = 0
    for (const key of keys) {
      const id = index.find(key)
      if (id !== 0 && index.table.isLive(id)) this.#delete(id, key)
      if (++count % this.#rowsPerStep === 0) yield
    }
  }

  /** Deletes keys, which must be in key order. */
  #deleteAll(ids: readonly number[]): void {
    const { index } = this.#rows
    const leaf = this.#mayDefer ? index.leafWith(ids) : -1
    if (leaf < 0) {
      for (const id of ids) this.#delete(id, index.keyOf(id))
      return
    }
    for (const id of ids) if (index.table.hasLease(id)) this.#detach(id, index.keyOf(id))
    index.deleteLeaf(leaf, this.#base + 1, this.changed)
    this.changed += ids.length
    this.#defersTombstones = true
  }

  #delete(id: number, key: Uint8Array): void {
    const main = this.#base + 1
    this.#rows.tombstone(id, key, main, this.changed++)
    if (this.#rows.index.table.hasLease(id)) this.#detach(id, key)
    this.changes?.push({ deleted: true, kv: deletedKeyValue(key, main) })
  }

  #detach(id: number, key: Uint8Array): void {
    const { index } = this.#rows
    this.#leases.detach(index.table.lease(id), key)
    index.setLease(id, 0n)
  }
}
