import { ApiError, type Codec, decodeProposal, etcdserverpb, hexId, raftpb } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { Backend, ConsistentIndex } from '@etcd-ts/backend'
import type { Lease } from '@etcd-ts/lease'
import type { DeleteRangeResult, PutResult, TxnResult } from '@etcd-ts/mvcc'
import type { Task } from '@etcd-ts/platform'
import type { ConfState, Entry, RawNode, SnapshotMetadata } from '@etcd-ts/raft'
import type { Access } from '../auth/access.ts'
import { markSuspect } from '../corruption/suspect.ts'
import type { LeaseExpiry } from '../lease/lease-expiry.ts'
import type { Logger } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { ClusterVersionMonitor } from '../membership/cluster-version.ts'
import { isBefore35 } from '../membership/version.ts'
import { type AppliedOperation, operationName } from '../metrics/index.ts'
import type { EntryApplier } from '../raft/driven-parts.ts'
import { type EntryParts, changesOnlyBackend, isPut, partsOf, requesterOf } from '../raft/entry-codec.ts'
import type { Proposals } from '../raft/proposals.ts'
import type { RequestIds } from '../raft/request-id.ts'
import { alarmName } from './alarms.ts'
import { AuthApplier, type AuthApplierParts, isAuthRead } from './auth-applier.ts'
import { LeaseApplier, type LeaseApplierParts } from './lease-applier.ts'
import { MembershipApplier, type MembershipApplierParts } from './membership-applier.ts'
import { LEASE_GRANT_COST, type Quota, putCost, txnCost } from '../quota/quota.ts'
import type { SpaceAlarm } from '../quota/space-alarm.ts'
import type { SlowApplies } from './slow-applies.ts'
import { V2Applier } from './v2-applier.ts'

/** The state that entries change, the callers that wait for them, and the parts that react to some entries. */
export interface ApplierParts extends MembershipApplierParts, AuthApplierParts, LeaseApplierParts {
  readonly cluster: Cluster
  readonly access: Access
  readonly backend: Backend
  readonly requestIds: RequestIds
  readonly proposals: Proposals
  /** The last entry whose effects the backend held when the member started. */
  readonly consistent: ConsistentIndex
  /** The configuration of the newest snapshot. */
  readonly confState: ConfState
  readonly node: Pick<RawNode, 'applyConfChange'>
  readonly quota: Quota
  readonly spaceAlarm: Pick<SpaceAlarm, 'raise'>
  readonly leaseExpiry: Pick<LeaseExpiry, 'termStarted'>
  readonly versionMonitor: Pick<ClusterVersionMonitor, 'termStarted'>
  readonly slowApplies: Pick<SlowApplies, 'begin' | 'applied'>
  readonly logger: Logger
}

const PUT: AppliedOperation = { version: 'v3', name: 'Put' }
const TXN: AppliedOperation = { version: 'v3', name: 'Txn' }

/** The result of applying a compaction. `done` resolves when the revisions are gone from the disk, too. */
export interface CompactionResult {
  readonly revision: number
  readonly done: Promise<void>
}

/**
 * Turns committed entries into state, one after the other: a deterministic function of the log.
 *
 * The backend already holds the effects of all entries up to its consistent index. For those, only the effects in memory
 * are repeated: membership, Raft's configuration and the v2 store.
 */
export class Applier implements EntryApplier {
  readonly #parts: ApplierParts
  readonly #membership: MembershipApplier
  readonly #v2: V2Applier
  readonly #auth: AuthApplier
  readonly #leases: LeaseApplier
  /** The kind of the last request, and what it has led to: its result, or the error that refused it. */
  #operation: AppliedOperation | undefined
  #outcome: unknown
  /** Index and term of the last entry whose effects the backend holds, or will hold after its next commit. */
  consistentIndex: number
  consistentTerm: number
  confState: ConfState

