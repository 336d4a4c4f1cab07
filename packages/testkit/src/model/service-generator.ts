import type { SeededRandom } from '../base/seeded-random.ts'
import { KvGenerator, type KvState } from './kv-generator.ts'
import { type KvCall, type PutCall, prefixEnd } from './kv-types.ts'
import {
  type Alarm,
  AlarmAction,
  AlarmType,
  type AuthCall,
  type KeySpan,
  PermissionType,
  type ServiceCall,
} from './service-types.ts'

/** The kinds of requests that a generator can add to ranges, puts, deletes and txns. */
export const callFeatures = [
  'compactions',
  'streams',
  'bulk',
  /** Bulk writes are larger and more frequent, so that the key index has several leaves. */
  'manyKeys',
  'leases',
  'renewals',
  'alarms',
  'corruptAlarms',
  'maintenance',
  'auth',
] as const
export type CallFeature = (typeof callFeatures)[number]

/** The cluster state that the generator needs. */
export interface ServiceState extends KvState {
  readonly leaseIds: readonly bigint[]
  readonly alarms: readonly Alarm[]
}

const ROOT = 'root'
/** The user without the root role, and that user's role. */
const GUEST = 'guest'
const EVERYTHING = { key: '\0', rangeEnd: '\0' } as const
const PERMITTED_SPANS: readonly KeySpan[] = [
  EVERYTHING,
  { key: 'a', rangeEnd: 'b' },
  { key: 'b', rangeEnd: 'c' },
  { key: 'c' },
  { key: 'd', rangeEnd: '\0' },
]
/** Keys that are written together lie between those of `KvGenerator`, so that its ranges contain them. */
const BULK_PREFIXES = ['ab/', 'c/', 'd/']

/** The requests, in order, that enable authentication before the `auth` feature is used. Each is safe to retry. */
export const authSetup: readonly AuthCall[] = [
  { kind: 'userAdd', name: ROOT },
  { kind: 'userGrantRole', user: ROOT, role: ROOT },
  { kind: 'userAdd', name: GUEST },
  { kind: 'roleAdd', name: GUEST },
  { kind: 'userGrantRole', user: GUEST, role: GUEST },
  { kind: 'roleGrantPermission', role: GUEST, type: PermissionType.readWrite, ...EVERYTHING },
  { kind: 'authEnable' },
]

/** Generates random requests for all services: those of `KvGenerator`, plus those of the enabled features. */
export class ServiceGenerator {
  readonly #random: SeededRandom
  readonly #features: ReadonlySet<string>
  readonly #kv: KvGenerator

  constructor(random: SeededRandom, features: ReadonlySet<string>) {
    this.#random = random
    this.#features = features
    this.#kv = new KvGenerator(random.fork(), { recentRevisions: true })
  }

