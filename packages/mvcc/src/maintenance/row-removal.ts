import { rowBytes } from '@etcd-ts/backend'
import type { Limits, Task } from '@etcd-ts/platform'
import { TOMBSTONE_BIT } from '../index/revision-history.ts'
import { KeyValueReader } from '../rows/key-value.ts'
import { isTombstoneKey, readMain, readSub, revisionKey } from '../rows/revision-key.ts'
import type { Rows } from '../rows/rows.ts'
import { scanRows } from '../rows/scan.ts'
import type { HistoryHash } from './hash.ts'
import { RevisionFilter } from './revision-filter.ts'

/** The tombstones that a compaction keeps at its own revision, and their `rowBytes`. */
export interface KeptTombstones {
  readonly revision: number
  bytes: number
}

/**
 * Removes the rows that a compaction makes unreadable, and adds every row that it scans to the compaction's hash. Most rows of a
 * store stay, and the hash needs only their checksums.
 *
 * Invariant: a key's last tombstone is removed only after all its other rows, or the key would be back after a restart. A row
 * could be missed because its revision is corrupt, so the rows are counted against the index.
 */
export class RowRemoval {
  readonly #rows: Rows
  readonly #revision: number
  readonly #hash: HistoryHash
  readonly #limits: Limits
  readonly #reader = new KeyValueReader()
  /** Has every row that may be unreadable. */
  readonly #old = new RevisionFilter()
  readonly #isLive = (key: Uint8Array): boolean => !this.#old.mayHave(readMain(key), readSub(key))
  /** By key id, the unreadable rows that the scan has not reached yet, modulo 256. */
  readonly #leftOfKey: Uint8Array
  #expectedRows = 0
  #from: Uint8Array = new Uint8Array(0)
  readonly #keptBefore: KeptTombstones
  readonly kept: KeptTombstones
  removedRows = 0

  /** @param keptBefore the previous compaction's, which is reduced as its tombstones are removed */
  constructor(rows: Rows, revision: number, keptBefore: KeptTombstones, hash: HistoryHash, limits: Limits) {
    this.#rows = rows
    this.#revision = revision
    this.#keptBefore = keptBefore
    this.kept = { revision, bytes: 0 }
    this.#hash = hash
    this.#limits = limits
    this.#leftOfKey = new Uint8Array(rows.index.table.idEnd)
  }

  /** Must finish before `next`. */
  findOldRows(): Task<void> {
    const { index } = this.#rows
    return index.visitOldRows(this.#revision, (id, main, sub) => {
      this.#old.add(main, sub)
      if (index.survives(id, main, sub, this.#revision)) return
      this.#leftOfKey[id]!++
      this.#expectedRows++
    })
  }

  /** Scans the next `rowsMax` rows. @returns whether rows are left @throws BackendError `corruptFile` */
  *next(rowsMax: number, verifiesKept: boolean): Task<boolean> {
    const { backend } = this.#rows
    const to = revisionKey(this.#revision + 1)
    const skipsValue = verifiesKept ? undefined : this.#isLive
    const range = { bucket: 'key', from: this.#from, to, rowsMax, skipsValue } as const
    const unreadable: { key: Uint8Array; valueLength: number }[] = []
    const next = yield* scanRows(backend, range, this.#limits, (key, value, stored) => {
      if (this.#isLive(key)) return this.#hash.addLive(key, value, stored)
      this.#hash.add(key, value, stored)
      if (this.#countIfUnreadable(key, value))
        unreadable.push({ key: new Uint8Array(key), valueLength: value.length })
      else if (isTombstoneKey(key)) this.kept.bytes += rowBytes(key.length, value.length)
    })
    for (const { key, valueLength } of unreadable) {
      this.#rows.remove(key, valueLength)
      if (isTombstoneKey(key) && readMain(key) === this.#keptBefore.revision)
        this.#keptBefore.bytes -= rowBytes(key.length, valueLength)
      if (++this.removedRows % this.#limits.rowsPerStep === 0) yield
    }
    if (next !== undefined) this.#from = next
    return next !== undefined
  }

  /** Called after the scan. @returns the corruption, which has been reported, if rows were missing or stale */
  check(): Error | undefined {
    const [removed, expected] = [this.removedRows, this.#expectedRows]
    if (removed === expected) return this.#rows.checkCount(this.#revision, this.#hash.rows - removed)
    return this.#rows.backend.corrupt(`it has ${removed} rows to compact instead of ${expected}`)
  }

  #countIfUnreadable(key: Uint8Array, value: Uint8Array): boolean {
    const { index, backend } = this.#rows
    const reader = this.#reader
    reader.readKey(value)
    const id = index.find(value, reader.keyAt, reader.keyLength)
    if (id === 0) return true
    const [main, sub] = [readMain(key), readSub(key)]
    if (index.survives(id, main, sub, this.#revision)) return false
    this.#leftOfKey[id]!--
    const isLastTombstone =
      index.findAt(id, this.#revision) && index.main === main && index.sub === sub + TOMBSTONE_BIT
    if (isLastTombstone && this.#leftOfKey[id] !== 0)
      throw backend.corrupt(`a row of the key that revision ${main} deleted is missing`)
    return true
  }
}
