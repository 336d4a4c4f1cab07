import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { holdsForKey, holdsForRange } from './compares.ts'
import { type Reading, covers } from './late-reads.ts'
import { checksOf, countOperations, countRanges } from './operation-counts.ts'
import { readRangeInSteps } from './range.ts'
import type { OperationResult, TxnResult } from './results.ts'
import { type Path, TxnRun, type TxnView, rangeError } from './txn-run.ts'
import type { WriteTxn } from './write-txn.ts'

/** Whether a txn has only ranges, so that it does not have to go through the log. With a nested txn this is false. */
export function isReadOnlyTxn(request: etcdserverpb.TxnRequest): boolean {
  return request.success.every(isRange) && request.failure.every(isRange)
}

function isRange({ request }: etcdserverpb.RequestOp): boolean {
  return request?.case === 'requestRange'
}

/** Evaluates all compares on the way through `request`; nested ones too see the state before the txn. */
function* choosePath(request: etcdserverpb.TxnRequest, view: TxnView): Task<Path> {
  let succeeded = true
  let compares = 0
  for (const compare of request.compare) {
    compares++
    succeeded =
      compare.rangeEnd.length === 0 ? holdsForKey(compare, view) : yield* holdsForRange(compare, view)
    if (!succeeded) break
  }
  const operations = succeeded ? request.success : request.failure
  const nested: Path[] = []
  for (let i = 0; i < operations.length; i++) {
    const inner = operations[i]!.request
    if (inner?.case === 'requestTxn') nested.push(yield* choosePath(inner.value, view))
  }
  return { succeeded, compares, operations, nested }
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
 * Refuses a put that builds on what is stored under its key, when an operation before it deletes just that. Only a
 * deletion without an upper end can: `checkTxn` takes its end literally, as etcd does, and does not see that it meets
 * the put. Such an entry brings etcd down.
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

/** @param depth ranges in fewer txns than this are not checked */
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

/** Runs a txn that only reads. @throws ApiError `futureRevision`, `compacted` */
export function* readTxn(request: etcdserverpb.TxnRequest, view: TxnView): Task<TxnResult> {
  const { rows, current, compacted, rowsPerStep } = view
  const path = yield* choosePath(request, view)
  checkRanges(path, view, 0)
  countRanges(view.counts, path.compares + path.operations.length)
  const responses: OperationResult[] = []
  for (const operation of path.operations) {
    if (operation.request?.case !== 'requestRange') throw new Error('a txn that only reads has a write in it')
    responses.push(yield* readRangeInSteps(operation.request.value, rows, current, compacted, rowsPerStep))
  }
  return { kind: 'txn', revision: current, succeeded: path.succeeded, responses }
}

/** The result of a txn that may write. */
export interface WrittenTxn {
  readonly result: TxnResult
  /** A range could not be read. The writes have been made all the same. */
  readonly rangeError: ApiError | undefined
  /** Completes `result`, if large reads were left for later. */
  readonly unread: Reading<TxnResult> | undefined
}

/**
 * Runs a txn in `txn`, which has begun and is ended by the caller.
 *
 * Everything that can fail it is checked before anything is written - except for the revisions of ranges at its
 * top level. Members that have no client waiting for the answer leave these ranges out, and cannot fail on them; so
 * nobody may, or members would differ (etcd issue 18667). Our members propose no such ranges: see `nestRanges`.
 *
 * @param readsLater whether large reads are left for later, where that gives the same result
 * @throws ApiError `keyNotFound`, `leaseNotFound`, `futureRevision`, `compacted`; nothing has been written then
 */
export function* writeTxn(
  request: etcdserverpb.TxnRequest,
  txn: WriteTxn,
  view: TxnView,
  readsLater: boolean,
): Task<WrittenTxn> {
  const path = yield* choosePath(request, view)
  countRanges(view.counts, checksOf(path))
  checkPuts(path, view)
  checkRanges(path, view, 1)
  checkKept(path, [])
  countOperations(view.counts, path)
  const run = new TxnRun(path, txn, view, readsLater)
  const result = yield* run.write()
  return { result, rangeError: run.rangeError, unread: run.unread(result) }
}
