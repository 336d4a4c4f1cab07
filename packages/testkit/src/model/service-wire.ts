/** `ServiceCall` and `ServiceResult` as messages, and the calls in log entries. */
import { type Codec, type authpb, decodeProposal, etcdserverpb } from '@etcd-ts/api'
import type { Requester } from './auth-model.ts'
import { decodeResult, encodeCall, fromBytes, kvMethods, rangeResult, toBytes } from './kv-wire.ts'
import { type KeySpan, type ServiceCall, type ServiceResult, sortedIds } from './service-types.ts'

const { AuthService, KVService, LeaseService, MaintenanceService } = etcdserverpb

const methods = {
  ...kvMethods,
  rangeStream: KVService.RangeStream,
  leaseGrant: LeaseService.LeaseGrant,
  leaseRevoke: LeaseService.LeaseRevoke,
  leaseKeepAlive: LeaseService.LeaseKeepAlive,
  leaseTimeToLive: LeaseService.LeaseTimeToLive,
  leaseLeases: LeaseService.LeaseLeases,
  authEnable: AuthService.AuthEnable,
  authDisable: AuthService.AuthDisable,
  userAdd: AuthService.UserAdd,
  roleAdd: AuthService.RoleAdd,
  userGrantRole: AuthService.UserGrantRole,
  userRevokeRole: AuthService.UserRevokeRole,
  roleGrantPermission: AuthService.RoleGrantPermission,
  roleRevokePermission: AuthService.RoleRevokePermission,
  alarm: MaintenanceService.Alarm,
  hashKv: MaintenanceService.HashKV,
  status: MaintenanceService.Status,
  defragment: MaintenanceService.Defragment,
} as const satisfies Record<ServiceCall['kind'], unknown>

/** The field of `InternalRaftRequest` for each kind of call that goes through the log. */
const entryFields = [
  ['put', 'put'],
  ['deleteRange', 'deleteRange'],
  ['txn', 'txn'],
  ['compact', 'compaction'],
  ['leaseGrant', 'leaseGrant'],
  ['leaseRevoke', 'leaseRevoke'],
  ['alarm', 'alarm'],
  ['authEnable', 'authEnable'],
  ['authDisable', 'authDisable'],
  ['userAdd', 'authUserAdd'],
  ['roleAdd', 'authRoleAdd'],
  ['userGrantRole', 'authUserGrantRole'],
  ['userRevokeRole', 'authUserRevokeRole'],
  ['roleGrantPermission', 'authRoleGrantPermission'],
  ['roleRevokePermission', 'authRoleRevokePermission'],
] as const satisfies [ServiceCall['kind'], keyof etcdserverpb.InternalRaftRequest][]

/** `/package.Service/Method` of a call. */
export function servicePath({ kind }: ServiceCall): string {
  return methods[kind].path
}

/** The request message of a call. Users have no password. */
export function encodeServiceCall(call: ServiceCall): Uint8Array {
  switch (call.kind) {
    case 'range':
    case 'put':
    case 'deleteRange':
    case 'txn':
    case 'compact':
      return encodeCall(call)
    case 'rangeStream':
      return encodeCall(call.range)
    case 'leaseGrant':
      return methods.leaseGrant.request.encode({ ID: call.id, TTL: BigInt(call.ttlSeconds) })
    case 'leaseRevoke':
    case 'leaseKeepAlive':
      return methods[call.kind].request.encode({ ID: call.id })
    case 'leaseTimeToLive':
      return methods.leaseTimeToLive.request.encode({ ID: call.id, keys: true })
    case 'userAdd':
      return methods.userAdd.request.encode({ name: call.name, options: { noPassword: true } })
    case 'roleAdd':
      return methods.roleAdd.request.encode({ name: call.name })
    case 'userGrantRole':
      return methods.userGrantRole.request.encode({ user: call.user, role: call.role })
    case 'userRevokeRole':
      return methods.userRevokeRole.request.encode({ name: call.user, role: call.role })
    case 'roleGrantPermission': {
      const perm = { permType: call.type as authpb.PermissionType, ...spanInit(call) }
      return methods.roleGrantPermission.request.encode({ name: call.role, perm })
    }
    case 'roleRevokePermission':
      return methods.roleRevokePermission.request.encode({ role: call.role, ...spanInit(call) })
    case 'alarm':
      return methods.alarm.request.encode({
        action: call.action as etcdserverpb.AlarmAction,
        memberID: call.memberId,
        alarm: call.type as etcdserverpb.AlarmType,
      })
    default:
      return new Uint8Array()
  }
}

function spanInit({ key, rangeEnd = '' }: KeySpan): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: toBytes(key), rangeEnd: toBytes(rangeEnd) }
}

