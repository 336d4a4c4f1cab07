import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { type KeyRange, isWorthDeferring, singleKey } from '../index/leaf-ranges.ts'
import type { LeaseIndex } from '../lease-index.ts'
import { heldBytesOf, rangeAt, readDeletedPairs, readPair, readRangeInSteps } from '../read/range.ts'
import type { DeferredRead, OperationResult, TxnResult } from '../results.ts'
import { PackedPairs } from '../rows/packed-pairs.ts'
import { type CompareView, type Path, choosePath } from './compares.ts'
import { KeySet } from './key-set.ts'
import { type OperationCounts, checksOf, countOperations, countRanges } from './operation-counts.ts'
import { Pace } from './pace.ts'
import type { WriteTxn } from './write-txn.ts'

/** The memory of an operation's result, without its pairs. */
const RESULT_BYTES = 128

/** The state of the store before a txn. */
export interface TxnView extends CompareView {
  readonly leases: LeaseIndex
  readonly compacted: number
  readonly counts: OperationCounts
}

/** Whether a txn has only ranges, and so can bypass the log. Any nested txn makes this false. */
export function isReadOnlyTxn(request: etcdserverpb.TxnRequest): boolean {
  return request.success.every(isRange) && request.failure.every(isRange)
}

function isRange({ request }: etcdserverpb.RequestOp): boolean {
  return request?.case === 'requestRange'
}

/** Checks the operations in order, so that a txn with several errors reports the same one as etcd. */
function* checkPath({ operations }: Path, view: TxnView): Task<void> {
  const pace = new Pace(view.limits)
  for (let i = 0; i < operations.length; i++) {
    if (pace.isDue()) yield
    const { request } = operations[i]!
    if (request?.case === 'requestPut') checkPut(request.value, view)
    else if (request?.case === 'requestRange') checkRevision(request.value, view)
  }
}

function checkPut({ key, lease, ignoreValue, ignoreLease }: etcdserverpb.PutRequest, view: TxnView): void {
  if (lease !== 0n && !view.leases.has(lease)) throw new ApiError('leaseNotFound')
  if (ignoreValue || ignoreLease) {
    const { index } = view.rows
    const id = index.find(key)
    if (id === 0 || !index.findLiveAt(id, view.current)) throw new ApiError('keyNotFound')
  }
}

/** In a txn, unlike in a stand-alone range, a negative revision does not mean the current one. */
function checkRevision({ revision }: etcdserverpb.RangeRequest, { current, compacted }: TxnView): void {
  if (revision > current) throw new ApiError('futureRevision')
  if (revision !== 0n && revision < compacted) throw new ApiError('compacted')
}

/**
 * Rejects a put with `ignoreValue` or `ignoreLease` whose key an earlier operation deletes. Only an unbounded
 * deletion gets here, because `checkTxn`, like etcd, takes its end literally and misses the overlap. etcd panics on
 * such an entry.
 */
function* checkKept({ operations }: Path, { limits }: TxnView): Task<void> {
  const pace = new Pace(limits)
  const deleted = new KeySet()
  for (const operation of operations) {
    if (pace.isDue()) yield
    const { request } = operation
    if (request?.case === 'requestDeleteRange') deleted.add(request.value)
    else if (request?.case === 'requestPut' && needsKey(operation) && deleted.intersects(request.value))
      throw new ApiError('keyNotFound')
  }
}

function needsKey({ request }: etcdserverpb.RequestOp): boolean {
  return request?.case === 'requestPut' && (request.value.ignoreValue || request.value.ignoreLease)
}

/** The size of the key-value pairs in the result of one operation. */
function bytesIn(result: OperationResult): number {
  if (result.kind === 'txn') return 0
  if (result.kind === 'put') return result.prevKv?.length ?? 0
  const pairs = result.kind === 'range' ? result.kvs : result.prevKvs
  return pairs instanceof PackedPairs ? pairs.bytes : pairs.reduce((sum, { length }) => sum + length, 0)
}

/** Runs a read-only txn. @throws ApiError `futureRevision`, `compacted` */
export function* readTxn(request: etcdserverpb.TxnRequest, view: TxnView): Task<TxnResult> {
  const { rows, current, compacted, limits } = view
  const path = yield* choosePath(request, view)
  yield* checkPath(path, view)
  countRanges(view.counts, path.compares + path.operations.length)
  const responses: OperationResult[] = []
  const pace = new Pace(limits)
  for (const operation of path.operations) {
    if (pace.isDue()) yield
    if (operation.request?.case !== 'requestRange') throw new Error('a txn that only reads has a write in it')
    responses.push(
      yield* readRangeInSteps(operation.request.value, rows, current, compacted, limits.rowsPerStep),
    )
    pace.addRange(operation.request.value.rangeEnd)
    pace.addBytes(bytesIn(responses.at(-1)!))
  }
  return { kind: 'txn', revision: current, succeeded: path.outcomes[0]!, responses }
}

