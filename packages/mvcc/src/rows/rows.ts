import { type Backend, type DeferredTombstones, type RowSlot, rowBytes } from '@etcd-ts/backend'
import { BYTES_PER_ROW, type Borrowed, type Scheduler, type Task, type Wait } from '@etcd-ts/platform'
import type { KeyIndex } from '../index/key-index.ts'
import { ROW, ROW_LENGTH } from '../index/key-table.ts'
import { ColdRows, type ColdRowsOptions, type KeyRow } from './cold-rows.ts'
import { KeyValueReader, keyValueSize, tombstoneSize, writeKeyValue, writeTombstone } from './key-value.ts'
import type { PackedPairs } from './packed-pairs.ts'
import {
  REVISION_BYTES,
  TOMBSTONE_BYTES,
  readMain,
  writeRevisionKey,
  writeTombstoneKey,
} from './revision-key.ts'
import type { RevisionSizes } from './revision-sizes.ts'
import type { RowCache } from './row-cache.ts'
import type { VerifiedRows } from './verified-rows.ts'

const BUCKET = 'key'
/** Larger ranges bypass the cache, so that a scan does not evict the hot rows. */
export const CACHED_RANGE_ROWS_MAX = 1000

/** Rows that are at most this many revisions, or positions in one revision, apart are probably on the same page. */
const NEARBY_ROWS = 8
/** The backend reads ahead after this many nearby rows in sequence. Keys that were written in order are read that way. */
const NEARBY_READS_MIN = 4

const reader = new KeyValueReader()

/** Reads and writes the bucket `key` together with its index, so that the two always agree. */
export class Rows {
  readonly backend: Backend
  readonly index: KeyIndex
  readonly sizes: RevisionSizes
  readonly cold: ColdRows
  readonly #cache: RowCache
  readonly #key = new Uint8Array(REVISION_BYTES)
  /** The row that was last read from the backend, and how many reads in sequence have led to it. */
  readonly #lastRead = { main: 0, sub: 0, nearbyReads: 0 }
  /** The `rowBytes` of all rows, committed or not. */
  bytes: number
  /** Counts puts. A large row counts as several, as it does in a scan. */
  putWeight = 0
  verified: VerifiedRows

  constructor(
    options: ColdRowsOptions,
    index: KeyIndex,
    {
      bytes,
      sizes,
      verified,
      cache,
    }: { bytes: number; sizes: RevisionSizes; verified: VerifiedRows; cache: RowCache },
  ) {
    this.sizes = sizes
    this.bytes = bytes
    this.verified = verified
    this.backend = options.backend
    this.index = index
    this.cold = new ColdRows(
      options,
      ({ id, main, sub }) => id !== undefined && this.#cached(id, main, sub) !== undefined,
    )
    this.#cache = cache
  }

  /** Finds the row that a key has at `revision`. */
  placeOf(key: Uint8Array, revision: number): KeyRow | undefined {
    const { index } = this
    const id = index.find(key)
    return id !== 0 && index.findLiveAt(id, revision) ? { id, main: index.main, sub: index.sub } : undefined
  }

  /** Like `cold.waitFor`, for the row that a key has at `revision`. */
  waitForKey(key: Uint8Array, revision: number): Wait | undefined {
    return this.cold.waitFor({ length: 1, at: () => this.placeOf(key, revision) }, 0)
  }

  /** Returns the encoded pair at revision (main, sub) of a key. @param keep whether it may be cached */
  at(id: number, main: number, sub: number, keep: boolean): Uint8Array {
    return this.#cache.copy(this.peek(id, main, sub, keep))
  }

  /** Like `at`, but without a copy: the bytes are valid only until the next read or write. */
  peek(id: number, main: number, sub: number, keep = false): Borrowed {
    return this.#cached(id, main, sub) ?? this.#missed(id, main, sub, keep)
  }

  #missed(id: number, main: number, sub: number, keep: boolean): Uint8Array {
    const row = this.#stored(id, main, sub)
    if (keep && this.isNewest(id, main, sub)) {
      const { table } = this.index
      table.setFloat(id, ROW, this.#cache.missed(table.float(id, ROW), row))
    }
    return row
  }

  /** Appends a row to `pairs`. @returns its size in bytes */
  pack(id: number, main: number, sub: number, pairs: PackedPairs): number {
    const row = this.peek(id, main, sub)
    pairs.push(row)
    return row.length
  }

  /** Like `peek`, but returns only the value. */
  peekValue(id: number, main: number, sub: number): Borrowed {
    const row = this.peek(id, main, sub)
    reader.read(row)
    return row.subarray(reader.valueAt, reader.valueAt + reader.valueLength)
  }

  /** Returns the create revision of the generation that contains (main, sub). */
  createdOf(id: number, main: number, sub: number): number {
    if (this.isNewest(id, main, sub)) return this.index.createdOf(id)
    reader.read(this.peek(id, main, sub))
    return reader.createRevision
  }

  versionOf(id: number, main: number, sub: number): number {
    if (this.isNewest(id, main, sub)) return this.index.versionOf(id)
    reader.read(this.peek(id, main, sub))
    return reader.version
  }

