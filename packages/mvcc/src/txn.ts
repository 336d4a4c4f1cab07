import { ApiError, type etcdserverpb, isOpenEnd } from '@etcd-ts/api'
import type { Steps } from '@etcd-ts/platform'
import { holdsForKey, holdsForRange } from './compares.ts'
import type { LeaseIndex } from './lease-index.ts'
import { readRangeInSteps } from './range.ts'
import type { OperationResult, TxnResult } from './results.ts'
import type { Rows } from './rows.ts'
import type { WriteTxn } from './write-txn.ts'

/** Which branch of a txn runs, and of each txn nested in that branch, in order. */
interface Path {
  readonly succeeded: boolean
  readonly operations: readonly etcdserverpb.RequestOp[]
  readonly nested: readonly Path[]
}

/** What a txn sees of the store before it does anything. */
export interface TxnView {
  readonly rows: Rows
  readonly leases: LeaseIndex
  readonly current: number
  readonly compacted: number
  readonly rowsPerStep: number
}

/** Whether a txn has only ranges, so that it does not have to go through the log. With a nested txn this is false. */
export function isReadOnlyTxn(request: etcdserverpb.TxnRequest): boolean {
  return request.success.every(isRange) && request.failure.every(isRange)
}

function isRange({ request }: etcdserverpb.RequestOp): boolean {
  return request?.case === 'requestRange'
}

/** Evaluates all compares on the way through `request`; nested ones too see the state before the txn. */
function* choosePath(request: etcdserverpb.TxnRequest, view: TxnView): Steps<Path> {
  let succeeded = true
  for (const compare of request.compare) {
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
  return { succeeded, operations, nested }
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

function covers({ key: from, rangeEnd: to }: etcdserverpb.DeleteRangeRequest, key: Uint8Array): boolean {
  if (to.length === 0) return Buffer.compare(from, key) === 0
  return Buffer.compare(from, key) <= 0 && (isOpenEnd(to) || Buffer.compare(key, to) < 0)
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

/** A negative revision is no way to ask for the newest one here, as it is in a range by itself. */
function rangeError(
  { revision }: etcdserverpb.RangeRequest,
  { current, compacted }: TxnView,
): ApiError | undefined {
  if (revision === 0n) return undefined
  if (revision > current) return new ApiError('futureRevision')
  return revision < compacted ? new ApiError('compacted') : undefined
}

/** Whether any range in a txn asks for a revision, on whichever path. Without one, `checkTxnRevisions` finds nothing. */
export function asksForRevision({ success, failure }: etcdserverpb.TxnRequest): boolean {
  return success.some(isAsking) || failure.some(isAsking)
}

function isAsking({ request }: etcdserverpb.RequestOp): boolean {
  if (request?.case === 'requestRange') return request.value.revision !== 0n
  return request?.case === 'requestTxn' && asksForRevision(request.value)
}

/**
 * Checks the revisions of all ranges that `request` would read if it ran now. A member does this before it proposes
 * the txn, because in the log it comes too late for those at the top level: see `writeTxn`. A txn that would fail
 * before its ranges are looked at is let pass, so that it fails where the others do.
 *
 * @throws ApiError `futureRevision`, `compacted`
 */
export function* checkTxnRevisions(request: etcdserverpb.TxnRequest, view: TxnView): Steps<void> {
  const path = yield* choosePath(request, view)
  try {
    checkPuts(path, view)
  } catch (error) {
    if (error instanceof ApiError) return
    throw error
  }
  checkRanges(path, view, 0)
}

/** Runs a txn that only reads. @throws ApiError `futureRevision`, `compacted` */
export function* readTxn(request: etcdserverpb.TxnRequest, view: TxnView): Steps<TxnResult> {
  const { rows, current, compacted, rowsPerStep } = view
  const path = yield* choosePath(request, view)
  checkRanges(path, view, 0)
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
}

/**
 * Runs a txn in `txn`, which has begun and is ended by the caller.
 *
 * Everything that can fail it is checked before anything is written - except for the revisions of ranges at its
 * top level. Members that have no client waiting for the answer leave these ranges out, and cannot fail on them; so
 * nobody may, or members would differ (etcd issue 18667).
 *
 * @throws ApiError `keyNotFound`, `leaseNotFound`, `futureRevision`, `compacted`; nothing has been written then
 */
export function* writeTxn(request: etcdserverpb.TxnRequest, txn: WriteTxn, view: TxnView): Steps<WrittenTxn> {
  const path = yield* choosePath(request, view)
  checkPuts(path, view)
  checkRanges(path, view, 1)
  checkKept(path, [])
  const run = new Run(txn, view)
  return { result: yield* runPath(path, run, true), rangeError: run.rangeError }
}

/** What the operations of a txn have in common. */
class Run {
  readonly txn: WriteTxn
  readonly view: TxnView
  rangeError: ApiError | undefined = undefined

  constructor(txn: WriteTxn, view: TxnView) {
    this.txn = txn
    this.view = view
  }
}

function* runPath({ succeeded, operations, nested }: Path, run: Run, isTop: boolean): Steps<TxnResult> {
  const { txn } = run
  const responses: OperationResult[] = []
  let next = 0
  for (let i = 0; i < operations.length; i++) {
    const inner = operations[i]!.request
    switch (inner?.case) {
      case 'requestPut':
        responses.push(txn.put(inner.value))
        break
      case 'requestDeleteRange':
        responses.push(yield* txn.deleteRange(inner.value))
        break
      case 'requestTxn':
        responses.push(yield* runPath(nested[next++]!, run, false))
        break
      case 'requestRange': {
        const error = isTop ? rangeError(inner.value, run.view) : undefined
        run.rangeError ??= error
        if (error === undefined) responses.push(yield* txn.range(inner.value))
        break
      }
      case undefined: // refused before it was proposed
        break
    }
  }
  return { kind: 'txn', revision: txn.revision, succeeded, responses }
}
