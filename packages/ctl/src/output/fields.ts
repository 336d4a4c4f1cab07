/** The `fields` format: one `"Name" : value` per line. */
import { type etcdserverpb, type mvccpb, quote } from '@etcd-ts/api'

export function fieldLine(name: string, value: string | number | bigint | boolean | Uint8Array): string {
  if (typeof value === 'string') return `"${name}" : ${quote(value)}\n`
  return `"${name}" : ${value instanceof Uint8Array ? quote(value) : String(value)}\n`
}

/** The header of a response. Inside a transaction, it contains only a revision. */
export function headerFields(header: etcdserverpb.ResponseHeader | undefined): string {
  return (
    fieldLine('ClusterID', header?.clusterId ?? 0n) +
    fieldLine('MemberID', header?.memberId ?? 0n) +
    fieldLine('Revision', header?.revision ?? 0) +
    fieldLine('RaftTerm', header?.raftTerm ?? 0)
  )
}

/** A key and its value. `prefix` (`Prev`) is put before each name. */
export function keyValueFields(kv: mvccpb.KeyValue, prefix = ''): string {
  return (
    fieldLine(`${prefix}Key`, kv.key) +
    fieldLine(`${prefix}CreateRevision`, kv.createRevision) +
    fieldLine(`${prefix}ModRevision`, kv.modRevision) +
    fieldLine(`${prefix}Version`, kv.version) +
    fieldLine(`${prefix}Value`, kv.value) +
    fieldLine(`${prefix}Lease`, kv.lease)
  )
}
