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

/** Checks the operations in order, so that a txn with several errors reports the same one as etcd. */
function checkPath({ operations, nested }: Path, view: TxnView): void {
  let next = 0
  for (const { request } of operations) {
    if (request?.case === 'requestTxn') checkPath(nested[next++]!, view)
    else if (request?.case === 'requestPut') checkPut(request.value, view)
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

/** Runs a read-only txn. @throws ApiError `futureRevision`, `compacted` */
export function* readTxn(request: etcdserverpb.TxnRequest, view: TxnView): Task<TxnResult> {
  const { rows, current, compacted, limits } = view
  const path = yield* choosePath(request, view)
  checkPath(path, view)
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
  checkPath(path, view)
  checkKept(path, [])
  countOperations(view.counts, path)
  const run = new TxnRun(path, txn, view, defersReads)
  const result = yield* run.write()
  return { result, unread: run.unread(result) }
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
        case 'requestRange':
          if (this.#shouldDefer(inner.value)) yield* this.#readMany(operation, inner.value, responses)
          else responses.push(yield* txn.range(inner.value))
          break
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
