import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { BYTES_PER_ROW, type Borrowed, ROWS_PER_STEP, SortedRuns, type Task } from '@etcd-ts/platform'
import type { Pairs, RangeResult } from '../results.ts'
import type { KeyRange } from '../index/leaf-ranges.ts'
import { collectedRows } from '../rows/cold-rows.ts'
import { KeyValueReader } from '../rows/key-value.ts'
import { KVS_TAG, PREV_KVS_TAG, PackedPairs } from '../rows/packed-pairs.ts'
import { CACHED_RANGE_ROWS_MAX, type Rows } from '../rows/rows.ts'

const NO_KEY: RangeEnding = { count: 0, more: false }
const ONE_KEY: RangeEnding = { count: 1, more: false }
const DEFERRED_RANGE_BYTES = 512
const reader = new KeyValueReader()

/** Resolves a request's revision; 0 or less means the current one. @throws ApiError `futureRevision`, `compacted` */
export function askedRevision(asked: bigint, current: number, compacted: number): number {
  if (asked <= 0n) return current
  if (asked > current) throw new ApiError('futureRevision')
  const revision = Number(asked)
  if (revision < compacted) throw new ApiError('compacted')
  return revision
}

/**
 * Reads a range at one revision. The keys are filtered by revision, sorted, limited and stripped of values, in that
 * order.
 *
 * @param current the store's revision
 * @param compacted its compaction revision, or -1
 * @throws ApiError `futureRevision`, `compacted`
 */
export function readRange(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  current: number,
  compacted: number,
): RangeResult {
  return rows.cold.readAs('synchronous', () => readSmallRange(request, rows, current, compacted, Infinity)!)
}

/** Like `readRange`, but returns undefined if the range has a cold row, many more than `rowsMax` rows, or the equivalent in bytes. */
function readSmallRange(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  current: number,
  compacted: number,
  rowsMax: number,
): RangeResult | undefined {
  const kvs: Uint8Array[] = []
  const main = askedRevision(request.revision, current, compacted)
  const ending = takeSmallRange(request, rows, main, rowsMax, (id, at, sub) => {
    const row = rows.at(id, at, sub, kvs.length < CACHED_RANGE_ROWS_MAX)
    kvs.push(request.keysOnly ? withoutValue(row) : row)
    return row.length
  })
  return ending && { kind: 'range', revision: current, count: ending.count, more: ending.more, kvs }
}

/** Receives the encoded pairs of a range, in order. */
export interface PairSink {
  push(pair: Borrowed): void
}

/** Like `readSmallRange` at revision `main`, but lends each pair to `sink` instead of copying it. */
export function sendSmallRange(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  main: number,
  rowsMax: number,
  sink: PairSink,
): RangeEnding | undefined {
  let taken = 0
  return takeSmallRange(request, rows, main, rowsMax, (id, at, sub) => {
    const row = rows.peek(id, at, sub, taken++ < CACHED_RANGE_ROWS_MAX)
    sink.push(request.keysOnly ? withoutValue(row) : row)
    return row.length
  })
}

/** Passes the rows of a range to `take`. @returns undefined, possibly after some rows, if the range is too large or cold */
function takeSmallRange(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  main: number,
  rowsMax: number,
  take: TakeRow,
): RangeEnding | undefined {
  const { index } = rows
  const { key, rangeEnd } = request
  if (rangeEnd.length === 0 && !hasFilter(request)) {
    const id = index.find(key)
    if (id === 0 || !index.findLiveAt(id, main)) return NO_KEY
    if (request.countOnly) return ONE_KEY
    const row = { id, main: index.main, sub: index.sub }
    if (rows.cold.waitFor([row], 0) !== undefined) return undefined
    take(id, row.main, row.sub)
    return ONE_KEY
  }
  if (!isInKeyOrder(request) || hasFilter(request)) return takeSifted(request, rows, main, rowsMax, take)
  const limit = request.countOnly ? 0 : limitOf(request)
  const count = index.collect(key, rangeEnd, main, limit, rowsMax)
  if (count < 0) return undefined
  const { ids, mains, subs } = index
  let bytes = rowsMax * BYTES_PER_ROW
  for (let i = 0; i < ids.length; i++) bytes -= index.rowLengthAt(ids[i]!, main)
  if (bytes < 0) return undefined
  const collected = collectedRows(index)
  for (let i = 0; i < ids.length; i++) {
    if (rows.cold.waitFor(collected, i) !== undefined) return undefined
    take(ids[i]!, mains[i]!, subs[i]!)
  }
  return { count, more: count > limit && !request.countOnly }
}

function takeSifted(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  main: number,
  rowsMax: number,
  take: TakeRow,
): RangeEnding | undefined {
  const { key, rangeEnd } = request
  if (rangeEnd.length > 0 && rows.index.collect(key, rangeEnd, main, Infinity, rowsMax) < 0) return undefined
  const steps = readInSteps(request, rows, main, take)
  for (let rowsRead = 0; rowsRead <= rowsMax; rowsRead += ROWS_PER_STEP) {
    const next = steps.next()
    if (next.done === true) return next.value
    if (next.value !== undefined) break
  }
  return undefined
}

