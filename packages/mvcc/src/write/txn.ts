import { ApiError, type etcdserverpb, isOpenEnd } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { type KeyRange, isLarge } from '../index/leaf-ranges.ts'
import type { LeaseIndex } from '../lease-index.ts'
import { deletedRange, readDeletedPairs, readRangeInSteps } from '../read/range.ts'
import type { DeferredRead, OperationResult, TxnResult } from '../results.ts'
import { type CompareView, type Path, choosePath } from './compares.ts'
import { type OperationCounts, checksOf, countOperations, countRanges } from './operation-counts.ts'
import type { WriteTxn } from './write-txn.ts'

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

function checkPuts({ operations, nested }: Path, view: TxnView): void {
  let next = 0
  for (const { request } of operations) {
    if (request?.case === 'requestTxn') checkPuts(nested[next++]!, view)
    else if (request?.case === 'requestPut') checkPut(request.value, view)
  }
}

function checkPut({ key, lease, ignoreValue, ignoreLease }: etcdserverpb.PutRequest, view: TxnView): void {
  if (ignoreValue || ignoreLease) {
    const { index } = view.rows
    const id = index.find(key)
    if (id === 0 || !index.findLiveAt(id, view.current)) throw new ApiError('keyNotFound')
  }
  if (lease !== 0n && !view.leases.has(lease)) throw new ApiError('leaseNotFound')
}

/**
 * Rejects a put with `ignoreValue` or `ignoreLease` whose key an earlier operation deletes. Only an unbounded
 * deletion gets here, because `checkTxn`, like etcd, takes its end literally and misses the overlap. etcd panics on
 * such an entry.
 */
function checkKept({ operations, nested }: Path, deletions: etcdserverpb.DeleteRangeRequest[]): void {
  let next = 0
  for (const { request } of operations) {
    if (request?.case === 'requestTxn') checkKept(nested[next++]!, deletions)
    else if (request?.case === 'requestDeleteRange') deletions.push(request.value)
    else if (request?.case === 'requestPut' && (request.value.ignoreValue || request.value.ignoreLease)) {
      for (const deletion of deletions)
        if (covers(deletion, request.value.key)) throw new ApiError('keyNotFound')
    }
  }
}

/** @param depth ranges that are nested less deeply than this are not checked */
function checkRanges({ operations, nested }: Path, view: TxnView, depth: number): void {
  let next = 0
  for (const { request } of operations) {
    if (request?.case === 'requestTxn') checkRanges(nested[next++]!, view, depth - 1)
    else if (request?.case === 'requestRange' && depth <= 0) {
      const error = rangeError(request.value, view)
      if (error !== undefined) throw error
    }
  }
}

/** Runs a read-only txn. @throws ApiError `futureRevision`, `compacted` */
export function* readTxn(request: etcdserverpb.TxnRequest, view: TxnView): Task<TxnResult> {
  const { rows, current, compacted, limits } = view
  const path = yield* choosePath(request, view)
  checkRanges(path, view, 0)
  countRanges(view.counts, path.compares + path.operations.length)
  const responses: OperationResult[] = []
  for (const operation of path.operations) {
    if (operation.request?.case !== 'requestRange') throw new Error('a txn that only reads has a write in it')
    responses.push(
      yield* readRangeInSteps(operation.request.value, rows, current, compacted, limits.rowsPerStep),
    )
  }
  return { kind: 'txn', revision: current, succeeded: path.succeeded, responses }
}

export interface WrittenTxn {
  readonly result: TxnResult
  /** The error of a top-level range. The writes were applied regardless. */
  readonly rangeError: ApiError | undefined
  /** Completes `result`, if large reads were left for later. */
  readonly unread: Omit<DeferredRead<TxnResult>, 'revision'> | undefined
}

/**
 * Runs a txn in `txn`, which the caller begins and ends.
 *
 * Every failure is detected before the first write, except a bad revision in a top-level range. etcd members without
 * a waiting client skip those ranges, so failing on them would make members diverge (etcd issue 18667). Our members
 * never propose such ranges: see `nestRanges`.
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
  checkPuts(path, view)
  checkRanges(path, view, 1)
  checkKept(path, [])
  countOperations(view.counts, path)
  const run = new TxnRun(path, txn, view, defersReads)
  const result = yield* run.write()
  return { result, rangeError: run.rangeError, unread: run.unread(result) }
}

interface DeferredResponse {
  readonly responses: OperationResult[]
  readonly at: number
  readonly range: etcdserverpb.RangeRequest
  /** @param after the revision of the store after the txn */
  read(after: number): Task<OperationResult>
}

/** Executes the operations of a writing txn that has passed its checks. */
class TxnRun {
  readonly #path: Path
  readonly #txn: WriteTxn
  readonly #view: TxnView
  readonly #defersReads: boolean
  #deferred: DeferredResponse[] | undefined
  rangeError: ApiError | undefined

  constructor(path: Path, txn: WriteTxn, view: TxnView, defersReads: boolean) {
    this.#path = path
    this.#txn = txn
    this.#view = view
    this.#defersReads = defersReads
  }

  write(): Task<TxnResult> {
    return this.#run(this.#path)
  }

