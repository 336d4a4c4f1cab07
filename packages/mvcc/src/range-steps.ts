import { etcdserverpb } from '@etcd-ts/api'
import { ROWS_PER_STEP, SortedRuns, type Task } from '@etcd-ts/platform'
import type { Rows } from './rows.ts'

const { SortOrder, SortTarget } = etcdserverpb

/** A step ends at the latest when the rows taken come to so many bytes. */
const STEP_BYTES = 256 * 1024

/** Takes the next row of an answer: the revision (main, sub) of a key. @returns its size in bytes */
export type TakeRow = (id: number, main: number, sub: number) => number

/** What an answer says beside its rows. */
export interface RangeEnding {
  /** Keys in the range, whatever limit and filters say. */
  readonly count: number
  /** Whether the limit has cut off rows. */
  readonly more: boolean
}

/** A client's int64 where only its order among revisions matters: beyond all of them it is infinite. */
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
  /** Otherwise keys behind the limit are not counted, which takes a while if they are many. Default: true. */
  readonly countsAll?: boolean
  readonly rowsPerStep?: number | undefined
}

/**
 * Finds the rows of a range at one revision, in steps: filters them by revision, sorts them, cuts them to the
 * limit, and hands them to `take` in this order.
 *
 * Writes may come in between, but no compaction above `main`.
 *
 * @param main the revision
 */
export function* readInSteps(
  request: etcdserverpb.RangeRequest,
  rows: Rows,
  main: number,
  take: TakeRow,
  { countsAll = true, rowsPerStep = ROWS_PER_STEP }: StepOptions = {},
): Task<RangeEnding> {
  const { index } = rows
  const { rangeEnd } = request
  const limit = limitOf(request)
  const bytesPerRow = STEP_BYTES / rowsPerStep
  const passes = filterOf(request, rows)
  const sorting = isInKeyOrder(request) ? undefined : new Sorting(request, rows, limit)
  let unread = keysToRead(request, limit)
  let count = 0
  let passed = 0
  let bytes = 0
  for (let from: Uint8Array | undefined = request.key; from !== undefined;) {
    const next: Uint8Array | undefined =
      rangeEnd.length === 0 ? undefined : index.partEnd(from, rangeEnd, rowsPerStep)
    count +=
      rangeEnd.length === 0
        ? index.collectKey(from, main, unread)
        : index.collect(from, next ?? rangeEnd, main, unread)
    const { ids, mains, subs } = index
    unread -= ids.length
    for (let i = 0; i < ids.length; i++) {
      const id = ids[i]!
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
    for (const { id, main: at, sub } of yield* sorting.sorted()) {
      bytes += take(id, at, sub) + bytesPerRow
      if (bytes < STEP_BYTES) continue
      bytes = 0
      yield
    }
  }
  return { count, more: passed > limit }
}

/** Without filters, and with no order but that of the keys, etcd reads no more keys than it has to, and sorts only these. */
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

/** A row of the answer, and what it is sorted by: a number, or its value. */
interface Place {
  readonly id: number
  readonly main: number
  readonly sub: number
  readonly number: number
  value: Uint8Array
}

const NO_VALUE: Uint8Array = new Uint8Array(0)

/** The sorting of an answer. What is equal stays in the order of the keys, as in etcd (whose sort keeps it so for short lists). */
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

  /** @returns the bytes that it had to read */
  consider(id: number, main: number, sub: number): number {
    const place = { id, main, sub, number: this.#numberOf(id, main, sub), value: NO_VALUE }
    if (this.#target === SortTarget.VALUE) place.value = this.#rows.peekValue(id, main, sub)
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
