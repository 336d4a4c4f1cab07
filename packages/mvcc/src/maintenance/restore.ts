import { type RowCursor, type RowReader, rowBytes } from '@etcd-ts/backend'
import { BYTES_PER_ROW, type Limits, type Task } from '@etcd-ts/platform'
import type { KeyIndex } from '../index/key-index.ts'
import type { LeaseIndex } from '../lease-index.ts'
import { KeyValueReader } from '../rows/key-value.ts'
import { TOMBSTONE_BYTES, checkRevisionKey, readMain, readSub } from '../rows/revision-key.ts'
import { RevisionSizes } from '../rows/revision-sizes.ts'
import { VerifiedRows } from '../rows/verified-rows.ts'

/** Keys in the bucket `meta`: the revisions of the latest requested and the latest finished compaction. */
export const SCHEDULED = Buffer.from('scheduledCompactRev')
export const FINISHED = Buffer.from('finishedCompactRev')

export interface Restored {
  readonly revision: number
  /** The latest requested compaction, or -1. */
  readonly scheduled: number
  /** The latest finished compaction, or -1. */
  readonly finished: number
  /** The `rowBytes` of the bucket `key`. */
  readonly bytes: number
  /** The part of `bytes` that is tombstones of the revision `finished`. */
  readonly keptBytes: number
  readonly sizes: RevisionSizes
  readonly verified: VerifiedRows
}

/** The rows of a backend are inconsistent or unreadable, so the store cannot be opened. */
export class DamagedRowsError extends Error {
  override readonly name = 'DamagedRowsError'
}

export function compactionRevision(reader: RowReader, name: Uint8Array): number {
  const row = reader.get('meta', name)
  if (row === undefined) return -1
  checkRevisionKey(row)
  return readMain(row)
}

/** Fills the empty `index` from the rows of a backend. @throws DamagedRowsError */
export function* restoreRows(reader: RowReader, index: KeyIndex, limits: Limits): Task<Restored> {
  try {
    const scheduled = compactionRevision(reader, SCHEDULED)
    const finished = compactionRevision(reader, FINISHED)
    const sizes = new RevisionSizes()
    sizes.forgetBefore(Math.max(2, scheduled, finished))
    const { newest, ...found } = yield* restoreIndex(reader, index, sizes, finished, limits)
    // A compaction may have removed the newest row if it was a tombstone, so the compaction revisions count too.
    const revision = Math.max(1, newest, scheduled, finished)
    if (newest < revision) sizes.forgetBefore(revision + 1)
    return { revision, scheduled, finished, sizes, ...found }
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw new DamagedRowsError(`cannot read the stored keys: ${reason}`, { cause })
  }
}

function* restoreIndex(
  rows: RowReader,
  index: KeyIndex,
  sizes: RevisionSizes,
  finished: number,
  { rowsPerStep }: Limits,
): Task<{ newest: number; bytes: number; keptBytes: number; verified: VerifiedRows }> {
  const verified = new VerifiedRows()
  const reader = new KeyValueReader()
  const row = rows.allRows('key')
  let newest = 0
  let newestRows = 0
  let bytes = 0
  let keptBytes = 0
  try {
    // A large row counts as several rows: it takes longer to read.
    for (let work = 0; row.next();) {
      const main = restoreRow(row, reader, index, verified)
      if (main !== newest) {
        sizes.add(newest, newestRows)
        if (main !== newest + 1) sizes.forgetBefore(main)
        newest = main
        newestRows = 0
      }
      if (readSub(row.bytes, row.keyAt) !== newestRows++) sizes.forgetBefore(main + 1)
      const keyLength = row.valueAt - row.keyAt
      const size = rowBytes(keyLength, row.end - row.valueAt)
      bytes += size
      if (newest === finished && keyLength === TOMBSTONE_BYTES) keptBytes += size
      work += Math.max(1, (row.end - row.valueAt) / BYTES_PER_ROW)
      if (work < rowsPerStep) continue
      work = 0
      yield
    }
    sizes.add(newest, newestRows)
    return { newest, bytes, keptBytes, verified }
  } finally {
    row.close()
  }
}

/** @returns the revision that the row belongs to */
function restoreRow(
  { bytes, keyAt, valueAt, end, checksum, place }: RowCursor,
  reader: KeyValueReader,
  index: KeyIndex,
  verified: VerifiedRows,
): number {
  checkRevisionKey(bytes, keyAt, valueAt)
  const main = readMain(bytes, keyAt)
  const sub = readSub(bytes, keyAt)
  reader.read(bytes, valueAt, end) // a row without a value stands for a revision that a restored backup skipped
  const id = index.findOrAdd(bytes, reader.keyAt, reader.keyLength)
  if (valueAt - keyAt === TOMBSTONE_BYTES) {
    index.tombstone(id, main, sub)
    if (index.table.hasLease(id)) index.setLease(id, 0n)
  } else {
    index.put(id, main, sub, reader.createRevision, reader.version, end - valueAt)
    if (place !== undefined && checksum !== undefined) verified.push(main, sub, id, place, checksum)
    if (reader.lease !== 0n || index.table.hasLease(id)) index.setLease(id, reader.lease)
  }
  return main
}

/** Attaches each leased key to its lease, and clears leases that no longer exist. */
export function* attachLeases(index: KeyIndex, leases: LeaseIndex, { rowsPerStep }: Limits): Task<void> {
  const { table } = index
  for (let id = 1; id < table.idEnd; id++) {
    if (id % rowsPerStep === 0) yield
    if (!table.hasLease(id)) continue
    const lease = table.lease(id)
    if (leases.has(lease)) leases.attach(lease, index.keyOf(id))
    else index.setLease(id, 0n)
  }
}