  next(state: ServiceState): ServiceCall {
    const weight = (feature: CallFeature, ifOn: number): number => (this.#features.has(feature) ? ifOn : 0)
    return this.#random.weighted<() => ServiceCall>([
      [70, () => this.#kvCall(state)],
      [weight('compactions', 6), () => this.#compaction(state)],
      [weight('streams', 6), () => this.#rangeStream(state)],
      [weight('bulk', 5) + weight('manyKeys', 15), () => this.#bulk(state)],
      [weight('leases', 18), () => this.#leaseCall(state)],
      [state.leaseIds.length > 0 ? weight('renewals', 8) : 0, () => this.#renewal(state)],
      [weight('alarms', 1), () => this.#alarm(AlarmType.noSpace)],
      [weight('corruptAlarms', 3), () => this.#alarm(AlarmType.corrupt)],
      [weight('maintenance', 3), () => this.#maintenance()],
      [weight('auth', 8), () => this.#authCall()],
      // Some CORRUPT alarms have to outlast a lease.
      ...state.alarms.map((alarm): [number, () => ServiceCall] => [
        alarm.type === AlarmType.corrupt ? 1 : 8,
        () => ({ kind: 'alarm', action: AlarmAction.deactivate, ...alarm }),
      ]),
    ])()
  }

  /** The user who should send a request. */
  userFor({ kind }: ServiceCall): string {
    const isForAll = ['range', 'rangeStream', 'put', 'deleteRange', 'txn', 'leaseRevoke'].includes(kind)
    return isForAll && this.#features.has('auth') && this.#random.chance(0.5) ? GUEST : ROOT
  }

  #kvCall(state: ServiceState): KvCall {
    for (;;) {
      const call = this.#kv.next(state)
      if (call.kind !== 'compact' || this.#features.has('compactions')) return call
    }
  }

  #compaction(state: ServiceState): KvCall {
    const random = this.#random
    const revision = BigInt(Math.max(1, state.revision + random.pick([-5, -1, 0, 0, 0, 1, 2])))
    return { kind: 'compact', revision, physical: random.chance(0.3) }
  }

  #rangeStream(state: ServiceState): ServiceCall {
    for (;;) {
      const call = this.#kv.next(state)
      if (call.kind !== 'range') continue
      // The call supports neither sorting nor filters.
      const { sortOrder: _order, sortTarget: _target, ...unsorted } = call
      const noFilter = {
        minModRevision: 0n,
        maxModRevision: 0n,
        minCreateRevision: 0n,
        maxCreateRevision: 0n,
      }
      return {
        kind: 'rangeStream',
        range: { ...unsorted, ...noFilter, ...(this.#random.chance(0.5) ? EVERYTHING : {}) },
      }
    }
  }

  /** Puts or deletes dozens of keys. */
  #bulk({ leaseIds }: ServiceState): KvCall {
    const random = this.#random
    const prefix = random.pick(BULK_PREFIXES)
    if (random.chance(0.4))
      return { kind: 'deleteRange', key: prefix, rangeEnd: prefixEnd(prefix), prevKv: random.chance(0.3) }
    const lease = leaseIds.length > 0 && random.chance(0.5) ? random.pick(leaseIds) : 0n
    const first = random.below(100)
    const length = random.between(10, this.#features.has('manyKeys') ? 128 : 40)
    const put = (_: unknown, i: number): PutCall => ({
      kind: 'put',
      key: `${prefix}${first + i}`,
      value: `${i}`,
      lease,
    })
    return {
      kind: 'txn',
      compare: [],
      success: Array.from({ length }, put),
      failure: [],
    }
  }

  #leaseCall({ leaseIds }: ServiceState): ServiceCall {
    const random = this.#random
    const anyId = BigInt(random.between(2, 6))
    const id = leaseIds.length > 0 && random.chance(0.9) ? random.pick(leaseIds) : anyId
    const ttlSeconds = random.pick([1, 1, 1, 2, 3600])
    return random.weighted<ServiceCall>([
      [leaseIds.length < 4 ? 8 : 2, { kind: 'leaseGrant', id: random.chance(0.5) ? 0n : anyId, ttlSeconds }],
      // Most other keys are soon written again, without the lease.
      [5, { kind: 'put', key: `e/${id}`, lease: id }],
      [3, { kind: 'leaseRevoke', id }],
      [2, { kind: 'leaseTimeToLive', id }],
      [1, { kind: 'leaseLeases' }],
    ])
  }

  #renewal({ leaseIds }: ServiceState): ServiceCall {
    const random = this.#random
    return {
      kind: 'leaseKeepAlive',
      id: random.chance(0.9) ? random.pick(leaseIds) : BigInt(random.between(2, 6)),
    }
  }

  #alarm(type: number): ServiceCall {
    const random = this.#random
    return {
      kind: 'alarm',
      action: random.pick(Object.values(AlarmAction)),
      type,
      memberId: BigInt(random.between(1, 2)),
    }
  }

  #maintenance(): ServiceCall {
    return { kind: this.#random.pick(['defragment', 'defragment', 'status', 'status', 'hashKv'] as const) }
  }

  #authCall(): AuthCall {
    const random = this.#random
    const span = random.pick(PERMITTED_SPANS)
    const type = random.pick([...Object.values(PermissionType), PermissionType.readWrite])
    return random.weighted<AuthCall>([
      [10, { kind: 'roleGrantPermission', role: GUEST, type, ...span }],
      [5, { kind: 'roleRevokePermission', role: GUEST, ...span }],
      [3, { kind: 'userGrantRole', user: GUEST, role: GUEST }],
      [1, { kind: 'userRevokeRole', user: GUEST, role: GUEST }],
      [4, { kind: 'authEnable' }],
      [1, { kind: 'authDisable' }],
    ])
  }
}
