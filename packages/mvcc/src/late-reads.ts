/**
 * The large parts of the answer to a write. They are read after the write, from the history: so the next write does not wait for
 * them, and members without a caller do not read them at all.
 */
import { ApiError, etcdserverpb, isOpenEnd } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import type { LongReads } from './long-reads.ts'
import { PREV_KVS_TAG, PackedPairs } from './packed-pairs.ts'
import { readInSteps } from './range-steps.ts'
import type { LateRead } from './results.ts'
import type { Rows } from './rows.ts'
import { ScanStopped } from './scan.ts'

/** One key if the end is empty, and all from the key on if it is one zero byte. */
export interface KeyRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

/** Steps that read, and the ranges whose pairs they return. */
export interface Reading<Result> {
  readonly ranges: readonly etcdserverpb.RangeRequest[]
  readonly steps: Task<Result>
}

/**
 * Prepares a read that follows its write.
 *
 * @param oldest revision that it may read
 * @param signal aborts when the rows are not those of the store any more, or it is closing
 */
export function lateRead<Result>(
  { ranges, steps }: Reading<Result>,
  oldest: number,
  longReads: LongReads,
  signal: AbortSignal,
): LateRead<Result> {
  function* read(): Task<Result> {
    try {
      return yield* longReads.run(afterAStep(steps), oldest, signal)
    } catch (error) {
      throw error instanceof ScanStopped ? new ApiError('stopped') : error
    }
  }
  return Object.assign(read(), { ranges })
}

function* afterAStep<Result>(steps: Task<Result>): Task<Result> {
  yield
  return yield* steps
}

/** The range that has the pairs of a deletion, at the revision before it. */
export function deletedRange({ key, rangeEnd }: KeyRange): etcdserverpb.RangeRequest {
  return etcdserverpb.RangeRequest.create({ key, rangeEnd })
}

/** Reads the pairs that a deletion has removed. @param before the revision before the deletion */
export function* readDeletedPairs(
  range: etcdserverpb.RangeRequest,
  before: number,
  rows: Rows,
  rowsPerStep: number,
): Task<PackedPairs> {
  const pairs = new PackedPairs(PREV_KVS_TAG)
  const take = (id: number, main: number, sub: number): number => rows.pack(id, main, sub, pairs)
  yield* readInSteps(range, rows, before, take, { rowsPerStep })
  return pairs
}

/** Whether any of the operations, which are no txns, may change a key of `range`. */
export function mayChange(operations: readonly etcdserverpb.RequestOp[], range: KeyRange): boolean {
  return operations.some(({ request }) => {
    if (request?.case === 'requestPut') return covers(range, request.value.key)
    if (request?.case !== 'requestDeleteRange') return false
    return covers(range, request.value.key) || covers(request.value, range.key)
  })
}

export function covers({ key: from, rangeEnd: to }: KeyRange, key: Uint8Array): boolean {
  if (to.length === 0) return Buffer.compare(from, key) === 0
  return Buffer.compare(from, key) <= 0 && (isOpenEnd(to) || Buffer.compare(key, to) < 0)
}