export interface WrittenTxn {
  readonly result: TxnResult
  /** Completes `result`, if large reads were left for later. */
  readonly unread: Omit<DeferredRead<TxnResult>, 'revision'> | undefined
}

/**
 * Runs a txn in `txn`, which the caller begins and ends.
 *
 * @param defersReads whether to defer large reads where that gives the same result
 * @throws ApiError `keyNotFound`, `leaseNotFound`, `futureRevision`, `compacted`, in which case nothing was written
 */
export function* writeTxn(
  request: etcdserverpb.TxnRequest,
  txn: WriteTxn,
  view: TxnView,
  defersReads: boolean,
): Task<WrittenTxn> {
  const path = yield* choosePath(request, view)
  countRanges(view.counts, checksOf(path))
  yield* checkPath(path, view)
  if (path.operations.some(needsKey)) yield* checkKept(path, view)
  countOperations(view.counts, path)
  const run = new TxnRun(path, txn, view, defersReads)
  const result = yield* run.write(request)
  return { result, unread: run.unread(result) }
}

interface DeferredResponse {
  readonly responses: OperationResult[]
  readonly at: number
  readonly range: etcdserverpb.RangeRequest
  read(): Task<OperationResult>
}

/** A txn whose operations are being executed. */
interface OpenTxn {
  readonly succeeded: boolean
  readonly responses: OperationResult[]
  operationsLeft: number
}

function openTxn({ success, failure }: etcdserverpb.TxnRequest, succeeded: boolean): OpenTxn {
  return { succeeded, responses: [], operationsLeft: (succeeded ? success : failure).length }
}

/** Executes the operations of a writing txn that has passed its checks. */
class TxnRun {
  readonly #path: Path
  readonly #txn: WriteTxn
  readonly #view: TxnView
  readonly #defersReads: boolean
  #deferred: DeferredResponse[] | undefined
  #changed: { readonly before: Uint8Array; readonly after: Uint8Array } | undefined
  #readBytes = 0

  constructor(path: Path, txn: WriteTxn, view: TxnView, defersReads: boolean) {
    this.#path = path
    this.#txn = txn
    this.#view = view
    this.#defersReads = defersReads
  }

  /** @returns the read that completes the result of `write`, or undefined if that result is complete */
  unread(result: TxnResult): Omit<DeferredRead<TxnResult>, 'revision'> | undefined {
    const deferred = this.#deferred
    if (deferred === undefined) return undefined
    const ranges = deferred.map(({ range }) => range)
    const resultBytes = this.#readBytes + this.#path.operations.length * RESULT_BYTES
    const heldBytes = ranges.reduce((sum, range) => sum + heldBytesOf(range), resultBytes)
    return { ranges, heldBytes, task: complete(result, deferred) }
  }

  *write(request: etcdserverpb.TxnRequest): Task<TxnResult> {
    const { outcomes, operations } = this.#path
    const { rows, counts, limits } = this.#view
    const txn = this.#txn
    const pace = new Pace(limits)
    const open = [openTxn(request, outcomes[0]!)]
    for (let next = 0, nextOutcome = 1; ;) {
      const innermost = open.at(-1)!
      const { succeeded, responses } = innermost
      if (innermost.operationsLeft-- === 0) {
        const result: TxnResult = { kind: 'txn', revision: txn.revision, succeeded, responses }
        open.pop()
        if (open.length === 0) return result
        open.at(-1)!.responses.push(result)
        continue
      }
      if (pace.isDue() || rows.cold.isPauseDue) yield
      const position = next++
      const inner = operations[position]!.request
      switch (inner?.case) {
        case 'requestPut': {
          const before = counts.putBytes
          if (inner.value.prevKv && this.#shouldDefer(singleKey(inner.value.key)))
            yield* this.#replaceLarge(position, inner.value, responses)
          else responses.push(txn.put(inner.value))
          if (inner.value.ignoreValue) pace.addBytes(counts.putBytes - before)
          break
        }
        case 'requestDeleteRange':
          if (inner.value.prevKv && this.#shouldDefer(inner.value))
            yield* this.#deleteMany(position, inner.value, responses)
          else responses.push(yield* txn.deleteRange(inner.value))
          pace.addRange(inner.value.rangeEnd)
          break
        case 'requestRange':
          if (this.#shouldDefer(inner.value)) yield* this.#readMany(position, inner.value, responses)
          else responses.push(yield* txn.range(inner.value))
          pace.addRange(inner.value.rangeEnd)
          break
        case 'requestTxn':
          open.push(openTxn(inner.value, outcomes[nextOutcome++]!))
          continue
        case undefined: // rejected before it was proposed
          continue
      }
      const bytes = bytesIn(responses.at(-1)!)
      this.#readBytes += bytes
      pace.addBytes(bytes)
    }
  }

  #shouldDefer(range: KeyRange): boolean {
    const { rows, limits } = this.#view
    // Many small ranges can read the same keys again and again, and so add up to more than the store holds.
    return (
      this.#defersReads &&
      (this.#readBytes > limits.largeBytes || isWorthDeferring(rows.index, range, limits))
    )
  }

  *#replaceLarge(
    position: number,
    request: etcdserverpb.PutRequest,
    responses: OperationResult[],
  ): Task<void> {
    const { rows, current } = this.#view
    const { isChangedBefore } = yield* this.#changesAround(position)
    const result = this.#txn.put({ ...request, prevKv: isChangedBefore })
    const at = responses.push(result) - 1
    if (isChangedBefore) return
    const range = rangeAt(singleKey(request.key), current)
    this.#defer({
      responses,
      at,
      range,
      *read() {
        yield rows.waitForKey(range.key, current)
        return { ...result, prevKv: readPair(range.key, current, rows) }
      },
    })
  }

