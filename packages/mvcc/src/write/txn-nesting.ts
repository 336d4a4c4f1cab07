/**
 * Makes a writing txn fail atomically if one of its ranges names a compacted or future revision.
 *
 * Up to etcd 3.6, members without a waiting client skip the top-level ranges of a txn, so they cannot detect a bad
 * revision and apply the writes. Every member must do the same, also when it replays old logs. All releases do check
 * the ranges of nested txns before writing. So each such range is proposed inside its own nested txn, and its
 * response is unwrapped.
 */
import type { etcdserverpb } from '@etcd-ts/api'
import type { TxnResult } from '../results.ts'

function isRangeAtRevision({ request }: etcdserverpb.RequestOp): boolean {
  return request?.case === 'requestRange' && request.value.revision !== 0n
}

/** Whether a writing txn must be rewritten by `nestRanges` before it is proposed. */
export function needsNesting({ success, failure }: etcdserverpb.TxnRequest): boolean {
  return success.some(isRangeAtRevision) || failure.some(isRangeAtRevision)
}

/** Returns the same txn, with each top-level range that names a revision in a nested txn. */
export function nestRanges({ compare, success, failure }: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
  const nest = (operation: etcdserverpb.RequestOp): etcdserverpb.RequestOp =>
    isRangeAtRevision(operation)
      ? { request: { case: 'requestTxn', value: { compare: [], success: [operation], failure: [] } } }
      : operation
  return { compare, success: success.map(nest), failure: failure.map(nest) }
}

/** Turns the result of `nestRanges(request)` into that of `request`. */
export function unnestRanges(request: etcdserverpb.TxnRequest, result: TxnResult): TxnResult {
  const operations = result.succeeded ? request.success : request.failure
  const responses = result.responses.map((response, i) =>
    response.kind === 'txn' && isRangeAtRevision(operations[i]!) ? response.responses[0]! : response,
  )
  return { ...result, responses }
}