/** Like `readRange`, as a task. The caller must pin the revision. */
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

/** Reads a range of any size at revision `main`. @param current the store's revision, for the response */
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

function withoutValue(row: Uint8Array): Uint8Array {
  reader.read(row)
  return reader.withoutValue()
}

const { SortOrder, SortTarget } = etcdserverpb

/**
 * A step also ends once it has emitted this many bytes. Copying a full step of large values would overrun the time
 * slice, and delay heartbeats and other requests.
 */
const STEP_BYTES = 256 * 1024

/** Receives the next row of a response: revision (main, sub) of key `id`. @returns its size in bytes */
export type TakeRow = (id: number, main: number, sub: number) => number

export interface RangeEnding {
  /** The number of keys in the range, regardless of limit and filters. */
  readonly count: number
  /** Whether the limit excluded any rows. */
  readonly more: boolean
}

/** Converts a client's int64 for comparison with revisions. Values beyond the safe integers become infinite. */
export function toBound(value: bigint): number {
  if (value > Number.MAX_SAFE_INTEGER) return Infinity
  return value < -Number.MAX_SAFE_INTEGER ? -Infinity : Number(value)
}

export function limitOf({ limit }: etcdserverpb.RangeRequest): number {
  return limit > 0n ? toBound(limit) : Infinity
}

export function hasFilter(request: etcdserverpb.RangeRequest): boolean {
  return (
    request.minModRevision !== 0n ||
    request.maxModRevision !== 0n ||
    request.minCreateRevision !== 0n ||
    request.maxCreateRevision !== 0n
  )
}

export function isInKeyOrder({ sortOrder, sortTarget }: etcdserverpb.RangeRequest): boolean {
  return sortTarget === SortTarget.KEY && sortOrder !== SortOrder.DESCEND
}

export interface StepOptions {
  /** If false, keys beyond the limit are not counted, which saves time on large ranges. Default: true. */
  readonly countsAll?: boolean
  readonly rowsPerStep?: number | undefined
  /** False if `take` needs only the index, so that its rows are not prefetched. Default: true. */
  readonly takesRows?: boolean
}

/**
 * Finds the rows of a range at revision `main`, filters, sorts and limits them, and passes them to `take` in order.
 * Writes may run between the steps, but no compaction above `main`.
 */
export function* readInSteps(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  main: number,
  take: TakeRow,
  { countsAll = true, rowsPerStep = ROWS_PER_STEP, takesRows = true }: StepOptions = {},
): Task<RangeEnding> {
  const { index } = rows
  const { rangeEnd } = request
  const limit = limitOf(request)
  const bytesPerRow = STEP_BYTES / rowsPerStep
  const passes = filterOf(request, rows)
  const sorting = isInKeyOrder(request) ? undefined : new Sorting(request, rows, limit)
  const readsOnlyTaken = sorting === undefined && !needsGeneration(request)
  let unread = keysToRead(request, limit)
  let count = 0
  let passed = 0
  let bytes = 0
  const isRead = (id: number, at: number, sub: number): boolean =>
    (needsGeneration(request) && !rows.isNewest(id, at, sub)) ||
    (passes(id, at, sub) && (sorting?.readsValues ?? (takesRows && passed < limit)))
  for (let from: Uint8Array | undefined = request.key; from !== undefined;) {
    const next: Uint8Array | undefined =
      rangeEnd.length === 0 ? undefined : index.partEnd(from, rangeEnd, rowsPerStep)
    count +=
      rangeEnd.length === 0
        ? index.collectKey(from, main, unread)
        : index.collect(from, next ?? rangeEnd, main, unread)
    const { ids, mains, subs } = index
    const read = collectedRows(index, isRead)
    unread -= ids.length
    for (let i = 0; i < ids.length; i++) {
      const id = ids[i]!
      const wait = rows.cold.waitFor(read, i, readsOnlyTaken ? limit - passed : Infinity)
      if (wait !== undefined) yield wait
      if (!passes(id, mains[i]!, subs[i]!)) continue
      passed++
      if (sorting !== undefined) bytes += sorting.consider(id, mains[i]!, subs[i]!)
      else if (passed <= limit) bytes += take(id, mains[i]!, subs[i]!) + bytesPerRow
      if (bytes < STEP_BYTES) continue
      bytes = 0
      yield
    }
    if (sorting !== undefined) yield* sorting.sortBatch()
    yield
    from = countsAll || unread > 0 ? next : undefined
  }
  if (sorting !== undefined) {
    const sorted = yield* sorting.sorted()
    for (let i = 0; i < sorted.length; i++) {
      const { id, main: at, sub } = sorted[i]!
      const wait = takesRows ? rows.cold.waitFor(sorted, i) : undefined
      if (wait !== undefined) yield wait
      bytes += take(id, at, sub) + bytesPerRow
      if (bytes < STEP_BYTES) continue
      bytes = 0
      yield
    }
  }
  return { count, more: passed > limit }
}

