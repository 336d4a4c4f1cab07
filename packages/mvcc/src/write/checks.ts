/** Validates requests without the store's state. A member does this before proposing, so apply can rely on it. */
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { type Recursion, type Task, inSteps } from '@etcd-ts/platform'
import { checkOverlaps } from './overlaps.ts'

const { SortOrder, SortTarget } = etcdserverpb

/** A member of etcd 3.7 cannot decode a log entry with more levels of txns, whatever its `--max-txn-ops`. */
const TXN_DEPTH_MAX = 4999

/** @throws ApiError `emptyKey`, `invalidSortOption` */
export function checkRange(request: etcdserverpb.RangeRequest): void {
  if (request.key.length === 0) throw new ApiError('emptyKey')
  const { sortOrder, sortTarget } = request
  if (sortOrder < SortOrder.NONE || sortOrder > SortOrder.DESCEND) throw new ApiError('invalidSortOption')
  if (sortTarget < SortTarget.KEY || sortTarget > SortTarget.VALUE) throw new ApiError('invalidSortOption')
}

/** @throws ApiError `emptyKey`, `valueProvided`, `leaseProvided` */
export function checkPut(request: etcdserverpb.PutRequest): void {
  if (request.key.length === 0) throw new ApiError('emptyKey')
  if (request.ignoreValue && request.value.length > 0) throw new ApiError('valueProvided')
  if (request.ignoreLease && request.lease !== 0n) throw new ApiError('leaseProvided')
}

/** @throws ApiError `emptyKey` */
export function checkDeleteRange(request: etcdserverpb.DeleteRangeRequest): void {
  if (request.key.length === 0) throw new ApiError('emptyKey')
}

/**
 * Validates a txn recursively.
 *
 * @param opsMax the maximum number of compares or operations per list. A txn's own count is subtracted for nested
 *   ones
 * @throws ApiError `tooManyOps`, `emptyKey`, `keyNotFound` (for an empty operation), `duplicateKey`, and the errors
 *   of the checks above
 */
export function* checkTxn(request: etcdserverpb.TxnRequest, opsMax: number): Task<void> {
  yield* inSteps(checkShape(request, opsMax, 1))
  if (mayOverlap(request.success) || mayOverlap(request.failure)) yield* checkOverlaps(request)
}

/** A conflict takes two writes in one branch. */
function mayOverlap(operations: readonly etcdserverpb.RequestOp[]): boolean {
  let writes = 0
  for (const { request } of operations) {
    if (request?.case === 'requestTxn') return true
    if (request?.case !== 'requestRange' && ++writes > 1) return true
  }
  return false
}

function* checkShape(
  { compare, success, failure }: etcdserverpb.TxnRequest,
  opsMax: number,
  depth: number,
): Recursion {
  const ops = Math.max(compare.length, success.length, failure.length)
  if (ops > opsMax || depth > TXN_DEPTH_MAX) throw new ApiError('tooManyOps')
  if (compare.some(({ key }) => key.length === 0)) throw new ApiError('emptyKey')
  for (let i = 0; i < success.length; i++) yield checkOperation(success[i]!, opsMax - ops, depth)
  for (let i = 0; i < failure.length; i++) yield checkOperation(failure[i]!, opsMax - ops, depth)
}

function checkOperation(
  { request }: etcdserverpb.RequestOp,
  opsMax: number,
  depth: number,
): Recursion | void {
  switch (request?.case) {
    case 'requestRange':
      return checkRange(request.value)
    case 'requestPut':
      return checkPut(request.value)
    case 'requestDeleteRange':
      return checkDeleteRange(request.value)
    case 'requestTxn':
      return checkShape(request.value, opsMax, depth + 1)
    case undefined:
      throw new ApiError('keyNotFound')
  }
}
