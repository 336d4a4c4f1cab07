/** Wraps a call so that it is audited if it writes, or fails authentication or authorization. */
import { type ErrorReason, type ServiceMethod, errorReason, etcdserverpb } from '@etcd-ts/api'
import { Code, GrpcError, type StreamCall, type UnaryCall } from '@etcd-ts/grpc'
import { isReadOnlyTxn } from '@etcd-ts/mvcc'
import { AUDIT_BLOCKED, type Audit, originOfCall } from './audit.ts'
import { AuditedCall, AuditedStream } from './audited-call.ts'
import { auditedRequest } from './audited-request.ts'

const { KVService, MaintenanceService, WatchService } = etcdserverpb

const denials: ReadonlySet<ErrorReason | undefined> = new Set<ErrorReason>([
  'permissionDenied',
  'userEmpty',
  'userNotFound',
  'invalidAuthToken',
  'authFailed',
])

const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1)

export function auditedStream(
  call: StreamCall,
  { path, request: codec }: ServiceMethod,
  audit: Audit,
): StreamCall {
  const origin = originOfCall(call)
  const stream = new AuditedStream(call, (result, bytes) => {
    // A watch stream survives a denied request, so it writes its own audit records.
    if (path === WatchService.Watch.path || !denials.has(errorReason(result))) return
    const request = bytes === undefined ? {} : auditedRequest(codec, codec.decode(bytes))
    audit.writeCall(stream, { method: nameOf(path), request, result }, origin)
  })
  return stream
}

/** @throws GrpcError if the request writes while the audit log cannot be written */
export function auditedCall(
  call: UnaryCall,
  bytes: Uint8Array,
  { path, request: codec }: ServiceMethod,
  mayWrite: boolean,
  audit: Audit,
): UnaryCall {
  let message: unknown
  try {
    message = codec.decode(bytes)
  } catch {
    return call // the method rejects a malformed request
  }
  return auditedAs(call, auditedRequest(codec, message), mayWrite && !changesNothing(path, message), audit)
}

/** Like `auditedCall`, with the request in its audit form. */
export function auditedAs(call: UnaryCall, request: object, isChange: boolean, audit: Audit): UnaryCall {
  const { path } = call
  if (isChange && audit.isBlocked) throw new GrpcError(Code.Unavailable, AUDIT_BLOCKED)
  const origin = originOfCall(call)
  const audited: AuditedCall = new AuditedCall(call, isChange, audit.responseBudget, (result, outcome) => {
    const isDenied = denials.has(errorReason(result))
    if (!isChange && !isDenied) return undefined
    audit.writeCall(audited, { method: nameOf(path), request, ...outcome, result }, origin, !isDenied)
    return audit.written()
  })
  return audited
}

/** Whether this request to a mutating method is in fact read-only. */
function changesNothing(path: string, message: unknown): boolean {
  if (path === KVService.Txn.path) return isReadOnlyTxn(message as etcdserverpb.TxnRequest)
  const isAlarm = path === MaintenanceService.Alarm.path
  return isAlarm && (message as etcdserverpb.AlarmRequest).action === etcdserverpb.AlarmAction.GET
}
