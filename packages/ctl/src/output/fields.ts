/** The `fields` format: one `"Name" : value` per line. */
import { type etcdserverpb, type mvccpb, quote } from '@etcd-ts/api'
import type { Style } from './style.ts'

export function fieldLine(name: string, value: string | number | bigint | boolean | Uint8Array): string {
  if (typeof value === 'string') return `"${name}" : ${quote(value)}\n`
  return `"${name}" : ${value instanceof Uint8Array ? quote(value) : String(value)}\n`
}

/** A cluster or member ID. */
export function idField(name: string, id: bigint, style: Style): string {
  return `"${name}" : ${style.fieldId(id)}\n`
}

export function leaseField(name: string, leaseId: bigint, style: Style): string {
  return `"${name}" : ${style.fieldLeaseId(leaseId)}\n`
}

/** The header of a response. Inside a transaction, it contains only a revision. */
export function headerFields(header: etcdserverpb.ResponseHeader | undefined, style: Style): string {
  const revision = header?.revision ?? 0
  return (
    idField('ClusterID', header?.clusterId ?? 0n, style) +
    idField('MemberID', header?.memberId ?? 0n, style) +
    (revision > 0 || style.showsZeroRevision ? fieldLine('Revision', revision) : '') +
    fieldLine('RaftTerm', header?.raftTerm ?? 0)
  )
}

/** A key and its value. `prefix` (`Prev`) is put before each name. */
export function keyValueFields(kv: mvccpb.KeyValue, style: Style, prefix = ''): string {
  return (
    fieldLine(`${prefix}Key`, kv.key) +
    fieldLine(`${prefix}CreateRevision`, kv.createRevision) +
    fieldLine(`${prefix}ModRevision`, kv.modRevision) +
    fieldLine(`${prefix}Version`, kv.version) +
    fieldLine(`${prefix}Value`, kv.value) +
    leaseField(`${prefix}Lease`, kv.lease, style)
  )
}
