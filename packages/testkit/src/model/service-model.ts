import { AuthModel, type Requester } from './auth-model.ts'
import { KvModel, isReadOnly, leaseNotFound, refusal } from './kv-model.ts'
import type { KvCall, KvError, TxnOperation } from './kv-types.ts'
import {
  type Alarm,
  AlarmAction,
  type AlarmCall,
  AlarmType,
  type LeaseServiceCall,
  type ServiceAnswer,
  type ServiceCall,
  sortedAlarms,
  sortedIds,
} from './service-types.ts'

const ResourceExhausted = 8
const FailedPrecondition = 9
const DataLoss = 15

const noSpace = refusal(ResourceExhausted, 'mvcc: database space exceeded')
const corrupt = refusal(DataLoss, 'corrupt cluster')
const leaseExists = refusal(FailedPrecondition, 'lease already exists')

/** A model of the replicated state of a member: `KvModel` with leases, alarms and permissions around it. It has no clock. */
export class ServiceModel {
  kv = new KvModel()
  auth = new AuthModel()
  /** The TTL of each lease in seconds. */
  ttls = new Map<bigint, number>()
  /** Sorted. */
  alarms: readonly Alarm[] = []

  /** An independent copy of the model. */
  clone(): ServiceModel {
    const clone = new ServiceModel()
    clone.kv = this.kv.clone()
    clone.auth = this.auth.clone()
    clone.ttls = new Map(this.ttls)
    clone.alarms = this.alarms
    return clone
  }

  /**
   * Executes a request, and returns its response. Permissions are checked only for KV requests, revocations and auth
   * requests.
   *
   * @param countsNested if false, puts in nested txns bypass a NOSPACE alarm, as in etcd 3.4
   */
  call(call: ServiceCall, requester: Requester, countsNested = true): ServiceAnswer {
    switch (call.kind) {
      case 'range':
      case 'put':
      case 'deleteRange':
      case 'txn':
      case 'compact':
        return this.#callKv(call, requester, countsNested)
      case 'rangeStream':
        return this.#callKv(call.range, requester, countsNested)
      case 'leaseGrant':
      case 'leaseRevoke':
      case 'leaseKeepAlive':
      case 'leaseTimeToLive':
      case 'leaseLeases':
        return this.#callLease(call, requester)
      case 'alarm':
        return { kind: 'ids', revision: this.kv.revision, ids: this.#alarm(call) }
      case 'hashKv': {
        const hashed = this.kv.hashKv()
        return 'hash' in hashed ? { kind: 'hash', ...hashed } : hashed
      }
      case 'status':
        return this.#header()
      case 'defragment':
        return { kind: 'header', revision: 0 }
      default:
        return this.auth.change(call, requester) ?? this.#header()
    }
  }

  #header(): ServiceAnswer {
    return { kind: 'header', revision: this.kv.revision }
  }

  #callKv(call: KvCall, requester: Requester, countsNested: boolean): ServiceAnswer {
    if (call.kind === 'compact') return this.#alarmError(call) ?? this.kv.call(call)
    const isRead = call.kind === 'range' || (call.kind === 'txn' && isReadOnly(call))
    return (
      this.kv.validate(call) ??
      this.#denial(call, requester) ??
      (isRead ? undefined : this.#alarmError(call, countsNested)) ??
      this.kv.call(call)
    )
  }

  /** CORRUPT rejects all writes; NOSPACE rejects those that need space. */
  #alarmError(write: ServiceCall, countsNested = true): KvError | undefined {
    if (this.#membersWith(AlarmType.corrupt).length > 0) return corrupt
    const isFull = this.#membersWith(AlarmType.noSpace).length > 0
    return isFull && costsSpace(write, countsNested) ? noSpace : undefined
  }

  /** A txn needs the permissions for both branches. */
  #denial(operation: TxnOperation, requester: Requester): KvError | undefined {
    const { auth } = this
    if (!auth.isEnabled || operation.kind === 'empty') return undefined
    if (operation.kind === 'range') return auth.check('read', operation, requester)
    if (operation.kind === 'txn') {
      return (
        firstError(operation.compare, (compare) => auth.check('read', compare, requester)) ??
        firstError([...operation.success, ...operation.failure], (inner) => this.#denial(inner, requester))
      )
    }
    return (
      auth.check('write', operation, requester) ??
      (operation.kind === 'put' ? this.#leaseDenial(operation.lease ?? 0n, requester) : undefined) ??
      (operation.prevKv ? auth.check('read', operation, requester) : undefined)
    )
  }

  /** Using or revoking a lease requires write permission on all its keys. */
  #leaseDenial(id: bigint, requester: Requester): KvError | undefined {
    // Root may revoke even with an old auth revision.
    if (!this.ttls.has(id) || this.auth.isRoot(requester.user)) return undefined
    return firstError(this.kv.keysOf(id), (key) => this.auth.check('write', { key }, requester))
  }

  #callLease(call: LeaseServiceCall, requester: Requester): ServiceAnswer {
    const { kv, ttls } = this
    const { revision } = kv
    switch (call.kind) {
      case 'leaseGrant': {
        const { id, ttlSeconds } = call
        const error = this.#alarmError(call) ?? (ttls.has(id) ? leaseExists : undefined)
        if (error !== undefined) return error
        ttls.set(id, ttlSeconds)
        kv.leases.add(id)
        return { kind: 'lease', revision, id, ttlSeconds, keys: [] }
      }
      case 'leaseRevoke': {
        const error = this.#leaseDenial(call.id, requester) ?? this.#alarmError(call)
        if (error !== undefined) return error
        if (!ttls.delete(call.id)) return leaseNotFound
        kv.revoke(call.id)
        return this.#header()
      }
      case 'leaseKeepAlive':
      case 'leaseTimeToLive':
        return {
          kind: 'lease',
          revision,
          id: call.id,
          ttlSeconds: ttls.get(call.id) ?? 0,
          keys: call.kind === 'leaseKeepAlive' ? [] : kv.keysOf(call.id),
        }
      case 'leaseLeases':
        return { kind: 'ids', revision, ids: sortedIds(ttls.keys()) }
    }
  }

  #alarm({ action, type, memberId }: AlarmCall): bigint[] {
    if (action === AlarmAction.get) return this.#membersWith(type)
    const others = this.alarms.filter((alarm) => alarm.type !== type || alarm.memberId !== memberId)
    if (action === AlarmAction.activate) others.push({ type, memberId })
    else if (others.length === this.alarms.length) return []
    this.alarms = sortedAlarms(others)
    return [memberId]
  }

  #membersWith(type: number): bigint[] {
    return this.alarms.flatMap((alarm) => (alarm.type === type ? alarm.memberId : []))
  }
}

/** Whether the NOSPACE alarm rejects a call. */
export function costsSpace(call: ServiceCall | TxnOperation, countsNested = true): boolean {
  if (call.kind !== 'txn') return call.kind === 'put' || call.kind === 'leaseGrant'
  return [...call.success, ...call.failure].some(
    (inner) => (countsNested || inner.kind !== 'txn') && costsSpace(inner),
  )
}

function firstError<Item>(
  items: readonly Item[],
  check: (item: Item) => KvError | undefined,
): KvError | undefined {
  for (const item of items) {
    const error = check(item)
    if (error !== undefined) return error
  }
  return undefined
}
