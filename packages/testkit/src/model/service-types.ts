/** Calls of all services that read or change the replicated state, and their results. */
import type { ByteString, KvCall, KvError, KvResult, RangeCall } from './kv-types.ts'

/** Numbers of `Permission.Type`. */
export const PermissionType = { read: 0, write: 1, readWrite: 2 } as const

export interface KeySpan {
  readonly key: ByteString
  readonly rangeEnd?: ByteString
}

export type AuthCall =
  | { readonly kind: 'authEnable' | 'authDisable' }
  | { readonly kind: 'userAdd' | 'roleAdd'; readonly name: string }
  | { readonly kind: 'userGrantRole' | 'userRevokeRole'; readonly user: string; readonly role: string }
  | ({ readonly kind: 'roleGrantPermission'; readonly role: string; readonly type: number } & KeySpan)
  | ({ readonly kind: 'roleRevokePermission'; readonly role: string } & KeySpan)

export type LeaseServiceCall =
  /** With id 0, the member chooses one. */
  | { readonly kind: 'leaseGrant'; readonly id: bigint; readonly ttlSeconds: number }
  | { readonly kind: 'leaseRevoke' | 'leaseKeepAlive' | 'leaseTimeToLive'; readonly id: bigint }
  | { readonly kind: 'leaseLeases' }

/** Numbers of `AlarmRequest.AlarmAction`. */
export const AlarmAction = { get: 0, activate: 1, deactivate: 2 } as const

/** Numbers of `AlarmType`. */
export const AlarmType = { noSpace: 1, corrupt: 2 } as const

export interface Alarm {
  readonly type: number
  readonly memberId: bigint
}

/** A request about an alarm. The action `get` lists all alarms of that type. */
export interface AlarmCall extends Alarm {
  readonly kind: 'alarm'
  readonly action: number
}

export type ServiceCall =
  | KvCall
  | { readonly kind: 'rangeStream'; readonly range: RangeCall }
  | LeaseServiceCall
  | AuthCall
  | AlarmCall
  | { readonly kind: 'hashKv' | 'status' | 'defragment' }

/** `revision` is that of the header, and 0 without one. Lists are sorted. */
export type ServiceResult =
  | KvResult
  | { readonly kind: 'header'; readonly revision: number }
  /** `ttlSeconds` is 0 if the lease does not exist. */
  | {
      readonly kind: 'lease'
      readonly revision: number
      readonly id: bigint
      readonly ttlSeconds: number
      readonly keys: readonly ByteString[]
    }
  /** Lease ids, or the ids of members with an alarm. */
  | { readonly kind: 'ids'; readonly revision: number; readonly ids: readonly bigint[] }
  | {
      readonly kind: 'hash'
      readonly revision: number
      readonly compactRevision: number
      readonly hash: number
    }

export type ServiceAnswer = ServiceResult | KvError

export function sortedAlarms(alarms: readonly Alarm[]): Alarm[] {
  return alarms.toSorted((a, b) => a.type - b.type || (a.memberId < b.memberId ? -1 : 1))
}

export function sortedIds(ids: Iterable<bigint>): bigint[] {
  return [...ids].sort((a, b) => (a < b ? -1 : 1))
}
