import type { Backend, LateRows, RowSlot } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import type { KeyIndex } from './key-index.ts'
import { KeyValueReader, keyValueSize, tombstoneSize, writeKeyValue, writeTombstone } from './key-value.ts'
import { ROW, ROW_LENGTH } from './key-table.ts'
import type { PackedPairs } from './packed-pairs.ts'
import { RowCache } from './row-cache.ts'
import { REVISION_BYTES, TOMBSTONE_BYTES, writeRevisionKey, writeTombstoneKey } from './revision-key.ts'

const BUCKET = 'key'
/** A range of more rows than this leaves the cache as it is. */
export const CACHED_RANGE_ROWS_MAX = 1000

/** The backend takes several times as long again to commit the rows that are made in this time, in the same turn. */
const LATE_ROWS_MS = 1.5

const reader = new KeyValueReader()

/** Reads and writes the bucket `key` together with its index, so that the two always agree. */
export class Rows {
  readonly backend: Backend
  readonly index: KeyIndex
  readonly #cache: RowCache
  readonly #key = new Uint8Array(REVISION_BYTES)

  constructor(backend: Backend, index: KeyIndex, cacheBytes: number) {
    this.backend = backend
    this.index = index
    this.#cache = new RowCache(cacheBytes)
  }

  /**
   * The encoded pair of the revision (main, sub) of a key.
   *
   * @param keep remember it for the next read
   */
  at(id: number, main: number, sub: number, keep: boolean): Uint8Array {
    const cached = this.#cached(id, main, sub)
    if (cached !== undefined) return cached
    const row = this.#stored(main, sub)
    if (keep && this.#isNewest(id, main, sub)) {
      const { table } = this.index
      this.#cache.forget(table.float(id, ROW))
      const place = this.#cache.copy(row)
      table.setFloat(id, ROW, place)
      const copy = this.#cache.view(place, row.length)
      if (copy !== undefined) return copy
    }
    return new Uint8Array(row)
  }

  /** The same as `at`, without a copy: the bytes are valid until the next call of the backend. */
  peek(id: number, main: number, sub: number): Uint8Array {
    return this.#cached(id, main, sub) ?? this.#stored(main, sub)
  }

  /** Copies a row to `pairs`. No object is made for one that is in memory. @returns its size in bytes */
  pack(id: number, main: number, sub: number, pairs: PackedPairs): number {
    if (this.#isNewest(id, main, sub) && this.#cache.find(this.index.table.float(id, ROW))) {
      const { chunk, at } = this.#cache
      const length = this.index.rowLengthOf(id)
      pairs.push(chunk, at, at + length)
      return length
    }
    const row = this.#stored(main, sub)
    pairs.push(row)
    return row.length
  }

  /** The value in a revision of a key, valid as long as what `peek` returns. */
  peekValue(id: number, main: number, sub: number): Uint8Array {
    const row = this.peek(id, main, sub)
    reader.read(row)
    return row.subarray(reader.valueAt, reader.valueAt + reader.valueLength)
  }

  /** The revision that created a key, of the generation that (main, sub) is in. */
  createdOf(id: number, main: number, sub: number): number {
    if (this.#isNewest(id, main, sub)) return this.index.createdOf(id)
    reader.read(this.peek(id, main, sub))
    return reader.createRevision
  }

  /** The version that a key had with (main, sub). */
  versionOf(id: number, main: number, sub: number): number {
    if (this.#isNewest(id, main, sub)) return this.index.versionOf(id)
    reader.read(this.peek(id, main, sub))
    return reader.version
  }

  #isNewest(id: number, main: number, sub: number): boolean {
    return this.index.mainOf(id) === main && this.index.subOf(id) === sub
  }

  #cached(id: number, main: number, sub: number): Uint8Array | undefined {
    if (!this.#isNewest(id, main, sub)) return undefined
    const { table } = this.index
    return this.#cache.view(table.float(id, ROW), table.word(id, ROW_LENGTH))
  }

  #stored(main: number, sub: number): Uint8Array {
    writeRevisionKey(this.#key, 0, main, sub)
    const row = this.backend.peek(BUCKET, this.#key)
    if (row === undefined) throw new Error(`the row of revision ${main}/${sub} is missing`)
    return row
  }

  /** The encoded pair of a key that can be read now. */
  newest(id: number): Uint8Array {
    return this.at(id, this.index.mainOf(id), this.index.subOf(id), true)
  }

  /** Writes a revision of a key. @returns the slot of its row */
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
    writeRevisionKey(slot.bytes, slot.keyAt, main, sub)
    writeKeyValue(slot.bytes, slot.valueAt, key, created, main, version, value, lease)
    const { index } = this
    this.#cache.forget(index.table.float(id, ROW))
    index.put(id, main, sub, created, version)
    index.table.setFloat(id, ROW, this.#cache.note(slot.bytes, slot.valueAt))
    index.table.setWord(id, ROW_LENGTH, length)
    return slot
  }

  /** Writes the deletion of a key. */
  tombstone(id: number, key: Uint8Array, main: number, sub: number): void {
    const slot = this.backend.reserve(BUCKET, TOMBSTONE_BYTES, tombstoneSize(key.length))
    writeDeletion(slot, key, main, sub)
    this.#cache.forget(this.index.table.float(id, ROW))
    this.index.tombstone(id, main, sub)
  }

  /**
   * Makes the rows for the leaves that revision `main` has deleted as a whole.
   *
   * @param rowsMax about so many at once; fewer while V8 has not optimized this code yet, or the machine is busy
   * @param written is called when all are there
   */
  deletionsOf(main: number, rowsMax: number, clock: Clock, written: () => void): LateRows {
    const { index } = this
    const { deletions } = index
    return (reserve) => {
      const endMs = clock.monotonicMs() + LATE_ROWS_MS
      let next = deletions.firstUnwritten(main)
      for (let rows = 0; next !== undefined && rows < rowsMax;) {
        const ids = index.deletedBy(next)
        for (let i = 0; i < ids.length; i++) {
          const key = index.keyOf(ids[i]!)
          writeDeletion(reserve(BUCKET, TOMBSTONE_BYTES, tombstoneSize(key.length)), key, main, next.sub + i)
        }
        rows += ids.length
        deletions.finish(next)
        next = deletions.firstUnwritten(main)
        if (clock.monotonicMs() >= endMs) break
      }
      if (next === undefined) written()
      return next !== undefined
    }
  }
}

function writeDeletion(slot: RowSlot, key: Uint8Array, main: number, sub: number): void {
  writeTombstoneKey(slot.bytes, slot.keyAt, main, sub)
  writeTombstone(slot.bytes, slot.valueAt, key)
}