  constructor(parts: ApplierParts) {
    this.#parts = parts
    this.#membership = new MembershipApplier(parts)
    this.#v2 = new V2Applier({ ...parts, store: parts.cluster.v2, membership: this.#membership })
    this.#auth = new AuthApplier(parts)
    this.#leases = new LeaseApplier(parts)
    this.consistentIndex = parts.consistent.index
    this.consistentTerm = parts.consistent.term
    this.confState = parts.confState
  }

  /**
   * Takes over a snapshot that has replaced the backend's state. Store, alarms and cluster must have done so before.
   *
   * @param metadata the snapshot's place in the log
   * @throws Error when the snapshot's cluster version excludes this release
   */
  restored({ index, term, confState }: SnapshotMetadata): void {
    this.consistentIndex = index
    this.consistentTerm = term
    this.confState = confState
    this.#membership.restored()
  }

  /**
   * Applies `entries` in order. Only a large entry takes more than one step; until its last one, everybody else sees the state
   * before it.
   *
   * @throws when the log contradicts the state: the member must stop
   */
  *apply(entries: readonly Entry[]): Task<void> {
    const { slowApplies } = this.#parts
    let beganMs = slowApplies.begin()
    for (const entry of entries) {
      const isNew = entry.index > this.consistentIndex
      this.#operation = undefined
      if (entry.type === raftpb.EntryType.EntryNormal) {
        const steps = this.#applyNormal(entry, isNew)
        if (steps !== undefined) yield* steps
      } else if (entry.type === raftpb.EntryType.EntryConfChange) this.#applyConfChange(entry, isNew)
      else
        throw new Error(`log entry ${entry.index} has the type ${entry.type}, which no member of etcd writes`)
      const endedMs = slowApplies.applied(beganMs, entry, this.#outcome)
      if (this.#operation !== undefined) this.#count(this.#operation, endedMs - beganMs)
      this.#outcome = undefined
      beganMs = endedMs
      if (!isNew) continue
      // Not before: a batch of the backend may close within a large entry.
      this.consistentIndex = entry.index
      this.consistentTerm = entry.term
    }
  }

  #count(operation: AppliedOperation, tookMs: number): void {
    const isRefused = this.#outcome instanceof Error
    // etcd counts this one as a success.
    const isCompacted = this.#outcome instanceof ApiError && this.#outcome.reason === 'compacted'
    this.#parts.metrics.requests.applying(operation).observe(!isRefused || isCompacted, tookMs)
  }

  /** @returns what is left to do */
  #applyNormal(entry: Entry, isNew: boolean): Task<void> | undefined {
    const { data } = entry
    if (data === undefined || data.length === 0) {
      this.#parts.leaseExpiry.termStarted(entry.term)
      this.#parts.versionMonitor.termStarted()
      return undefined
    }
    // Most of what a member does again at its start.
    if (!isNew && changesOnlyBackend(data)) return undefined
    const parts = partsOf(data, this.#parts.requestIds)
    if (parts !== undefined) {
      const requestId = this.#parts.proposals.match(parts.requestId, data)
      this.#operation = isPut(data) ? PUT : TXN
      if (this.#operation === TXN) return this.#applyTxn(requestId, data, parts)
      this.#applyPut(requestId, data, parts)
      return undefined
    }
    const proposal = decodeProposal(data)
    if (proposal.kind === 'v2') {
      this.#operation = { version: 'v2', name: proposal.request.Method }
      this.#outcome = this.#v2.apply(this.#callerOf(proposal.request.ID, data), proposal.request, isNew)
      return undefined
    }
    const { request } = proposal
    this.#operation = { version: 'v3', name: operationName(request) }
    if (!isNew && !isOfMembership(request)) return undefined
    const requestId = this.#callerOf(request.header?.ID ?? request.ID, data)
    return this.#answer(requestId, this.#execute(request, entry.index, isNew))
  }

  /** The request id under which a caller of this member waits for the entry, or -1. */
  #callerOf(id: bigint, data: Uint8Array): number {
    const { requestIds, proposals } = this.#parts
    return proposals.match(requestIds.suffixOf(id), data)
  }

  *#answer(requestId: number, steps: Task<unknown>): Task<void> {
    try {
      const result = yield* steps
      this.#outcome = result
      this.#parts.proposals.resolve(requestId, result)
    } catch (error) {
      this.#refused(requestId, error)
    }
  }