/** Whether a range needs create revisions or versions. The index has them only for the newest row of a key. */
function needsGeneration(request: etcdserverpb.RangeRequest): boolean {
  const isSorted = request.sortTarget === SortTarget.CREATE || request.sortTarget === SortTarget.VERSION
  return isSorted || request.minCreateRevision !== 0n || request.maxCreateRevision !== 0n
}

/** Like etcd, reads only `limit + 1` keys if there is no filter and no explicit non-key order, and sorts only those. */
function keysToRead(request: etcdserverpb.RangeRequest, limit: number): number {
  if (request.countOnly) return 0
  const isCut = request.sortOrder === SortOrder.NONE || isInKeyOrder(request)
  return isCut && !hasFilter(request) ? limit + 1 : Infinity
}

function filterOf(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
): (id: number, main: number, sub: number) => boolean {
  if (!hasFilter(request)) return () => true
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  const minMod = minModRevision === 0n ? -Infinity : toBound(minModRevision)
  const maxMod = maxModRevision === 0n ? Infinity : toBound(maxModRevision)
  const minCreate = minCreateRevision === 0n ? -Infinity : toBound(minCreateRevision)
  const maxCreate = maxCreateRevision === 0n ? Infinity : toBound(maxCreateRevision)
  const readsCreated = minCreateRevision !== 0n || maxCreateRevision !== 0n
  return (id, main, sub) => {
    if (main < minMod || main > maxMod) return false
    if (!readsCreated) return true
    const created = rows.createdOf(id, main, sub)
    return created >= minCreate && created <= maxCreate
  }
}

/** A row of the response with its sort key: a number, or its value. */
interface Place {
  readonly id: number
  readonly main: number
  readonly sub: number
  readonly number: number
  value: Uint8Array
}

const NO_VALUE: Uint8Array = new Uint8Array(0)

/** Sorts a response. Equal rows stay in key order, as in etcd, whose sort is stable for short lists. */
class Sorting {
  readonly #target: etcdserverpb.SortTarget
  readonly #rows: Rows
  readonly #runs: SortedRuns<Place>
  #batch: Place[] = []
  #considered = 0

  constructor({ sortTarget, sortOrder }: etcdserverpb.RangeRequest, rows: Rows, limit: number) {
    const sign = sortOrder === SortOrder.DESCEND ? -1 : 1
    this.#target = sortTarget
    this.#rows = rows
    this.#runs = new SortedRuns<Place>(
      sortTarget === SortTarget.VALUE
        ? (a, b) => sign * Buffer.compare(a.value, b.value)
        : (a, b) => sign * (a.number - b.number),
      limit,
    )
  }

  get readsValues(): boolean {
    return this.#target === SortTarget.VALUE
  }

  /** @returns the number of bytes read */
  consider(id: number, main: number, sub: number): number {
    const place = { id, main, sub, number: this.#numberOf(id, main, sub), value: NO_VALUE }
    if (this.readsValues) place.value = this.#rows.peekValue(id, main, sub)
    const { length } = place.value
    if (this.#runs.isBeyond(place)) return length
    if (length > 0) place.value = new Uint8Array(place.value)
    this.#batch.push(place)
    return length
  }

  #numberOf(id: number, main: number, sub: number): number {
    switch (this.#target) {
      case SortTarget.MOD:
        return main
      case SortTarget.CREATE:
        return this.#rows.createdOf(id, main, sub)
      case SortTarget.VERSION:
        return this.#rows.versionOf(id, main, sub)
      default:
        return this.#considered++ // keys come in their order
    }
  }

  *sortBatch(): Task<void> {
    const batch = this.#batch
    this.#batch = []
    yield* this.#runs.add(batch)
  }

  sorted(): Task<readonly Place[]> {
    return this.#runs.all()
  }
}

/** Returns the request that reads a range at `revision`. It copies the keys, which would retain their whole entry. */
export function rangeAt({ key, rangeEnd }: KeyRange, revision: number): etcdserverpb.RangeRequest {
  return etcdserverpb.RangeRequest.create({
    key: new Uint8Array(key),
    rangeEnd: new Uint8Array(rangeEnd),
    revision: BigInt(revision),
  })
}

/** The memory of a result of `rangeAt`, and of the read that waits with it. */
export function heldBytesOf({ key, rangeEnd }: KeyRange): number {
  return DEFERRED_RANGE_BYTES + key.length + rangeEnd.length
}

/** Reads the pair that a key had at `revision`. */
export function readPair(key: Uint8Array, revision: number, rows: Rows): Uint8Array | undefined {
  const row = rows.placeOf(key, revision)
  return row && rows.at(row.id, row.main, row.sub, false)
}

/** Reads the key-value pairs that a deletion removed. @param before the revision before the deletion */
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