  *#deleteMany(
    position: number,
    request: etcdserverpb.DeleteRangeRequest,
    responses: OperationResult[],
  ): Task<void> {
    const { rows, current, limits } = this.#view
    const { isChangedBefore } = yield* this.#changesAround(position)
    const result = yield* this.#txn.deleteRange({ ...request, prevKv: isChangedBefore })
    const at = responses.push(result) - 1
    if (isChangedBefore) return
    const range = rangeAt(request, current)
    this.#defer({
      responses,
      at,
      range,
      *read() {
        return { ...result, prevKvs: yield* readDeletedPairs(range, current, rows, limits.rowsPerStep) }
      },
    })
  }

  /** The history has the states before and after a txn, so a range can be deferred unless it needs one in between. */
  *#readMany(position: number, request: etcdserverpb.RangeRequest, responses: OperationResult[]): Task<void> {
    const { rows, current, compacted, limits } = this.#view
    const { isChangedBefore, isChangedAfter } = yield* this.#changesAround(position)
    if (isChangedBefore && isChangedAfter) {
      responses.push(yield* this.#txn.range(request))
      return
    }
    const { revision } = this.#txn
    const at = responses.push({ kind: 'range', revision, count: 0, more: false, kvs: [] }) - 1
    const { key, rangeEnd, revision: seen } = rangeAt(request, isChangedBefore ? revision : current)
    const range = { ...request, key, rangeEnd, revision: request.revision > 0n ? request.revision : seen }
    this.#defer({
      responses,
      at,
      range,
      *read() {
        return yield* readRangeInSteps(range, rows, revision, compacted, limits.rowsPerStep)
      },
    })
  }

  /** Whether other operations may change the range of the one at `position` before it runs, and afterwards. */
  *#changesAround(position: number): Task<{ isChangedBefore: boolean; isChangedAfter: boolean }> {
    const { operations } = this.#path
    const { before, after } = (this.#changed ??= {
      before: yield* changedByEarlier(operations, this.#view),
      after: (yield* changedByEarlier(operations.toReversed(), this.#view)).reverse(),
    })
    return { isChangedBefore: before[position] === 1, isChangedAfter: after[position] === 1 }
  }

  #defer(response: DeferredResponse): void {
    this.#deferred ??= []
    this.#deferred.push(response)
  }
}

function* complete(result: TxnResult, deferred: readonly DeferredResponse[]): Task<TxnResult> {
  for (const response of deferred) {
    response.responses[response.at] = yield* response.read()
    yield
  }
  return result
}

/** For each operation, 1 if an earlier operation may change one of its keys. */
function* changedByEarlier(
  operations: readonly etcdserverpb.RequestOp[],
  { limits }: TxnView,
): Task<Uint8Array> {
  const pace = new Pace(limits)
  const written = new KeySet()
  const changed = new Uint8Array(operations.length)
  for (const [i, { request }] of operations.entries()) {
    if (pace.isDue()) yield
    if (request === undefined || request.case === 'requestTxn') continue
    if (written.intersects(request.value)) changed[i] = 1
    if (request.case !== 'requestRange') written.add(request.value)
  }
  return changed
}
