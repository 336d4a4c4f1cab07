import {
  type ErrorReason,
  type ServiceMethod,
  errorReason,
  etcdserverpb,
  etcdts,
  services,
} from '@etcd-ts/api'
import { Code, type Method, type StreamMethod, type UnaryMethod } from '@etcd-ts/grpc'
import { isReadOnlyTxn } from '@etcd-ts/mvcc'
import { AUDIT_BLOCKED, type Audit, originOfCall } from './audit.ts'
import { AuditedCall, AuditedStream } from './audited-call.ts'
import { auditedRequest } from './audited-request.ts'

const { AuthService, ClusterService, KVService, LeaseService, MaintenanceService, WatchService } =
  etcdserverpb

const readers: ReadonlySet<string> = new Set([
  KVService.Range.path,
  LeaseService.LeaseTimeToLive.path,
  LeaseService.LeaseLeases.path,
  ClusterService.MemberList.path,
  MaintenanceService.Status.path,
  MaintenanceService.Hash.path,
  MaintenanceService.HashKV.path,
  AuthService.Authenticate.path,
  AuthService.AuthStatus.path,
  AuthService.UserGet.path,
  AuthService.UserList.path,
  AuthService.RoleGet.path,
  AuthService.RoleList.path,
  ...Object.values(etcdts.DiagnosticsService).map(({ path }) => path),
])

const denials: ReadonlySet<ErrorReason | undefined> = new Set<ErrorReason>([
  'permissionDenied',
  'userEmpty',
  'userNotFound',
  'invalidAuthToken',
  'authFailed',
])

interface NamedMethod extends ServiceMethod {
  readonly name: string
}

/** By path. Lock and election methods are left out: they are audited through the calls that they make to these. */
const methodsByPath: ReadonlyMap<string, NamedMethod> = new Map(
  Object.entries(services)
    .filter(([service]) => /^(?:etcdserverpb|etcdts)\./.test(service))
    .flatMap(([, methods]) => Object.entries(methods))
    .map(([name, method]) => [method.path, { name, ...method }]),
)

/** Wraps `methods` so that every write, and every request that fails authentication or authorization, is audited. */
export function audited(
  methods: readonly (readonly [path: string, method: Method])[],
  audit: Audit | undefined,
): readonly (readonly [path: string, method: Method])[] {
  if (audit === undefined) return methods
  return methods.map(([path, method]) => {
    const known = methodsByPath.get(path)
    if (known === undefined) return [path, method]
    return [
      path,
      method.kind === 'stream' ? auditedStream(known, method, audit) : auditedMethod(known, method, audit),
    ]
  })
}

function auditedStream(
  { name, path, request: codec }: NamedMethod,
  method: StreamMethod,
  audit: Audit,
): Method {
  return {
    kind: 'stream',
    handle(call) {
      const origin = originOfCall(call)
      const onEnd = (result: string, bytes: Uint8Array | undefined): void => {
        // A watch stream survives a denied request, so it writes its own audit records.
        if (path === WatchService.Watch.path || !denials.has(errorReason(result))) return
        const request = bytes === undefined ? {} : auditedRequest(codec, codec.decode(bytes))
        audit.writeCall(stream, { method: name, request, result }, origin)
      }
      const stream = new AuditedStream(call, onEnd)
      method.handle(stream)
    },
  }
}

function auditedMethod(
  { name, path, request: codec }: NamedMethod,
  method: UnaryMethod,
  audit: Audit,
): Method {
  return {
    kind: 'unary',
    handle(call, bytes) {
      let message: unknown
      try {
        message = codec.decode(bytes)
      } catch {
        method.handle(call, bytes) // the method rejects a malformed request
        return
      }
      const request = auditedRequest(codec, message)
      const isChange = !readers.has(path) && !changesNothing(path, message)
      if (isChange && audit.isBlocked) {
        call.fail({ code: Code.Unavailable, message: AUDIT_BLOCKED })
        return
      }
      const origin = originOfCall(call)
      const auditedCall = new AuditedCall(call, isChange, (result, outcome) => {
        const isDenied = denials.has(errorReason(result))
        if (!isChange && !isDenied) return undefined
        audit.writeCall(auditedCall, { method: name, request, ...outcome, result }, origin, !isDenied)
        return audit.written()
      })
      method.handle(auditedCall, bytes)
    },
  }
}

/** Whether this request to a mutating method is in fact read-only. */
function changesNothing(path: string, message: unknown): boolean {
  if (path === KVService.Txn.path) return isReadOnlyTxn(message as etcdserverpb.TxnRequest)
  const isAlarm = path === MaintenanceService.Alarm.path
  return isAlarm && (message as etcdserverpb.AlarmRequest).action === etcdserverpb.AlarmAction.GET
}
