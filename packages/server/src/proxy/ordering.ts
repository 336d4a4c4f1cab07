import { etcdserverpb } from '@etcd-ts/api'
import { type Rewriting, unchanged } from './namespace.ts'

const { KVService, RangeRequest, TxnRequest } = etcdserverpb

/** Makes every read linearizable. Members may lag one another, so serializable reads could go back in time. */
export function readInOrder(rewritings: Map<string, Rewriting>): void {
  for (const [{ path }, linearize] of [
    [KVService.Range, linearizeRange],
    [KVService.RangeStream, linearizeRange],
    [KVService.Txn, linearizeTxn],
  ] as const) {
    const { request, response } = rewritings.get(path) ?? unchanged
    rewritings.set(path, { request: (bytes) => linearize(request(bytes)), response })
  }
}

function linearizeRange(bytes: Uint8Array): Uint8Array {
  return RangeRequest.encode({ ...RangeRequest.decode(bytes), serializable: false })
}

function linearizeTxn(bytes: Uint8Array): Uint8Array {
  const txn = TxnRequest.decode(bytes)
  const linearize = ({ success, failure }: etcdserverpb.TxnRequest): void => {
    for (const { request } of [...success, ...failure]) {
      if (request?.case === 'requestRange') request.value.serializable = false
      else if (request?.case === 'requestTxn') linearize(request.value)
    }
  }
  linearize(txn)
  return TxnRequest.encode(txn)
}
