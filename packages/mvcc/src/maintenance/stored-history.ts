/** Operations on the rows of a store that no member has open, for offline tools. */
import { mvccpb } from '@etcd-ts/api'
import type { Row, RowReader } from '@etcd-ts/backend'
import { type Clock, type Random, Scheduler } from '@etcd-ts/platform'
import { KeyIndex } from '../index/key-index.ts'
import type { HashKvResult } from '../results.ts'
import {
  KeyValueReader,
  keyValueSize,
  tombstoneSize,
  writeKeyValue,
  writeTombstone,
} from '../rows/key-value.ts'
import {
  TOMBSTONE_BYTES,
  checkRevisionKey,
  readMain,
  revisionKey,
  writeTombstoneKey,
} from '../rows/revision-key.ts'
import { hashHistory } from './hash.ts'
import { FINISHED, SCHEDULED, compactionRevision, restoreRows } from './restore.ts'

/**
 * Computes the HashKV response of a member with these rows, without changing them.
 *
 * @param revision 0 for the latest
 * @param compacted that member's latest compaction, if the rows do not record it yet
 * @throws ApiError `compacted`, `futureRevision`; DamagedRowsError
 */
export async function hashStoredHistory(
  rows: RowReader,
  revision: bigint,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  compacted = -1,
): Promise<HashKvResult> {
  const index = new KeyIndex(random.bytes(8))
  const { signal } = new AbortController()
  const scheduler = new Scheduler(clock)
  const found = await scheduler.run(restoreRows(rows, index, scheduler.limits), { priority: 'request' })
  const view = { current: found.revision, compacted: Math.max(found.scheduled, found.finished, compacted) }
  return hashHistory({ backend: rows, index }, revision, view, scheduler, signal)
}

/** Returns the highest revision of any row, or 0 if there are none. */
export function newestRevision(rows: RowReader): number {
  let low = 0
  let high = Number.MAX_SAFE_INTEGER
  while (low < high) {
    const middle = high - Math.floor((high - low) / 2)
    const found = firstRevisionFrom(rows, middle)
    if (found === undefined) high = middle - 1
    else low = found
  }
  return low
}

/** Returns the revision that a store would have if it were opened on `rows`. A compaction may have removed its row. */
export function storeRevision(rows: RowReader): number {
  const compacted = [SCHEDULED, FINISHED].map((name) => compactionRevision(rows, name))
  return Math.max(1, newestRevision(rows), ...compacted)
}

function firstRevisionFrom(rows: RowReader, revision: number): number | undefined {
  let found: number | undefined
  rows.scan('key', revisionKey(revision), undefined, (key) => {
    found = readMain(key)
    return false
  })
  return found
}

/** Returns the main revision of a key in the bucket `key`. @throws RevisionKeyError */
export function revisionOf(key: Uint8Array): number {
  checkRevisionKey(key)
  return readMain(key)
}

/**
 * Creates the rows that bump the store to `revision` and mark everything before it as compacted. After a restore,
 * clients then learn that their history is gone, and never see a revision reused.
 *
 * @returns a row for the bucket `key`, which sorts after all existing ones, and a row for `meta`
 */
export function skipTo(revision: number): { readonly key: Row; readonly meta: Row } {
  if (!Number.isSafeInteger(revision)) throw new Error(`revision ${revision} is too high`)
  return { key: [revisionKey(revision), new Uint8Array(0)], meta: [SCHEDULED, revisionKey(revision)] }
}

/** Creates the row that every member stores for a change. @param place the change's sub-revision */
export function rowOfChange(type: mvccpb.EventType, kv: mvccpb.KeyValue, place: number): Row {
  const { key, value, createRevision, modRevision, version, lease } = kv
  if (type === mvccpb.EventType.DELETE) {
    const row: Row = [new Uint8Array(TOMBSTONE_BYTES), new Uint8Array(tombstoneSize(key.length))]
    writeTombstoneKey(row[0], 0, modRevision, place)
    writeTombstone(row[1], 0, key)
    return row
  }
  const size = keyValueSize(key.length, createRevision, modRevision, version, value.length, lease)
  const bytes = new Uint8Array(size)
  writeKeyValue(bytes, 0, key, createRevision, modRevision, version, value, lease)
  return [revisionKey(modRevision, place), bytes]
}

/** Names a corrupt row of the bucket `key`, as far as its bytes allow. @param start the first bytes of its value */
export function describeRow(rowKey: Uint8Array, start: Uint8Array): string {
  const revision = `revision ${readMain(rowKey)}`
  const reader = new KeyValueReader()
  try {
    reader.readKey(start)
  } catch {
    return revision
  }
  const key = Buffer.from(start.subarray(reader.keyAt, reader.keyAt + reader.keyLength))
  return `${revision} of the key ${JSON.stringify(key.toString())}`
}
