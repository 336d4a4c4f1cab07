import type { RowCursor, RowReader } from '@etcd-ts/backend'
import type { Clock, Task } from '@etcd-ts/platform'
import { FINISHED, SCHEDULED } from './compaction.ts'
import { ScanStopped } from './scan.ts'
import type { KeyIndex } from './key-index.ts'
import { ROW_LENGTH } from './key-table.ts'
import { KeyValueReader } from './key-value.ts'
import type { LeaseIndex } from './lease-index.ts'
import { TOMBSTONE_BYTES, checkRevisionKey, readMain, readSub } from './revision-key.ts'
import { yieldTurn } from './turns.ts'

const KEYS_PER_STEP = 2000

/** Other work has a turn after this time, which is looked at now and then, and after so many rows at the latest. */
const SLICE_MS = 2
const ROWS_PER_LOOK = 64
const ROWS_PER_SLICE_MAX = 64 * ROWS_PER_LOOK
const LARGE_ROW_BYTES = 64 * 1024

/** The facts about a store that its backend records. */
export interface Restored {
  readonly revision: number
  /** Revision of the newest compaction that was asked for, -1 for none. */
  readonly scheduled: number
  /** Revision of the newest compaction that was done, -1 for none. */
  readonly finished: number
}

/** The rows of a backend contradict each other or cannot be read, so the store cannot be opened. */
export class DamagedRowsError extends Error {
  override readonly name = 'DamagedRowsError'
}

export function compactionRevision(reader: RowReader, name: Uint8Array): number {
  const row = reader.get('meta', name)
  if (row === undefined) return -1
  checkRevisionKey(row)
  return readMain(row)
}

/**
 * Builds `index`, which is empty, from the rows of a backend.
 *
 * @throws DamagedRowsError, ScanStopped
 */
export async function restoreRows(
  reader: RowReader,
  index: KeyIndex,
  clock: Clock,
  signal: AbortSignal,
): Promise<Restored> {
  try {
    const newest = await restoreIndex(reader, index, clock, signal)
    const scheduled = compactionRevision(reader, SCHEDULED)
    const finished = compactionRevision(reader, FINISHED)
    // A compaction may have removed the newest row, a deletion; and one that was not finished may be at the newest.
    return { revision: Math.max(1, newest, scheduled, finished), scheduled, finished }
  } catch (cause) {
    if (cause instanceof ScanStopped) throw cause
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw new DamagedRowsError(`cannot read the stored keys: ${reason}`, { cause })
  }
}

/** @returns the newest revision */
async function restoreIndex(
  rows: RowReader,
  index: KeyIndex,
  clock: Clock,
  signal: AbortSignal,
): Promise<number> {
  const reader = new KeyValueReader()
  const row = rows.allRows('key')
  let main = 0
  try {
    for (let endMs = clock.monotonicMs() + SLICE_MS, count = 1; row.next(); count++) {
      main = restoreRow(row, reader, index)
      const isLookDue = count % ROWS_PER_LOOK === 0 || row.end - row.valueAt > LARGE_ROW_BYTES
      if (!isLookDue || (count % ROWS_PER_SLICE_MAX !== 0 && clock.monotonicMs() < endMs)) continue
      await yieldTurn(clock)
      if (signal.aborted) throw new ScanStopped()
      endMs = clock.monotonicMs() + SLICE_MS
    }
    return main
  } finally {
    row.close()
  }
}

/** @returns the revision that the row belongs to */
function restoreRow(
  { bytes, keyAt, valueAt, end }: RowCursor,
  reader: KeyValueReader,
  index: KeyIndex,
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
    index.put(id, main, sub, reader.createRevision, reader.version)
    index.table.setWord(id, ROW_LENGTH, end - valueAt)
    if (reader.lease !== 0n || index.table.hasLease(id)) index.setLease(id, reader.lease)
  }
  return main
}

/** Tells the lessor which keys hang on its leases. */
export function* attachLeases(index: KeyIndex, leases: LeaseIndex): Task<void> {
  const { table } = index
  for (let id = 1; id < table.idEnd; id++) {
    if (id % KEYS_PER_STEP === 0) yield
    if (!table.hasLease(id)) continue
    const lease = table.lease(id)
    if (leases.has(lease)) leases.attach(lease, index.keyOf(id))
    else index.setLease(id, 0n)
  }
}
