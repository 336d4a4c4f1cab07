/**
 * Makes a txn that writes and also reads at a revision fail as a whole.
 *
 * Up to etcd 3.6, members without a waiting client skip the top-level ranges of a txn. They cannot fail on a compacted or future
 * revision there, so no member may: the writes are made, and old logs must be replayed like that. Every release does check the
 * ranges of nested txns before it writes. So such a range enters the log inside a nested txn of its own, and its response is
 * unwrapped again.
 */
import type { etcdserverpb } from '@etcd-ts/api'
import type { TxnResult } from '../results.ts'

function isRangeAtRevision({ request }: etcdserverpb.RequestOp): boolean {
  return request?.case === 'requestRange' && request.value.revision !== 0n
}

/** Whether a txn that writes has to be proposed as `nestRanges` returns it. */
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