  isNewest(id: number, main: number, sub: number): boolean {
    return this.index.mainOf(id) === main && this.index.subOf(id) === sub
  }

  #cached(id: number, main: number, sub: number): Uint8Array | undefined {
    if (!this.isNewest(id, main, sub)) return undefined
    const { table } = this.index
    return this.#cache.view(table.float(id, ROW), table.word(id, ROW_LENGTH))
  }

  #stored(id: number, main: number, sub: number): Uint8Array {
    writeRevisionKey(this.#key, 0, main, sub)
    const row = this.cold.peek(this.#key, this.#isSequential(main, sub))
    if (row !== undefined) return row
    const key = JSON.stringify(Buffer.from(this.index.keyOf(id)).toString())
    throw this.backend.corrupt(`revision ${main} of the key ${key} is missing`)
  }

  #isSequential(main: number, sub: number): boolean {
    const last = this.#lastRead
    const distance = main === last.main ? sub - last.sub : main - last.main + sub
    const isNearby = main >= last.main && distance > 0 && distance <= NEARBY_ROWS
    last.nearbyReads = isNearby ? last.nearbyReads + 1 : 0
    last.main = main
    last.sub = sub
    return last.nearbyReads >= NEARBY_READS_MIN
  }

  /** Returns the encoded pair of a live key. */
  newest(id: number): Uint8Array {
    return this.at(id, this.index.mainOf(id), this.index.subOf(id), true)
  }

  /** Writes a new revision of a key. @returns the slot of its row */
  put(
    id: number,
    key: Uint8Array,
    main: number,
    sub: number,
    created: number,
    version: number,
    value: Uint8Array,
    lease: bigint,
  ): RowSlot {
    const length = keyValueSize(key.length, created, main, version, value.length, lease)
    const slot = this.backend.reserve(BUCKET, REVISION_BYTES, length)
    this.bytes += rowBytes(REVISION_BYTES, length)
    this.putWeight += Math.ceil(length / BYTES_PER_ROW)
    writeRevisionKey(slot.bytes, slot.keyAt, main, sub)
    writeKeyValue(slot.bytes, slot.valueAt, key, created, main, version, value, lease)
    this.index.put(id, main, sub, created, version, length)
    return slot
  }

  tombstone(id: number, key: Uint8Array, main: number, sub: number): void {
    const slot = this.backend.reserve(BUCKET, TOMBSTONE_BYTES, tombstoneSize(key.length))
    this.#writeDeletion(slot, key, main, sub)
    this.index.tombstone(id, main, sub)
  }

  /**
   * Creates the tombstone rows for the leaves that revision `main` deleted as a whole. The backend asks for one batch at a time and
   * commits it in the same event-loop iteration, which takes several times as long. A batch therefore ends after one slice.
   *
   * @param written called when the last row has been created
   */
  tombstonesOf(main: number, scheduler: Scheduler, written: () => void): DeferredTombstones {
    return (reserve) => {
      scheduler.runSlice(this.#writeTombstones(main, scheduler.limits.largeRows, reserve))
      const hasMore = this.index.deletions.firstUnwritten(main) !== undefined
      if (!hasMore) written()
      return hasMore
    }
  }

  /** Writes one leaf per step, and stops after the leaf that reaches `rowsMax`. */
  *#writeTombstones(main: number, rowsMax: number, reserve: Backend['reserve']): Task<void> {
    const { index } = this
    for (let rows = 0; rows < rowsMax;) {
      const deletion = index.deletions.firstUnwritten(main)
      if (deletion === undefined) return
      const ids = index.deletedBy(deletion)
      for (let i = 0; i < ids.length; i++) {
        const key = index.keyOf(ids[i]!)
        this.#writeDeletion(
          reserve(BUCKET, TOMBSTONE_BYTES, tombstoneSize(key.length)),
          key,
          main,
          deletion.sub + i,
        )
      }
      rows += ids.length
      index.deletions.finish(deletion)
      yield
    }
  }

  #writeDeletion(slot: RowSlot, key: Uint8Array, main: number, sub: number): void {
    this.bytes += rowBytes(slot.keyLength, slot.valueLength)
    writeTombstoneKey(slot.bytes, slot.keyAt, main, sub)
    writeTombstone(slot.bytes, slot.valueAt, key)
  }

  /** Removes a row that a compaction has made unreadable. */
  remove(rowKey: Uint8Array, valueLength: number): void {
    this.backend.delete(BUCKET, rowKey)
    this.bytes -= rowBytes(rowKey.length, valueLength)
    this.sizes.removeRow(readMain(rowKey))
  }

  /**
   * Verifies that a scan up to `revision` has found `count` rows, not counting those that were removed since.
   *
   * @returns the corruption, which has been reported, if rows are missing or stale
   */
  checkCount(revision: number, count: number): Error | undefined {
    const expected = this.sizes.rowsUpTo(revision) ?? count
    if (count === expected) return undefined
    return this.backend.corrupt(`it has ${count} rows up to revision ${revision} instead of ${expected}`)
  }
}
