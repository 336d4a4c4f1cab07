import type { etcdserverpb } from '@etcd-ts/api'

export interface Keyed {
  readonly key: Uint8Array
  readonly rangeEnd?: Uint8Array
}

export const NO_KEY: Keyed = { key: new Uint8Array() }

/** A transaction is attributed to the key of its first operation, or else of its first comparison. */
export function firstKeyOf({ success, failure, compare }: etcdserverpb.TxnRequest): Keyed {
  const request = (success[0] ?? failure[0])?.request
  if (request === undefined) return compare[0] ?? NO_KEY
  return request.case === 'requestTxn' ? firstKeyOf(request.value) : request.value
}
