import { ApiError } from '@etcd-ts/api'
import { type Backend, type RowReader, bucketNames } from '@etcd-ts/backend'
import { type Clock, type Task, crc32c } from '@etcd-ts/platform'
import type { KeyIndex } from './key-index.ts'
import { KeyValueReader } from './key-value.ts'
import { TOMBSTONE_BIT } from './revision-history.ts'
import { toBound } from './range-steps.ts'
import type { HashKvResult } from './results.ts'
import { isTombstoneKey, readMain, readSub, revisionKey } from './revision-key.ts'
import { ScanStopped, scanInSlices } from './scan.ts'
import { inTurns } from './turns.ts'

const NAME = Buffer.from('key')
/** Rows of `meta` that differ between members with the same data. */
const UNHASHED_META = new Set(['consistent_index', 'term', 'stateInDoubt'])

/** Which rows below the compaction revision a hash covers. */
export interface KeepRule {
  /** Nothing is kept; then the hash covers what the compaction left, whether it can be read or not. */
  readonly isEmpty: boolean
  keeps(id: number, main: number, sub: number): boolean
}

/** The rows that a reader at `revision` sees. */
function* visibleAt(index: KeyIndex, revision: number): Task<KeepRule> {
  return {
    isEmpty: !(yield* index.hasAnyAt(revision, false)),
    keeps: (id, main, sub) => index.isVisible(id, main, sub, revision),
  }
}

/** The rows that a compaction at `revision` leaves. */
export function* leftBy(index: KeyIndex, revision: number): Task<KeepRule> {
  return {
    isEmpty: !(yield* index.hasAnyAt(revision, true)),
    keeps: (id, main, sub) => index.survives(id, main, sub % TOMBSTONE_BIT, revision),
  }
}

/**
 * Computes the CRC-32C of the history up to a revision. Members with the same history get the same hash. A compaction removes
 * rows at a different time on each member, so below the compaction revision only the rows count that the compaction keeps.
 *
 * The hash is etcd's: it covers the same rows in the same order.
 */
export class HistoryHash {
  readonly #index: KeyIndex
  readonly #revision: number
  readonly #compacted: number
  readonly #kept: KeepRule
  readonly #reader = new KeyValueReader()
  #crc = crc32c(NAME)

  constructor(index: KeyIndex, revision: number, compacted: number, kept: KeepRule) {
    this.#index = index
    this.#revision = revision
    this.#compacted = compacted
    this.#kept = kept
  }

  /** Takes a row of the bucket `key`; rows come in the order of their keys. */
  add(key: Uint8Array, value: Uint8Array): void {
    const main = readMain(key)
    if (main > this.#revision) return
    if (main <= this.#compacted) {
      const isTombstone = isTombstoneKey(key)
      if (isTombstone && main === this.#compacted) return
      if (!this.#isKept(main, isTombstone, key, value)) return
    }
    this.#crc = crc32c(value, 0, value.length, crc32c(key, 0, key.length, this.#crc))
  }

  #isKept(main: number, isTombstone: boolean, key: Uint8Array, value: Uint8Array): boolean {
    const reader = this.#reader
    reader.readKey(value)
    const id = this.#index.find(value, reader.keyAt, reader.keyLength)
    if (id === 0) return false
    // With nothing to keep etcd takes every row that is there: those that the compaction has left, once it is done.
    if (this.#kept.isEmpty) return this.#index.survives(id, main, readSub(key), this.#compacted)
    return this.#kept.keeps(id, main, isTombstone ? readSub(key) + TOMBSTONE_BIT : readSub(key))
  }

  get value(): number {
    return this.#crc
  }
}

/** Computes the CRC-32C of the whole backend, the answer of the Maintenance service's Hash. */
export async function hashBackend(backend: Backend, clock: Clock): Promise<number> {
  const view = await backend.snapshot()
  let crc = 0
  try {
    for (const bucket of bucketNames) {
      crc = crc32c(Buffer.from(bucket), 0, bucket.length, crc)
      await scanInSlices(view, bucket, undefined, clock, (key, value) => {
        if (bucket === 'meta' && UNHASHED_META.has(Buffer.from(key).toString('latin1'))) return
        crc = crc32c(value, 0, value.length, crc32c(key, 0, key.length, crc))
      })
    }
  } finally {
    view.close()
  }
  return crc
}

/**
 * Computes the hash of the history up to a revision; 0 means the newest one.
 *
 * @throws ApiError `futureRevision`, `compacted`
 * @throws ScanStopped when the signal is aborted
 */
export async function hashHistory(
  { backend, index }: { readonly backend: RowReader; readonly index: KeyIndex },
  asked: bigint,
  { current, compacted }: { readonly current: number; readonly compacted: number },
  clock: Clock,
  signal: AbortSignal,
): Promise<HashKvResult> {
  if (asked > 0n && asked < compacted) throw new ApiError('compacted')
  if (asked > current) throw new ApiError('futureRevision')
  const revision = asked === 0n ? current : toBound(asked)
  if (!(await index.deletions.written(revision, clock, signal))) throw new ScanStopped()
  const kept = await inTurns(visibleAt(index, revision), clock)
  const hash = new HistoryHash(index, revision, compacted, kept)
  // Nothing has a negative revision, nor has anything a hash at one: that of no rows.
  const end = revisionKey(Math.max(0, revision + 1))
  await scanInSlices(backend, 'key', end, clock, (key, value) => hash.add(key, value), signal)
  return { hash: hash.value, revision, compactRevision: compacted }
}
