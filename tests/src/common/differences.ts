// Where a comparison with etcd has to leave something out. docs/reference/differences.md has the reasons.
import type { KvCall, TxnOperation } from '@etcd-ts/testkit'

/**
 * Whether etcd survives the call. Its overlap check misses a deletion up to the open end, and a later put with
 * `ignore_value` or `ignore_lease` of a deleted key then ends its process. We fail the txn with "key not found".
 */
export function fitForRealEtcd(call: KvCall): boolean {
  const operations = flatten(call)
  return !(
    operations.some((operation) => operation.kind === 'deleteRange' && operation.rangeEnd === '\0') &&
    operations.some(
      (operation) => operation.kind === 'put' && (operation.ignoreValue || operation.ignoreLease),
    )
  )
}

/** The operations of both branches of a txn and of its nested txns, or the call itself if it is no txn. */
export function flatten(operation: KvCall | TxnOperation): (KvCall | TxnOperation)[] {
  return operation.kind === 'txn'
    ? [...operation.success, ...operation.failure].flatMap(flatten)
    : [operation]
}
