import { ApiError, type Proposal, type etcdserverpb } from '@etcd-ts/api'
import {
  type MemberAttributes,
  holdsV2Data,
  isV2Call,
  parseAttributes,
  versionSetBy,
} from '@etcd-ts/data-dir'
import { V2Error, type V2Event, type V2Store } from '@etcd-ts/v2store'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { rulesAt } from '../../common/compat/rules.ts'
import { InvalidEntry } from '../../consensus/raft/invalid-entry.ts'
import type { Proposals } from '../../consensus/raft/proposals.ts'
import type { MembershipApplier } from './membership-applier.ts'

export interface V2ApplierOptions {
  readonly store: V2Store
  readonly membership: Pick<MembershipApplier, 'attributes' | 'version'>
  readonly proposals: Pick<Proposals, 'resolve' | 'reject'>
}

const ATTRIBUTES_PATH = /^\/0\/members\/([0-9a-fA-F]{1,16})\/attributes$/
const VERSION_PATH = '/0/version'
/** The directory of the v2 API's users and roles. */
export const V2_AUTH_ROOT = '/2'

/**
 * Applies v2 requests, including those with which members publish their attributes and the cluster version.
 *
 * The v2 store is held only in memory, so every entry after the snapshot is replayed into it, regardless of the
 * consistent index.
 */
export class V2Applier {
  readonly #options: V2ApplierOptions

  constructor(options: V2ApplierOptions) {
    this.#options = options
  }

  /**
   * @param requestId the local pending proposal, or -1
   * @returns the error if the request was rejected, otherwise undefined
   * @throws Error if the entry is inconsistent with the state, which is fatal to the member
   */
  apply(requestId: number, request: etcdserverpb.Request, isNew: boolean): V2Error | ApiError | undefined {
    const { proposals } = this.#options
    try {
      const event = this.#execute(request, isNew)
      proposals.resolve(requestId, event)
      return undefined
    } catch (error) {
      if (!(error instanceof V2Error || error instanceof ApiError)) throw error
      proposals.reject(requestId, error)
      return error
    }
  }

  #execute(request: etcdserverpb.Request, isNew: boolean): V2Event | undefined {
    const { store } = this.#options
    const { Method: method, Path: path, Val: value, Dir: dir, Recursive: recursive } = request
    switch (method) {
      case 'PUT':
        return this.#put(request, isNew)
      case 'POST':
        return store.create(path, { unique: true, dir, value, expirationNs: expirationOf(request) })
      case 'DELETE':
        return hasComparison(request)
          ? store.compareAndDelete(path, comparisonOf(request))
          : store.delete(path, { dir, recursive })
      case 'QGET':
        return store.get(path, { recursive, sorted: request.Sorted })
      case 'SYNC':
        store.deleteExpired(request.Time)
        return undefined
      default:
        throw new ApiError('unknownMethod')
    }
  }

  #put(request: etcdserverpb.Request, isNew: boolean): V2Event | undefined {
    const { store, membership } = this.#options
    const { Path: path, Val: value, Dir: dir, PrevExist: prevExist } = request
    const expirationNs = expirationOf(request)
    const refresh = request.Refresh ?? false
    if (prevExist === false) return store.create(path, { dir, value, expirationNs })
    if (hasComparison(request))
      return store.compareAndSwap(path, { value, expirationNs, refresh, ...comparisonOf(request) })
    if (prevExist === true) return store.update(path, { value, expirationNs, refresh })
    const memberId = ATTRIBUTES_PATH.exec(path)?.[1]
    if (memberId !== undefined) {
      membership.attributes(BigInt(`0x${memberId}`), attributesIn(value), isNew)
      return undefined
    }
    if (path === VERSION_PATH) {
      membership.version(value, isNew)
      return undefined
    }
    return store.set(path, { dir, value, expirationNs, refresh })
  }
}

/**
 * From cluster version 3.6 on, gives all members the same v2 index before a call that may store the first v2 data, and
 * before a downgrade to 3.5 ends this rule.
 *
 * etcd 3.6 and later rebuild the v2 store for each snapshot, so members that took over their directories or received
 * their snapshots count differently, and would disagree on every `prevIndex`. No entry accounts for more than two
 * changes, so twice the entry's index is above every member's count.
 */
export function alignV2Index(
  cluster: Pick<Cluster, 'v2' | 'rules'>,
  proposal: Proposal,
  entryIndex: number,
): void {
  const version = versionSetBy(proposal)
  const isDowngrade = version !== undefined && !rulesAt(version).alignsV2Index
  if (!(isDowngrade || isV2Call(proposal)) || !cluster.rules.alignsV2Index) return
  if (!holdsV2Data(cluster.v2)) cluster.v2.skipTo(2 * entryIndex)
  // Older releases of etcd find an event by its distance from the oldest one, so they must not inherit a history with gaps.
  if (isDowngrade) cluster.v2.clearHistory()
}

export function changesV2Auth({ Method: method, Path: path }: etcdserverpb.Request): boolean {
  return method !== 'QGET' && path.startsWith(V2_AUTH_ROOT)
}

function attributesIn(value: string): MemberAttributes {
  try {
    return parseAttributes(value)
  } catch (error) {
    throw InvalidEntry.undecodable(error)
  }
}

function hasComparison({ PrevValue: prevValue, PrevIndex: prevIndex }: etcdserverpb.Request): boolean {
  return prevIndex !== 0n || prevValue !== ''
}

function comparisonOf({ PrevValue: prevValue, PrevIndex: prevIndex }: etcdserverpb.Request): {
  prevValue: string
  prevIndex: bigint
} {
  return { prevValue, prevIndex }
}

/** The key's expiration time in nanoseconds, or undefined if it has no TTL. */
function expirationOf({ Expiration: expiration }: etcdserverpb.Request): bigint | undefined {
  return expiration === 0n ? undefined : expiration
}
