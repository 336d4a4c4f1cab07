import type { etcdserverpb } from '@etcd-ts/api'

export interface Keyed {
  readonly key: Uint8Array
  readonly rangeEnd?: Uint8Array
}

export const NO_KEY: Keyed = { key: new Uint8Array() }

/** A transaction is attributed to the key of its first operation, or else of its first comparison. */
export function firstKeyOf(txn: etcdserverpb.TxnRequest): Keyed {
  for (;;) {
    const request = (txn.success[0] ?? txn.failure[0])?.request
    if (request === undefined) return txn.compare[0] ?? NO_KEY
    if (request.case !== 'requestTxn') return request.value
    txn = request.value
  }
}
