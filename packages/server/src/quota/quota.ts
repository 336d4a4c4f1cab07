import type { etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import type { Logger } from '../log/index.ts'

/** A backend that can grow this far is worth no warning, whatever the quota. */
const AMPLE_BYTES = 512 * 1024 ** 3
/** What etcd counts for a key and its value, beside their bytes. */
const KEY_VALUE_OVERHEAD_BYTES = 256
/** What etcd counts for a lease. */
export const LEASE_GRANT_COST = 64

export function putCost(put: etcdserverpb.PutRequest): number {
  return KEY_VALUE_OVERHEAD_BYTES + put.key.length + put.value.length
}

/**
 * The larger of the costs of the two branches: only one of them runs.
 *
 * @param countsNested false leaves out the puts of nested txns, as etcd 3.4 and early releases of 3.5 do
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

/** Whether releases of etcd disagree about applying the txn under a NOSPACE alarm. */
export function hasOnlyNestedPuts(txn: etcdserverpb.TxnRequest): boolean {
  return txnCost(txn, false) === 0 && txnCost(txn) > 0
}

/**
 * How much this member's backend file may grow (`--quota-backend-bytes`).
 *
 * The size is this member's own, so a decision made here never enters the state: the member raises the
 * NOSPACE alarm, and only that, which goes through the log, stops writes everywhere alike.
 */
export class Quota {
  /** Infinite when there is no limit. */
  readonly limitBytes: number
  readonly #backend: Pick<Backend, 'sizeProjected' | 'capacity'>

  /** @param quotaBytes negative: no limit */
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

  /** Whether a write of `cost` fits; one that costs nothing always does. */
  allows(cost: number): boolean {
    const roomBytes = Math.min(this.limitBytes, this.#backend.capacity()) - cost
    return cost <= 0 || this.#backend.sizeProjected(roomBytes) < roomBytes
  }
}
