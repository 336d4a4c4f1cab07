/**
 * Keeps all members equal when a txn that writes has a range at a compacted or future revision.
 *
 * etcd 3.7 rejects such a txn on every member. Up to 3.6, only the member with the waiting client does: the others
 * skip the top-level ranges, and apply the writes. All releases check the ranges of nested txns before writing, so a
 * nested range is the one form that is safe in every cluster.
 */
import type { etcdserverpb } from '@etcd-ts/api'
import type { TxnResult } from '@etcd-ts/mvcc'

type Operation = etcdserverpb.RequestOp
type Txn = etcdserverpb.TxnRequest

/** The revision that a range names, or 0n for the current one and for any other operation. */
function revisionOf({ request }: Operation): bigint {
  return request?.case === 'requestRange' ? request.value.revision : 0n
}

function namesRevision(operation: Operation): boolean {
  return revisionOf(operation) !== 0n
}

function nested(operation: Operation): Operation {
  return { request: { case: 'requestTxn', value: { compare: [], success: [operation], failure: [] } } }
}

function mapBranches(txn: Txn, map: (operations: readonly Operation[]) => Operation[]): Txn {
  return { compare: txn.compare, success: map(txn.success), failure: map(txn.failure) }
}

/** Whether a top-level range of the txn names a revision. */
export function readsAtRevision({ success, failure }: Txn): boolean {
  return success.some(namesRevision) || failure.some(namesRevision)
}

/** The txn as members before etcd 3.7 apply it: without the top-level ranges that could fail. */
export function skipRanges(txn: Txn): Txn {
  return mapBranches(txn, (operations) => operations.filter((operation) => !namesRevision(operation)))
}

/**
 * Appends a nested copy of each top-level range whose revision is not readable, so that every release rejects the
 * txn. The other operations keep their positions, because another member builds the response.
 *
 * @returns undefined if all revisions are readable
 */
export function guardRanges(txn: Txn, isReadable: (revision: bigint) => boolean): Txn | undefined {
  const isBad = (operation: Operation): boolean =>
    namesRevision(operation) && !isReadable(revisionOf(operation))
  if (!txn.success.some(isBad) && !txn.failure.some(isBad)) return undefined
  return mapBranches(txn, (operations) => [...operations, ...operations.filter(isBad).map(nested)])
}

/** The txn as this member proposes it: each top-level range that names a revision is in a nested txn. */
export function nestRanges(txn: Txn): Txn {
  return mapBranches(txn, (operations) =>
    operations.map((operation) => (namesRevision(operation) ? nested(operation) : operation)),
  )
}

/** Returns a function that turns the result of `nestRanges(request)` into that of `request`. It does not retain the request. */
export function unnestRanges(request: Txn): (result: TxnResult) => TxnResult {
  const success = request.success.map(namesRevision)
  const failure = request.failure.map(namesRevision)
  return (result) => {
    const isNested = result.succeeded ? success : failure
    const responses = result.responses.map((response, i) =>
      response.kind === 'txn' && isNested[i] ? response.responses[0]! : response,
    )
    return { ...result, responses }
  }
}
