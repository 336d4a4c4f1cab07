/** Validates requests without the store's state. A member does this before proposing, so apply can rely on it. */
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { latin1 } from '../rows/key-value.ts'

const { SortOrder, SortTarget } = etcdserverpb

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
export function checkTxn(request: etcdserverpb.TxnRequest, opsMax: number): void {
  checkShape(request, opsMax)
  checkOverlaps(request.success)
  checkOverlaps(request.failure)
}

function checkShape({ compare, success, failure }: etcdserverpb.TxnRequest, opsMax: number): void {
  const ops = Math.max(compare.length, success.length, failure.length)
  if (ops > opsMax) throw new ApiError('tooManyOps')
  for (const { key } of compare) if (key.length === 0) throw new ApiError('emptyKey')
  for (const operation of success) checkOperation(operation, opsMax - ops)
  for (const operation of failure) checkOperation(operation, opsMax - ops)
}

function checkOperation({ request }: etcdserverpb.RequestOp, opsMax: number): void {
  switch (request?.case) {
    case 'requestRange':
      checkRange(request.value)
      break
    case 'requestPut':
      checkPut(request.value)
      break
    case 'requestDeleteRange':
      checkDeleteRange(request.value)
      break
    case 'requestTxn':
      checkShape(request.value, opsMax)
      break
    case undefined:
      throw new ApiError('keyNotFound')
  }
}

interface Deletion {
  readonly from: string
  /** Exclusive. As in etcd, the zero byte of an unbounded range is taken literally here, so the range is empty. */
  readonly to: string
}

interface Writes {
  readonly puts: Set<string>
  readonly deletions: Deletion[]
}

/** Shared by all empty lists, which most txns have. It must not be mutated. */
const NO_WRITES: Writes = { puts: new Set(), deletions: [] }

/**
 * Rejects a list of operations that puts a key twice, or puts a key in a range that it deletes. Only one branch of a
 * nested txn runs, so both may put the same key. As in etcd, a nested txn's deletions are checked against the puts of
 * the enclosing list and of later nested txns, but not of earlier ones.
 */
function checkOverlaps(operations: readonly etcdserverpb.RequestOp[]): Writes {
  if (operations.length === 0) return NO_WRITES
  const writes: Writes = { puts: new Set(), deletions: [] }
  for (const { request } of operations) {
    if (request?.case !== 'requestDeleteRange') continue
    const from = latin1(request.value.key)
    const { rangeEnd } = request.value
    writes.deletions.push({ from, to: rangeEnd.length === 0 ? `${from}\0` : latin1(rangeEnd) })
  }
  for (const { request } of operations) {
    if (request?.case !== 'requestTxn') continue
    const success = checkOverlaps(request.value.success)
    const failure = checkOverlaps(request.value.failure)
    for (const key of success.puts) addPut(writes, key)
    for (const key of failure.puts) {
      if (success.puts.has(key)) rejectIfDeleted(writes, key)
      else addPut(writes, key)
    }
    writes.deletions.push(...success.deletions, ...failure.deletions)
  }
  for (const { request } of operations) {
    if (request?.case === 'requestPut') addPut(writes, latin1(request.value.key))
  }
  return writes
}

function addPut(writes: Writes, key: string): void {
  if (writes.puts.has(key)) throw new ApiError('duplicateKey')
  rejectIfDeleted(writes, key)
  writes.puts.add(key)
}

function rejectIfDeleted({ deletions }: Writes, key: string): void {
  for (const { from, to } of deletions) if (from <= key && key < to) throw new ApiError('duplicateKey')
}
