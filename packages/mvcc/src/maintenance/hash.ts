import { ApiError } from '@etcd-ts/api'
import { type Backend, type RowReader, type StoredRow, bucketNames } from '@etcd-ts/backend'
import { type Limits, type Scheduler, type Task, crc32c } from '@etcd-ts/platform'
import type { KeyIndex } from '../index/key-index.ts'
import { TOMBSTONE_BIT } from '../index/revision-history.ts'
import type { HashKvResult } from '../results.ts'
import { KeyValueReader } from '../rows/key-value.ts'
import { isTombstoneKey, readMain, readSub, revisionKey } from '../rows/revision-key.ts'
import type { Rows } from '../rows/rows.ts'
import { scanRows } from '../rows/scan.ts'

const NAME = Buffer.from('key')
/** Rows of `meta` that differ between members with the same data. */
const UNHASHED_META = new Set(['consistent_index', 'term', 'storageVersion', 'stateInDoubt', 'stateDiverged'])

const HASH_BUFFER_BYTES = 64 * 1024

/** The CRC-32C of many short inputs. They are collected first, because the CRC of a long input is several times faster. */
class RowHash {
  readonly #buffer = new Uint8Array(HASH_BUFFER_BYTES)
  #length = 0
  #crc = 0

  add(bytes: Uint8Array): void {
    if (this.#length + bytes.length <= HASH_BUFFER_BYTES) {
      this.#buffer.set(bytes, this.#length)
      this.#length += bytes.length
    } else {
      this.#crc = crc32c(bytes, 0, bytes.length, this.value)
      this.#length = 0
    }
  }

  addRow(key: Uint8Array, value: Uint8Array, stored: StoredRow | undefined): void {
    if (stored === undefined) {
      this.add(key)
      this.add(value)
    } else {
      this.#crc = stored.extendCrc(this.value)
      this.#length = 0
    }
  }

  get value(): number {
    return this.#length === 0 ? this.#crc : crc32c(this.#buffer, 0, this.#length, this.#crc)
  }
}

/** Decides which rows at or below the compaction revision a hash covers. */
export interface KeepRule {
  /** No row is kept. The hash then covers whatever the compaction left, readable or not. */
  readonly isEmpty: boolean
  keeps(id: number, main: number, sub: number): boolean
}

/** Keeps the rows that are visible at `revision`. */
function* visibleAt(index: KeyIndex, revision: number): Task<KeepRule> {
  return {
    isEmpty: !(yield* index.hasAnyAt(revision, false)),
    keeps: (id, main, sub) => index.isVisible(id, main, sub, revision),
  }
}

/** Keeps the rows that survive a compaction at `revision`. */
export function* leftBy(index: KeyIndex, revision: number): Task<KeepRule> {
  return {
    isEmpty: !(yield* index.hasAnyAt(revision, true)),
    keeps: (id, main, sub) => index.survives(id, main, sub % TOMBSTONE_BIT, revision),
  }
}

/**
 * The CRC-32C of the history up to a revision, over the same rows in the same order as in etcd.
 *
 * Members with the same history must get the same hash, although each removes compacted rows at its own pace. So at
 * or below the compaction revision, only the rows that the compaction keeps are hashed.
 */
export class HistoryHash {
  readonly #index: KeyIndex
  readonly #revision: number
  readonly #compacted: number
  readonly #kept: KeepRule
  readonly #reader = new KeyValueReader()
  readonly #hash = new RowHash()
  /** The number of rows up to the revision that were added, whether or not they were hashed. */
  rows = 0

  constructor(index: KeyIndex, revision: number, compacted: number, kept: KeepRule) {
    this.#index = index
    this.#revision = revision
    this.#compacted = compacted
    this.#kept = kept
    this.#hash.add(NAME)
  }

  /** Adds a row of the bucket `key`. Rows must be added in key order. @param id the row's `idOf`, if the caller has it */
  add(key: Uint8Array, value: Uint8Array, stored: StoredRow | undefined, id?: number): void {
    const main = readMain(key)
    if (main > this.#revision) return
    this.rows++
    if (main <= this.#compacted) {
      const isTombstone = isTombstoneKey(key)
      if (isTombstone && main === this.#compacted) return
      if (!this.#isKept(main, isTombstone, key, id ?? this.idOf(value))) return
    }
    this.#hash.addRow(key, value, stored)
  }

  /** Returns the id in the index of the key that a row's value names, or 0. */
  idOf(value: Uint8Array): number {
    const reader = this.#reader
    reader.readKey(value)
    return this.#index.find(value, reader.keyAt, reader.keyLength)
  }

  #isKept(main: number, isTombstone: boolean, key: Uint8Array, id: number): boolean {
    if (id === 0) return false
    // With an empty keep set, etcd hashes every stored row, which after the compaction means those that survive it.
    if (this.#kept.isEmpty) return this.#index.survives(id, main, readSub(key), this.#compacted)
    return this.#kept.keeps(id, main, isTombstone ? readSub(key) + TOMBSTONE_BIT : readSub(key))
  }

  get value(): number {
    return this.#hash.value
  }
}

export async function hashBackend(backend: Backend, scheduler: Scheduler): Promise<number> {
  const view = await backend.snapshot()
  try {
    return await scheduler.run(hashBuckets(view, scheduler.limits), { priority: 'request' })
  } finally {
    view.close()
  }
}

function* hashBuckets(reader: RowReader, limits: Limits): Task<number> {
  const hash = new RowHash()
  for (const bucket of bucketNames) {
    hash.add(Buffer.from(bucket))
    yield* scanRows(reader, { bucket }, limits, (key, value, stored) => {
      if (bucket === 'meta' && UNHASHED_META.has(Buffer.from(key).toString('latin1'))) return
      hash.addRow(key, value, stored)
    })
  }
  return hash.value
}

interface History {
  readonly backend: RowReader
  readonly index: KeyIndex
  /** Omitted if all rows have just been verified. */
  readonly checkCount?: Rows['checkCount']
}

/**
 * Hashes the history up to a revision (0: newest).
 *
 * @throws ApiError `futureRevision`, `compacted`; BackendError `corruptFile`; the abort reason
 */
export async function hashHistory(
  history: History,
  asked: bigint,
  { current, compacted }: { readonly current: number; readonly compacted: number },
  scheduler: Scheduler,
  signal: AbortSignal,
): Promise<HashKvResult> {
  if (asked > 0n && asked < compacted) throw new ApiError('compacted')
  // The result could not state such a revision without rounding it.
  if (asked < Number.MIN_SAFE_INTEGER) throw new ApiError('compacted')
  if (asked > current) throw new ApiError('futureRevision')
  const revision = asked === 0n ? current : Number(asked)
  const { backend, index } = history
  function* compute(): Task<HashKvResult> {
    const hash = new HistoryHash(index, revision, compacted, yield* visibleAt(index, revision))
    // A negative revision has no rows, so its hash is that of the empty history.
    const to = revisionKey(Math.max(0, revision + 1))
    yield* scanRows(backend, { bucket: 'key', to }, scheduler.limits, (key, value, stored) =>
      hash.add(key, value, stored),
    )
    const corruption = history.checkCount?.(revision, hash.rows)
    if (corruption !== undefined) throw corruption
    return { hash: hash.value, revision, compactRevision: compacted }
  }
  await index.deletions.written(revision, signal)
  return scheduler.run(compute(), { priority: 'request', signal })
}