  /** @returns the read that completes the result of `write`, or undefined if that result is complete */
  unread(result: TxnResult): Omit<DeferredRead<TxnResult>, 'revision'> | undefined {
    const deferred = this.#deferred
    return deferred === undefined
      ? undefined
      : { ranges: deferred.map(({ range }) => range), task: complete(result, deferred) }
  }

  *#run(path: Path): Task<TxnResult> {
    const { succeeded, operations, nested } = path
    const txn = this.#txn
    const responses: OperationResult[] = []
    let next = 0
    for (let i = 0; i < operations.length; i++) {
      const operation = operations[i]!
      const inner = operation.request
      switch (inner?.case) {
        case 'requestPut':
          responses.push(txn.put(inner.value))
          break
        case 'requestDeleteRange':
          if (inner.value.prevKv && this.#shouldDefer(inner.value))
            yield* this.#deleteMany(operation, inner.value, responses)
          else responses.push(yield* txn.deleteRange(inner.value))
          break
        case 'requestTxn':
          responses.push(yield* this.#run(nested[next++]!))
          break
        case 'requestRange': {
          const error = path === this.#path ? rangeError(inner.value, this.#view) : undefined
          if (error !== undefined) this.rangeError ??= error
          else if (this.#shouldDefer(inner.value)) yield* this.#readMany(operation, inner.value, responses)
          else responses.push(yield* txn.range(inner.value))
          break
        }
        case undefined: // rejected before it was proposed
          break
      }
    }
    return { kind: 'txn', revision: txn.revision, succeeded, responses }
  }

  #shouldDefer(range: KeyRange): boolean {
    const { rows, limits } = this.#view
    return this.#defersReads && isLarge(rows.index, range, limits)
  }

  *#deleteMany(
    operation: etcdserverpb.RequestOp,
    request: etcdserverpb.DeleteRangeRequest,
    responses: OperationResult[],
  ): Task<void> {
    const { rows, current, limits } = this.#view
    const { isChangedBefore } = this.#changesAround(operation, request)
    const result = yield* this.#txn.deleteRange({ ...request, prevKv: isChangedBefore })
    const at = responses.push(result) - 1
    if (isChangedBefore) return
    const range = deletedRange(request)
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
  *#readMany(
    operation: etcdserverpb.RequestOp,
    request: etcdserverpb.RangeRequest,
    responses: OperationResult[],
  ): Task<void> {
    const { rows, current, compacted, limits } = this.#view
    const { isChangedBefore, isChangedAfter } = this.#changesAround(operation, request)
    if (isChangedBefore && isChangedAfter) {
      responses.push(yield* this.#txn.range(request))
      return
    }
    const { revision } = this.#txn
    const at = responses.push({ kind: 'range', revision, count: 0, more: false, kvs: [] }) - 1
    this.#defer({
      responses,
      at,
      range: request,
      *read(after) {
        const main = isChangedBefore ? after : current
        return { ...(yield* readRangeInSteps(request, rows, main, compacted, limits.rowsPerStep)), revision }
      },
    })
  }

  /** Whether other operations of the txn may change a range before `operation`, and after it. */
  #changesAround(operation: etcdserverpb.RequestOp, range: KeyRange) {
    const all = operationsOf(this.#path)
    const at = all.indexOf(operation)
    return {
      isChangedBefore: mayChange(all.slice(0, at), range),
      isChangedAfter: mayChange(all.slice(at + 1), range),
    }
  }

  #defer(response: DeferredResponse): void {
    this.#deferred ??= []
    this.#deferred.push(response)
  }
}

function* complete(result: TxnResult, deferred: readonly DeferredResponse[]): Task<TxnResult> {
  for (const response of deferred) response.responses[response.at] = yield* response.read(result.revision)
  return result
}

/** Flattens the operations of a path, in execution order. */
function operationsOf({ operations, nested }: Path): etcdserverpb.RequestOp[] {
  let next = 0
  return operations.flatMap((operation) =>
    operation.request?.case === 'requestTxn' ? operationsOf(nested[next++]!) : operation,
  )
}

/** In a txn, unlike in a stand-alone range, a negative revision does not mean the current one. */
function rangeError(
  { revision }: etcdserverpb.RangeRequest,
  { current, compacted }: TxnView,
): ApiError | undefined {
  if (revision === 0n) return undefined
  if (revision > current) return new ApiError('futureRevision')
  return revision < compacted ? new ApiError('compacted') : undefined
}

/** Whether any of the flattened operations may change a key of `range`. */
function mayChange(operations: readonly etcdserverpb.RequestOp[], range: KeyRange): boolean {
  return operations.some(({ request }) => {
    if (request?.case === 'requestPut') return covers(range, request.value.key)
    if (request?.case !== 'requestDeleteRange') return false
    return covers(range, request.value.key) || covers(request.value, range.key)
  })
}

function covers({ key: from, rangeEnd: to }: KeyRange, key: Uint8Array): boolean {
  if (to.length === 0) return Buffer.compare(from, key) === 0
  return Buffer.compare(from, key) <= 0 && (isOpenEnd(to) || Buffer.compare(key, to) < 0)
}
