/**
 * The change-file rows of the v2 store. A record has the result of one `V2Changes` call, with a row per response.
 *
 *     bucket   key (8 bytes each, big-endian)                     value
 *     v2       the index that the changes follow, the new index   part of the changes; after index 0, of the whole store
 */
import { type V2Store, replayChangeLines } from '@etcd-ts/v2store'
import { inSlices } from '../database/in-slices.ts'
import { v2IndexIn } from '../snapshot/v2-section.ts'
import type { Backups } from './backups.ts'
import { type ChangeRecord, type ChangeRow, findRow } from './change-file.ts'
import { int64 } from './polled-rows.ts'
import type { BackupFile, RestorePoint } from './restore-point.ts'

interface V2Span {
  /** 0 for the whole store. */
  readonly afterIndex: number
  readonly index: number
}

export interface V2Changes extends V2Span {
  readonly blobs: readonly Uint8Array[]
}

export function rowsOfV2Changes({ afterIndex, index, blobs }: V2Changes): ChangeRow[] {
  const key = Buffer.concat([int64(BigInt(afterIndex)), int64(BigInt(index))])
  return blobs.map((value) => ({ bucket: 'v2', key, value }))
}

function spanOf(record: ChangeRecord): V2Span | undefined {
  const row = findRow(record)
  if (row?.bucket !== 'v2') return undefined
  const key = Buffer.from(row.key)
  return { afterIndex: Number(key.readBigInt64BE(0)), index: Number(key.readBigInt64BE(8)) }
}

/** Returns the v2 index that a restore of the latest state would reach from a snapshot. */
export async function restoredV2Index(backups: Backups, snapshot: BackupFile): Promise<number> {
  let index = v2IndexIn(await backups.store.fetch(snapshot.name))
  for await (const record of inSlices((await backups.changesAfter(snapshot.revision)).records())) {
    const span = spanOf(record)
    if (span !== undefined && span.afterIndex <= index) index = Math.max(index, span.index)
  }
  return index
}

/**
 * Rolls the v2 store of `point.snapshot` forward to `point`.
 *
 * @throws Error if changes are missing; a file system error
 */
export async function replayV2Changes(store: V2Store, backups: Backups, point: RestorePoint): Promise<void> {
  let gapMs: number | undefined
  let completeMs = point.snapshot.timeMs
  for (const record of (await backups.changesAfter(point.snapshot.revision)).records()) {
    const span = spanOf(record)
    if (span === undefined) continue
    if (record.revision > point.revision || record.timeMs > point.untilMs) break
    if (span.index <= store.index) continue
    if (span.afterIndex > store.index) {
      gapMs = completeMs
      continue
    }
    const bytes = Buffer.concat(Array.from(record.rows, ({ value }) => Buffer.from(value)))
    if (span.afterIndex === 0) store.restore(bytes)
    else replayChangeLines(store, bytes)
    gapMs = undefined
    completeMs = Math.max(completeMs, record.timeMs)
  }
  // A snapshot of an empty store has no index, so the changes that emptied it look like ones after a gap.
  if (gapMs === undefined || (store.index === 0 && !point.faults.some(({ isCorrupt }) => isCorrupt))) return
  const time = new Date(gapMs).toISOString()
  throw new Error(
    `the backups do not cover the v2 changes after ${time}; --time=${time} restores the state before them`,
  )
}
