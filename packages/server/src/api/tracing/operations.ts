/** The spans that etcd 3.7 adds below a call, with its names and attributes. They have keys, but never values. */
import type { etcdserverpb } from '@etcd-ts/api'
import type { Attributes } from '@opentelemetry/api'

export type Operation = readonly [name: string, attributes: Attributes]

const KEY_BYTES_MAX = 1024

const text = (key: Uint8Array = new Uint8Array()): string =>
  Buffer.from(key.subarray(0, KEY_BYTES_MAX)).toString()

const rangeOf = ({ key, rangeEnd }: Pick<etcdserverpb.RangeRequest, 'key' | 'rangeEnd'>): Attributes => ({
  range_begin: text(key),
  range_end: text(rangeEnd),
})

const TYPES = {
  requestRange: 'range',
  requestPut: 'put',
  requestDeleteRange: 'delete_range',
  requestTxn: 'txn',
}

function txnOf({ compare, success, failure }: etcdserverpb.TxnRequest): Attributes {
  const first = success[0]?.request
  return {
    compare_first_key: text(compare[0]?.key),
    success_first_key: first?.case === 'requestTxn' ? '' : text(first?.value.key),
    success_first_type: first === undefined ? '' : TYPES[first.case],
    success_first_lease: String(first?.case === 'requestPut' ? first.value.lease : 0),
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: [...success, ...failure].every(({ request }) => request?.case === 'requestRange'),
  }
}

/** By path. Lease ids are strings, because a numeric attribute has only 53 bits. */
export const operations: Readonly<Record<string, (request: never) => Operation>> = {
  '/etcdserverpb.KV/Range': (range: etcdserverpb.RangeRequest) => [
    'range',
    {
      ...rangeOf(range),
      rev: Number(range.revision),
      limit: Number(range.limit),
      count_only: range.countOnly,
      keys_only: range.keysOnly,
    },
  ],
  '/etcdserverpb.KV/Put': ({ key }: etcdserverpb.PutRequest) => ['put', { key: text(key) }],
  '/etcdserverpb.KV/DeleteRange': (range: etcdserverpb.DeleteRangeRequest) => [
    'delete_range',
    rangeOf(range),
  ],
  '/etcdserverpb.KV/Txn': (txn: etcdserverpb.TxnRequest) => ['txn', txnOf(txn)],
  '/etcdserverpb.KV/Compact': ({ physical, revision }: etcdserverpb.CompactionRequest) => [
    'compact',
    { is_physical: physical, rev: Number(revision) },
  ],
  '/etcdserverpb.Lease/LeaseGrant': ({ ID, TTL }: etcdserverpb.LeaseGrantRequest) => [
    'lease_grant',
    { id: String(ID), ttl: Number(TTL) },
  ],
  '/etcdserverpb.Lease/LeaseRevoke': ({ ID }: etcdserverpb.LeaseRevokeRequest) => [
    'lease_revoke',
    { id: String(ID) },
  ],
}
