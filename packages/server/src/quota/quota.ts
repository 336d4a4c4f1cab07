import type { etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import type { Logger } from '../log/index.ts'

/** No warning is logged if the backend can grow to this size, even when the quota is larger. */
const AMPLE_BYTES = 512 * 1024 ** 3
/** etcd's estimate of the storage overhead per key-value pair. */
const KEY_VALUE_OVERHEAD_BYTES = 256
/** etcd's estimate of the size of a lease, in bytes. */
export const LEASE_GRANT_COST = 64

export function putCost(put: etcdserverpb.PutRequest): number {
  return KEY_VALUE_OVERHEAD_BYTES + put.key.length + put.value.length
}

/**
 * The cost of the more expensive branch, since only one of them runs.
 *
 * @param countsNested false ignores the puts of nested txns, as etcd 3.4 and early 3.5 releases do
 */
export function txnCost(txn: etcdserverpb.TxnRequest, countsNested = true): number {
  return Math.max(branchCost(txn.success, countsNested), branchCost(txn.failure, countsNested))
}

function branchCost(operations: etcdserverpb.TxnRequest['success'], countsNested: boolean): number {
  let cost = 0
  for (const { request } of operations) {
    if (request?.case === 'requestPut') cost += putCost(request.value)
    else if (request?.case === 'requestTxn' && countsNested) cost += txnCost(request.value)
  }
  return cost
}

/** Whether all of the txn's puts are nested. etcd releases disagree on whether a NOSPACE alarm rejects such a txn. */
export function hasOnlyNestedPuts(txn: etcdserverpb.TxnRequest): boolean {
  return txnCost(txn, false) === 0 && txnCost(txn) > 0
}

/**
 * The size limit of this member's backend (`--quota-backend-bytes`).
 *
 * Backend size differs between members, so it must never determine the result of an apply. A member that exceeds its
 * quota raises the NOSPACE alarm instead. The alarm is replicated, and stops writes on every member at the same
 * index.
 */
export class Quota {
  /** Infinity if the quota is disabled. */
  readonly limitBytes: number
  readonly #backend: Pick<Backend, 'sizeProjected' | 'capacity'>

  /** @param quotaBytes a negative value disables the quota */
  constructor(quotaBytes: number, backend: Pick<Backend, 'sizeProjected' | 'capacity'>) {
    this.limitBytes = quotaBytes < 0 ? Infinity : quotaBytes
    this.#backend = backend
  }

  /** Logs a warning if the backend cannot grow to the configured limit. */
  warnIfUnreachable(logger: Logger): void {
    const capacityBytes = this.#backend.capacity()
    if (capacityBytes >= Math.min(this.limitBytes, AMPLE_BYTES)) return
    logger.warn('not enough address space for the backend quota; NOSPACE is raised at a smaller size', {
      'quota-size-bytes': Number.isFinite(this.limitBytes) ? this.limitBytes : -1,
      'reachable-size-bytes': capacityBytes,
      advice: 'raise the limit on virtual memory (ulimit -v, LimitAS), or lower --quota-backend-bytes',
    })
  }

  /** Whether a write of `cost` bytes fits. A write with no cost always fits. */
  allows(cost: number): boolean {
    const roomBytes = Math.min(this.limitBytes, this.#backend.capacity()) - cost
    return cost <= 0 || this.#backend.sizeProjected(roomBytes) < roomBytes
  }
}
