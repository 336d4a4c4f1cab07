import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { Steps } from '@etcd-ts/platform'
import { ScanStopped } from './scan.ts'
import type { LongReads } from './long-reads.ts'
import { PREV_KVS_TAG, PackedPairs } from './packed-pairs.ts'
import { readInSteps } from './range-steps.ts'
import type { Rows } from './rows.ts'

/**
 * Reads the pairs that a deletion has removed, after it.
 *
 * @param before the revision before the deletion
 * @param signal aborts when the rows are not those of the store any more, or it is closing
 * @throws ApiError `stopped`
 */
export function* readDeletedPairs(
  { key, rangeEnd }: etcdserverpb.DeleteRangeRequest,
  before: number,
  rows: Rows,
  rowsPerStep: number,
  longReads: LongReads,
  signal: AbortSignal,
): Steps<PackedPairs> {
  const pairs = new PackedPairs(PREV_KVS_TAG)
  const range = etcdserverpb.RangeRequest.create({ key, rangeEnd })
  const take = (id: number, main: number, sub: number): number => rows.pack(id, main, sub, pairs)
  try {
    yield* longReads.run(readInSteps(range, rows, before, take, { rowsPerStep }), before, signal)
  } catch (error) {
    throw error instanceof ScanStopped ? new ApiError('stopped') : error
  }
  return pairs
}
