import { etcdserverpb } from '@etcd-ts/api'
import type { Recursion } from '@etcd-ts/platform'
import { type Rewriting, unchanged } from './namespace.ts'

const { KVService, RangeRequest } = etcdserverpb

/** Makes every read linearizable. Members may lag one another, so serializable reads could go back in time. */
export function readInOrder(rewritings: Map<string, Rewriting>): void {
  for (const { path } of [KVService.Range, KVService.RangeStream]) {
    const { request, response } = rewritings.get(path) ?? unchanged
    rewritings.set(path, { request: (bytes) => linearizeRange(request(bytes)), response })
  }
  const earlier = rewritings.get(KVService.Txn.path) ?? unchanged
  function* changeTxn(txn: etcdserverpb.TxnRequest): Recursion {
    yield earlier.txn?.request(txn)
    yield linearizeTxn(txn)
  }
  rewritings.set(KVService.Txn.path, { ...earlier, txn: { ...earlier.txn, request: changeTxn } })
}

function linearizeRange(bytes: Uint8Array): Uint8Array {
  return RangeRequest.encode({ ...RangeRequest.decode(bytes), serializable: false })
}

function* linearizeTxn({ success, failure }: etcdserverpb.TxnRequest): Recursion {
  for (const { request } of success.concat(failure)) {
    if (request?.case === 'requestRange') request.value.serializable = false
    else if (request?.case === 'requestTxn') yield linearizeTxn(request.value)
  }
}