  /** The request of an entry: the member that has proposed it need not decode it again. */
  #requestOf<Message, Init>(
    requestId: number,
    data: Uint8Array,
    { messageAt, messageEnd }: EntryParts,
    codec: Codec<Message, Init>,
  ): Message {
    const kept = this.#parts.proposals.requestOf(requestId)
    return (kept as Message | undefined) ?? codec.decode(data, messageAt, messageEnd)
  }

  #applyTxn(requestId: number, data: Uint8Array, parts: EntryParts): Task<void> {
    const txn = this.#requestOf(requestId, data, parts, etcdserverpb.TxnRequest)
    return this.#answer(requestId, this.#txn(txn, parts.requester))
  }

  #applyPut(requestId: number, data: Uint8Array, parts: EntryParts): void {
    const put = this.#requestOf(requestId, data, parts, etcdserverpb.PutRequest)
    try {
      const result = this.#put(put, parts.requester)
      this.#outcome = result
      this.#parts.proposals.resolve(requestId, result)
    } catch (error) {
      this.#refused(requestId, error)
    }
  }

  /** Refuses an entry that may not take effect, on all members alike. Any other error means that the state is broken. */
  #refused(requestId: number, error: unknown): void {
    if (!(error instanceof ApiError)) throw error
    this.#outcome = error
    this.#parts.proposals.reject(requestId, error)
  }

  *#execute(request: etcdserverpb.InternalRaftRequest, index: number, isNew: boolean): Task<unknown> {
    const requester = requesterOf(request.header)
    if (request.put !== undefined) return this.#put(request.put, requester)
    if (request.deleteRange !== undefined) return yield* this.#deleteRange(request.deleteRange, requester)
    if (request.txn !== undefined) return yield* this.#txn(request.txn, requester)
    if (request.compaction !== undefined) return this.#compact(request.compaction)
    if (request.leaseGrant !== undefined) return this.#grant(request.leaseGrant)
    if (request.leaseRevoke !== undefined)
      return yield* this.#leases.revoke(request.leaseRevoke.ID, requester)
    if (request.leaseCheckpoint !== undefined) return this.#leases.checkpoint(request.leaseCheckpoint)
    if (request.alarm !== undefined) return this.#alarm(request.alarm)
    if (request.authenticate !== undefined) return this.#auth.signIn(request.authenticate, index)
    if (this.#auth.change(request, requester)) return undefined
    // Reads have no effect, and our members do not propose them.
    if (request.range !== undefined || isAuthRead(request)) return undefined
    const { clusterVersionSet, clusterMemberAttrSet, downgradeInfoSet } = request
    if (clusterVersionSet !== undefined) return this.#membership.version(clusterVersionSet.ver, isNew)
    if (clusterMemberAttrSet !== undefined) {
      const { memberID, memberAttributes } = clusterMemberAttrSet
      const { name = '', clientUrls = [] } = memberAttributes ?? {}
      return this.#membership.attributes(memberID, { name, clientUrls }, isNew)
    }
    if (downgradeInfoSet !== undefined) {
      const { enabled, ver } = downgradeInfoSet
      return this.#membership.downgrade({ enabled, targetVersion: ver }, isNew)
    }
    throw new Error(`log entry ${index} holds a request that this release cannot apply`)
  }

  /**
   * Rejects a write that an alarm forbids. One that merely exceeds the quota succeeds, because the size of a backend differs from
   * member to member and the state must not. It raises the alarm, which stops the next ones.
   *
   * @throws ApiError `corrupt`, `noSpace`
   */
  #checkSpace(cost: number): void {
    const { alarms, quota, spaceAlarm } = this.#parts
    alarms.checkWrite(cost)
    if (!quota.allows(cost)) spaceAlarm.raise()
  }

  #put(put: etcdserverpb.PutRequest, requester: Requester | undefined): PutResult {
    const { access, store } = this.#parts
    access.put(requester, put)
    this.#checkSpace(putCost(put))
    return store.put(put)
  }

  #deleteRange(
    request: etcdserverpb.DeleteRangeRequest,
    requester: Requester | undefined,
  ): Task<DeleteRangeResult> {
    this.#parts.access.deleteRange(requester, request)
    this.#parts.alarms.checkWrite(0)
    return this.#parts.store.deleteRangeInSteps(request)
  }

  *#txn(request: etcdserverpb.TxnRequest, requester: Requester | undefined): Task<TxnResult> {
    const { access, store, cluster, alarms } = this.#parts
    access.appliedTxn(requester, request)
    // Rejecting what members of 3.4 apply would make the data differ.
    this.#checkSpace(txnCost(request, !(alarms.noSpace && isBefore35(cluster.version))))
    return yield* store.txnInSteps(request, true)
  }

  #grant(request: etcdserverpb.LeaseGrantRequest): Lease {
    this.#checkSpace(LEASE_GRANT_COST)
    return this.#leases.grant(request)
  }

  #compact(request: etcdserverpb.CompactionRequest): CompactionResult {
    this.#parts.alarms.checkWrite(0)
    const { store, metrics } = this.#parts
    const done = store.compact(request.revision)
    metrics.mvcc.ranges++ // etcd reads a key to learn the revision
    return { revision: store.revision, done }
  }

  #alarm(request: etcdserverpb.AlarmRequest): etcdserverpb.AlarmMember[] {
    const { memberId, backend, alarms, logger } = this.#parts
    const { NONE, CORRUPT } = etcdserverpb.AlarmType
    switch (request.action) {
      case etcdserverpb.AlarmAction.GET:
        return alarms.list(request.alarm)
      case etcdserverpb.AlarmAction.ACTIVATE: {
        if (request.alarm === NONE) return []
        const alarm = alarms.activate(request.memberID, request.alarm)
        logger.warn('alarm raised', {
          'alarm-member-id': hexId(request.memberID),
          alarm: alarmName(request.alarm),
        })
        return [alarm]
      }
      case etcdserverpb.AlarmAction.DEACTIVATE: {
        const alarm = alarms.deactivate(request.memberID, request.alarm)
        if (alarm === undefined) return []
        if (alarm.memberID === memberId && alarm.alarm === CORRUPT) markSuspect(backend)
        logger.warn('alarm disarmed', {
          'alarm-member-id': hexId(request.memberID),
          alarm: alarmName(request.alarm),
        })
        return [alarm]
      }
      default:
        return []
    }
  }

  #applyConfChange(entry: Entry, isNew: boolean): void {
    const { cluster, node, proposals } = this.#parts
    const data = entry.data ?? new Uint8Array()
    const confChange = raftpb.ConfChange.decode(data)
    const requestId = this.#callerOf(confChange.id, data)
    const rejected = this.#membership.refusal(confChange, this.confState)
    if (rejected !== undefined) {
      this.confState = node.applyConfChange({ ...confChange, nodeId: 0n })
      proposals.reject(requestId, rejected)
      return
    }
    this.confState = node.applyConfChange(confChange)
    this.#membership.change(confChange, isNew)
    if (isNew) this.#membership.storeConfState(this.confState)
    proposals.resolve(requestId, cluster.members())
  }
}

/** Whether a request has effects in memory, too, which a restart repeats. */
function isOfMembership(request: etcdserverpb.InternalRaftRequest): boolean {
  return (
    request.clusterVersionSet !== undefined ||
    request.clusterMemberAttrSet !== undefined ||
    request.downgradeInfoSet !== undefined
  )
}
