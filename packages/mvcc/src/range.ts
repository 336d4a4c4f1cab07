import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { ROWS_PER_STEP, type Task } from '@etcd-ts/platform'
import { KeyValueReader } from './key-value.ts'
import { BYTES_A_ROW } from './leaf-ranges.ts'
import { KVS_TAG, PackedPairs } from './packed-pairs.ts'
import {
  type StepOptions,
  type TakeRow,
  hasFilter,
  isInKeyOrder,
  limitOf,
  readInSteps,
} from './range-steps.ts'
import type { Pairs, RangeResult } from './results.ts'
import { CACHED_RANGE_ROWS_MAX, type Rows } from './rows.ts'

const NONE: readonly Uint8Array[] = []
const reader = new KeyValueReader()

/**
 * The revision that a range asks for.
 *
 * @throws ApiError `futureRevision`, `compacted`
 */
export function askedRevision(asked: bigint, current: number, compacted: number): number {
  if (asked <= 0n) return current
  if (asked > current) throw new ApiError('futureRevision')
  const revision = Number(asked)
  if (revision < compacted) throw new ApiError('compacted')
  return revision
}

/**
 * Reads a range of keys at one revision. It finds the keys of the range, filters them by revision, sorts them, cuts them to the
 * limit and drops their values, in this order.
 *
 * @param current revision of the store
 * @param compacted its compaction revision, -1 for none
 * @throws ApiError `futureRevision`, `compacted`
 */
export function readRange(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  current: number,
  compacted: number,
): RangeResult {
  return readSmallRange(request, rows, current, compacted, Infinity)!
}

/**
 * Does the same as `readRange`, unless that takes long.
 *
 * @param rowsMax gives up when the range has many more rows than this, or large ones
 * @returns undefined when it has given up
 */
export function readSmallRange(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  current: number,
  compacted: number,
  rowsMax: number,
): RangeResult | undefined {
  const main = request.revision === 0n ? current : askedRevision(request.revision, current, compacted)
  const { index } = rows
  const { key, rangeEnd, keysOnly } = request
  if (rangeEnd.length === 0 && !hasFilter(request)) {
    const id = index.find(key)
    if (id === 0 || !index.findLiveAt(id, main)) return result(current, 0, false, NONE)
    if (request.countOnly) return result(current, 1, false, NONE)
    const row = rows.at(id, index.main, index.sub, true)
    return result(current, 1, false, [keysOnly ? withoutValue(row) : row])
  }
  if (!isInKeyOrder(request) || hasFilter(request)) return siftedRange(request, rows, main, current, rowsMax)
  const limit = request.countOnly ? 0 : limitOf(request)
  const count = index.collect(key, rangeEnd, main, limit, rowsMax)
  if (count < 0) return undefined
  const { ids, mains, subs } = index
  let bytes = rowsMax * BYTES_A_ROW
  for (let i = 0; i < ids.length; i++) bytes -= index.rowLengthOf(ids[i]!)
  if (bytes < 0) return undefined
  const keep = ids.length <= CACHED_RANGE_ROWS_MAX
  const kvs: Uint8Array[] = []
  for (let i = 0; i < ids.length; i++) {
    const row = rows.at(ids[i]!, mains[i]!, subs[i]!, keep)
    kvs.push(keysOnly ? withoutValue(row) : row)
  }
  return result(current, count, count > limit && !request.countOnly, kvs)
}

function siftedRange(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  main: number,
  current: number,
  rowsMax: number,
): RangeResult | undefined {
  const { key, rangeEnd } = request
  if (rangeEnd.length > 0 && rows.index.collect(key, rangeEnd, main, Infinity, rowsMax) < 0) return undefined
  const kvs: Uint8Array[] = []
  const take: TakeRow = (id, at, sub) => {
    const row = rows.at(id, at, sub, kvs.length < CACHED_RANGE_ROWS_MAX)
    kvs.push(request.keysOnly ? withoutValue(row) : row)
    return row.length
  }
  const steps = readInSteps(request, rows, main, take)
  for (let rowsRead = 0; rowsRead <= rowsMax; rowsRead += ROWS_PER_STEP) {
    const next = steps.next()
    if (next.done === true) return result(current, next.value.count, next.value.more, kvs)
  }
  return undefined
}

/** Does the same as `readRange`, in steps. Compactions have to wait until it ends. */
export function* readRangeInSteps(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  current: number,
  compacted: number,
  rowsPerStep: number,
): Task<RangeResult<Pairs>> {
  const small = readSmallRange(request, rows, current, compacted, rowsPerStep)
  if (small !== undefined) return small
  const main = askedRevision(request.revision, current, compacted)
  return yield* readPacked(request, rows, current, main, { rowsPerStep })
}

/**
 * Reads a range of any size in steps.
 *
 * @param current revision of the store
 * @param main revision of the range
 */
export function* readPacked(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  current: number,
  main: number,
  options: StepOptions,
): Task<RangeResult<PackedPairs>> {
  const kvs = new PackedPairs(KVS_TAG)
  const take: TakeRow = (id, at, sub) => {
    if (!request.keysOnly) return rows.pack(id, at, sub, kvs)
    const row = rows.peek(id, at, sub)
    kvs.push(withoutValue(row))
    return row.length
  }
  const { count, more } = yield* readInSteps(request, rows, main, take, options)
  return { kind: 'range', revision: current, count, more, kvs }
}

function result(revision: number, count: number, more: boolean, kvs: readonly Uint8Array[]): RangeResult {
  return { kind: 'range', revision, count, more, kvs }
}

function withoutValue(row: Uint8Array): Uint8Array {
  reader.read(row)
  return reader.withoutValue()
}