/** @param bytes the encoded response; for a stream, its messages concatenated */
export function decodeServiceResult(call: ServiceCall, bytes: Uint8Array): ServiceResult {
  switch (call.kind) {
    case 'range':
    case 'put':
    case 'deleteRange':
    case 'txn':
    case 'compact':
      return decodeResult(call, bytes)
    case 'rangeStream': {
      // Protobuf merges concatenated messages, which is also what clients of this RPC do.
      const { rangeResponse } = methods.rangeStream.response.decode(bytes)
      return rangeResult(rangeResponse ?? etcdserverpb.RangeResponse.create({}))
    }
    case 'leaseGrant':
    case 'leaseKeepAlive': {
      const { header, ID, TTL } = methods[call.kind].response.decode(bytes)
      return { kind: 'lease', revision: header?.revision ?? 0, id: ID, ttlSeconds: Number(TTL), keys: [] }
    }
    case 'leaseTimeToLive': {
      const { header, ID, grantedTTL, keys } = methods.leaseTimeToLive.response.decode(bytes)
      const lease = { id: ID, ttlSeconds: Number(grantedTTL), keys: keys.map(fromBytes).sort() }
      return { kind: 'lease', revision: header?.revision ?? 0, ...lease }
    }
    case 'leaseLeases': {
      const { header, leases } = methods.leaseLeases.response.decode(bytes)
      return { kind: 'ids', revision: header?.revision ?? 0, ids: sortedIds(leases.map(({ ID }) => ID)) }
    }
    case 'alarm': {
      const { header, alarms } = methods.alarm.response.decode(bytes)
      return {
        kind: 'ids',
        revision: header?.revision ?? 0,
        ids: sortedIds(alarms.map(({ memberID }) => memberID)),
      }
    }
    case 'hashKv': {
      const { header, hash, compactRevision } = methods.hashKv.response.decode(bytes)
      return { kind: 'hash', revision: header?.revision ?? 0, hash, compactRevision }
    }
    default:
      return { kind: 'header', revision: methods[call.kind].response.decode(bytes).header?.revision ?? 0 }
  }
}

/** A canonical text of a request, or undefined for a kind that never goes through the log. */
export function requestText(call: ServiceCall): string | undefined {
  if (!entryFields.some(([kind]) => kind === call.kind)) return undefined
  return textOf(call.kind, codecOf(call.kind).decode(encodeServiceCall(call)))
}

function codecOf(kind: ServiceCall['kind']): Codec<unknown, unknown> {
  return methods[kind].request
}

function textOf(kind: ServiceCall['kind'], request: unknown): string {
  const plain = kind === 'txn' ? unnested(withoutInvertedRanges(request as etcdserverpb.TxnRequest)) : request
  return `${kind} ${fromBytes(codecOf(kind).encode(plain))}`
}

/** A member may propose a range that ends before its start as one that ends at its start. This does so in place. */
function withoutInvertedRanges(txn: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
  const ranges: { key: Uint8Array; rangeEnd: Uint8Array }[] = [...txn.compare]
  for (const { request } of [...txn.success, ...txn.failure]) {
    if (request?.case === 'requestTxn') withoutInvertedRanges(request.value)
    else if (request !== undefined && request.case !== 'requestPut') ranges.push(request.value)
  }
  for (const range of ranges) {
    const end = fromBytes(range.rangeEnd)
    if (end > '\0' && end < fromBytes(range.key)) range.rangeEnd = range.key
  }
  return txn
}

/**
 * Before a member proposes a txn, it wraps each range at a revision in a nested txn, and adds a compare that always holds
 * for each range that may be denied. This undoes both.
 */
function unnested({ compare, success, failure }: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
  const unnest = (operation: etcdserverpb.RequestOp): etcdserverpb.RequestOp => {
    if (operation.request?.case !== 'requestTxn') return operation
    const inner = operation.request.value
    const [only, ...others] = inner.success
    const isAtRevision = only?.request?.case === 'requestRange' && only.request.value.revision !== 0n
    return isAtRevision && inner.compare.length + inner.failure.length + others.length === 0
      ? only
      : operation
  }
  const branches = { success: success.map(unnest), failure: failure.map(unnest) }
  const isGuard = ({ key, rangeEnd, result, targetUnion }: etcdserverpb.Compare): boolean =>
    result === etcdserverpb.CompareResult.GREATER &&
    targetUnion?.case === 'version' &&
    targetUnion.value === -1n &&
    [...branches.success, ...branches.failure].some(
      ({ request }) =>
        request?.case === 'requestRange' &&
        Buffer.compare(request.value.key, key) === 0 &&
        Buffer.compare(request.value.rangeEnd, rangeEnd) === 0,
    )
  return { compare: compare.filter((each) => !isGuard(each)), ...branches }
}

/** The text of a revocation that a member has put before a grant. No client waits for it. */
export const BEFORE_GRANT = 'revocation before a grant'

/** The request in a log entry. */
export interface LoggedRequest {
  /** Its `requestText`. */
  readonly text: string
  readonly requester: Requester
  /** Set for requests that a member generates or completes itself. */
  readonly call: ServiceCall | undefined
}

/** @returns undefined when the entry does not concern `ServiceModel` */
export function loggedRequest(data: Uint8Array): LoggedRequest | undefined {
  const proposal = decodeProposal(data)
  if (proposal.kind === 'v2') return undefined
  const { request } = proposal
  const found = entryFields.find(([, field]) => request[field] !== undefined)
  if (found === undefined) return undefined
  const [kind, field] = found
  return {
    text:
      request.header?.ID === 0n && kind === 'roleRevokePermission'
        ? BEFORE_GRANT
        : textOf(kind, request[field]),
    requester: { user: request.header?.username ?? '', authRevision: request.header?.authRevision ?? 0 },
    call: ownCall(request),
  }
}

function ownCall({
  leaseGrant,
  leaseRevoke,
  alarm,
  header,
  authRoleRevokePermission,
}: etcdserverpb.InternalRaftRequest): ServiceCall | undefined {
  if (authRoleRevokePermission !== undefined && header?.ID === 0n) {
    const { role, key, rangeEnd } = authRoleRevokePermission
    return { kind: 'roleRevokePermission', role, key: fromBytes(key), rangeEnd: fromBytes(rangeEnd) }
  }
  if (leaseGrant !== undefined)
    return { kind: 'leaseGrant', id: leaseGrant.ID, ttlSeconds: Number(leaseGrant.TTL) }
  if (leaseRevoke !== undefined) return { kind: 'leaseRevoke', id: leaseRevoke.ID }
  return alarm && { kind: 'alarm', action: alarm.action, type: alarm.alarm, memberId: alarm.memberID }
}
