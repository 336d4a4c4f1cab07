import {
  ApiError,
  type Codec,
  decodeProposal,
  decodeTxnEntry,
  etcdserverpb,
  hexId,
  isComplexTxn,
  raftpb,
} from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { Backend, ConsistentIndex } from '@etcd-ts/backend'
import { setMark } from '@etcd-ts/data-dir'
import type { Lease } from '@etcd-ts/lease'
import type { DeleteRangeResult, PutResult, TxnResult } from '@etcd-ts/mvcc'
import { type Task, invariant } from '@etcd-ts/platform'
import type { ConfState, Entry, Raft, SnapshotMetadata } from '@etcd-ts/raft'
import type { Access } from '../auth/access.ts'
import type { LeaseExpiry } from '../lease/lease-expiry.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { ClusterVersionMonitor } from '../../consensus/membership/cluster-version.ts'
import { type AppliedOperation, operationName } from '../../common/metrics/index.ts'
import type { EntryApplier } from '../../consensus/raft/driven-parts.ts'
import {
  type EntryEnvelope,
  changesOnlyBackend,
  isPut,
  envelopeOf,
  requesterOf,
} from '../../consensus/raft/entry-codec.ts'
import { InvalidEntry, decoded } from '../../consensus/raft/invalid-entry.ts'
import type { Proposals } from '../../consensus/raft/proposals.ts'
import type { RaftTracer } from '../../consensus/raft/raft-tracer.ts'
import type { RequestIds } from '../../consensus/raft/request-id.ts'
import { alarmName } from './alarms.ts'
import { AuthApplier, type AuthApplierParts, isAuthRead } from './auth-applier.ts'
import { LeaseApplier, type LeaseApplierParts } from './lease-applier.ts'
import { MembershipApplier, type MembershipApplierParts, decodeConfChange } from './membership-applier.ts'
import type { AlarmOrigins } from '../quota/alarm-origins.ts'
import { LEASE_GRANT_COST, type Quota, putCost, topLevelCost, txnCost } from '../quota/quota.ts'
import type { SpaceAlarm } from '../quota/space-alarm.ts'
import type { SlowApplies } from './slow-applies.ts'
import { readsAtRevision, skipRanges } from '../../common/compat/txn-revisions.ts'
import { V2Applier, alignV2Index, changesV2Auth } from './v2-applier.ts'

/** The state machine, the pending proposals, and the components that are notified of certain entries. */
export interface ApplierParts extends MembershipApplierParts, AuthApplierParts, LeaseApplierParts {
  readonly cluster: Cluster
  readonly access: Access
  readonly backend: Backend
  readonly requestIds: RequestIds
  readonly proposals: Proposals
  /** The backend's consistent index at startup. */
  readonly consistent: ConsistentIndex
  /** The Raft configuration in the latest snapshot. */
  readonly confState: ConfState
  readonly raft: Pick<Raft, 'changeMembership'>
  readonly quota: Pick<Quota, 'allows'>
  readonly spaceAlarm: Pick<SpaceAlarm, 'raise'>
  readonly alarmOrigins: Pick<AlarmOrigins, 'applying'>
  readonly leaseExpiry: Pick<LeaseExpiry, 'termStarted'>
  readonly versionMonitor: Pick<ClusterVersionMonitor, 'termStarted' | 'checkNow'>
  readonly slowApplies: Pick<SlowApplies, 'begin' | 'applied'>
  readonly logger: Logger
  readonly tracer?: RaftTracer | undefined
}

const PUT: AppliedOperation = { version: 'v3', name: 'Put' }
const TXN: AppliedOperation = { version: 'v3', name: 'Txn' }

/** The result of applying a compaction. `done` resolves once the compacted revisions are physically removed. */
export interface CompactionResult {
  readonly revision: number
  readonly done: Promise<void>
}

/**
 * Applies committed entries in log order. The resulting state is a deterministic function of the log.
 *
 * Invariant: the backend reflects exactly the entries up to its consistent index. When those are replayed after a
 * restart, only their in-memory effects are repeated: membership, the Raft configuration and the v2 store.
 */
export class Applier implements EntryApplier {
  readonly #parts: ApplierParts
  readonly #membership: MembershipApplier
  readonly #v2: V2Applier
  readonly #auth: AuthApplier
  readonly #leases: LeaseApplier
  /** The type and outcome (result or error) of the current entry, for metrics and the slow-apply warning. */
  #operation: AppliedOperation | undefined
  #outcome: unknown
  /** Undefined until the first entry or snapshot. The consistent index cannot tell: etcd does not advance it for every entry. */
  #nextIndex: number | undefined
  /** Index and term of the last entry applied to the backend, including writes that it has not committed yet. */
  consistentIndex: number
  consistentTerm: number
  /** The backend was opened or resynced at this index. Until that entry is replayed, it is ahead of the in-memory state. */
  replayIndex: number
  confState: ConfState

  constructor(parts: ApplierParts) {
    this.#parts = parts
    this.#membership = new MembershipApplier(parts)
    this.#v2 = new V2Applier({ ...parts, store: parts.cluster.v2, membership: this.#membership })
    this.#auth = new AuthApplier(parts)
    this.#leases = new LeaseApplier(parts)
    this.consistentIndex = parts.consistent.index
    this.consistentTerm = parts.consistent.term
    this.replayIndex = parts.consistent.index
    this.confState = parts.confState
  }

  /**
   * Adopts a snapshot that has replaced the backend. The store, the alarms and the cluster must have been restored
   * first.
   *
   * @param metadata the snapshot's index, term and configuration
   * @throws Error if this release is incompatible with the snapshot's cluster version
   */
  restored({ index, term, confState }: SnapshotMetadata): void {
    this.#nextIndex = index + 1
    this.consistentIndex = index
    this.consistentTerm = term
    this.confState = confState
    this.#membership.restored()
  }

  /** Makes the backend's membership exact, because the recipient of a snapshot may read it from nowhere else. */
  storeMembership(): void {
    this.#membership.storeAll()
    this.#membership.storeConfState(this.confState)
  }

  /**
   * Applies `entries` in order. It yields within a large entry, until whose end readers see the state before it, and while it helps a
   * compaction that the entries have outrun.
   *
   * @throws if an entry is inconsistent with the state, which is fatal to the member
   */
  *apply(entries: Iterable<Entry>): Task<void> {
    const { slowApplies, tracer, store } = this.#parts
    let startMs = slowApplies.begin()
    for (const entry of entries) {
      const pause = store.pauseAfterColdReads()
      if (pause !== undefined) {
        yield pause
        startMs = slowApplies.begin()
      }
      const compacting = store.assistCompaction()
      if (compacting !== undefined) {
        yield* compacting
        startMs = slowApplies.begin()
      }
      invariant(
        entry.index === (this.#nextIndex ?? entry.index),
        'applied indexes are consecutive',
        entry.index,
      )
      this.#nextIndex = entry.index + 1
      tracer?.applying(entry.index)
      const isNew = entry.index > this.consistentIndex
      this.#operation = undefined
      try {
        if (entry.type === raftpb.EntryType.EntryNormal) {
          const task = this.#applyNormal(entry, isNew)
          if (task !== undefined) yield* task
        } else if (entry.type === raftpb.EntryType.EntryConfChange) this.#applyConfChange(entry, isNew)
        else throw new InvalidEntry(`has unsupported type ${entry.type}`)
      } catch (error) {
        throw error instanceof InvalidEntry ? error.at(entry) : error
      }
      const endMs = slowApplies.applied(startMs, entry, this.#outcome)
      if (this.#operation !== undefined) this.#count(this.#operation, endMs - startMs)
      this.#outcome = undefined
      startMs = endMs
      if (!isNew) continue
      // Advance only now: the backend may commit in the middle of a large entry, and must not record it as applied.
      this.consistentIndex = entry.index
      this.consistentTerm = entry.term
    }
  }

  #count(operation: AppliedOperation, tookMs: number): void {
    const isRejected = this.#outcome instanceof Error
    // etcd counts a `compacted` error as a success.
    const isCompacted = this.#outcome instanceof ApiError && this.#outcome.reason === 'compacted'
    this.#parts.metrics.requests.applying(operation).observe(!isRejected || isCompacted, tookMs)
  }

  /** @returns a task if the entry has not been fully applied yet */
  #applyNormal(entry: Entry, isNew: boolean): Task<void> | undefined {
    const { data } = entry
    if (data === undefined || data.length === 0) {
      this.#parts.leaseExpiry.termStarted(entry.term)
      this.#parts.versionMonitor.termStarted(entry.term)
      return undefined
    }
    // Fast path for replay, where most entries are already in the backend.
    if (!isNew && changesOnlyBackend(data)) return undefined
    if (isComplexTxn(data)) return this.#applyComplexTxn(data)
    const envelope = this.#envelopeOf(data)
    if (envelope !== undefined) {
      const requestId = this.#parts.proposals.match(envelope.requestId, data)
      this.#operation = isPut(data) ? PUT : TXN
      if (this.#operation === TXN) return this.#applyTxn(requestId, data, envelope)
      this.#applyPut(requestId, data, envelope)
      return undefined
    }
    const proposal = decoded(entry, decodeProposal)
    alignV2Index(this.#parts.cluster, proposal, entry.index)
    if (proposal.kind === 'v2') {
      this.#operation = { version: 'v2', name: proposal.request.Method }
      this.#outcome = this.#v2.apply(this.#pendingIdOf(proposal.request.ID, data), proposal.request, isNew)
      if (changesV2Auth(proposal.request)) this.#parts.watchReviews.permissionsChanged()
      return undefined
    }
    const { request } = proposal
    this.#operation = { version: 'v3', name: operationName(request) }
    if (!isNew && !changesMembership(request)) return undefined
    const requestId = this.#pendingIdOf(request.header?.ID ?? request.ID, data)
    return this.#complete(requestId, this.#execute(request, entry.index, isNew))
  }

  /** The id of the local pending proposal for this entry, or -1. */
  #pendingIdOf(id: bigint, data: Uint8Array): number {
    const { requestIds, proposals } = this.#parts
    return proposals.match(requestIds.suffixOf(id), data)
  }

  *#complete(requestId: number, task: Task<unknown>): Task<void> {
    try {
      const result = yield* task
      this.#outcome = result
      this.#parts.proposals.resolve(requestId, result)
    } catch (error) {
      this.#reject(requestId, error)
    }
  }

  #envelopeOf(data: Uint8Array): EntryEnvelope | undefined {
    try {
      return envelopeOf(data, this.#parts.requestIds)
    } catch (error) {
      throw InvalidEntry.undecodable(error)
    }
  }

  /** The entry's request. The proposing member reuses the one that it has already decoded. */
  #requestOf<Message, Init>(
    requestId: number,
    data: Uint8Array,
    { messageAt, messageEnd }: EntryEnvelope,
    codec: Codec<Message, Init>,
  ): Message {
    const kept = this.#parts.proposals.requestOf(requestId)
    try {
      return (kept as Message | undefined) ?? codec.decode(data, messageAt, messageEnd)
    } catch (error) {
      throw InvalidEntry.undecodable(error)
    }
  }

  #applyTxn(requestId: number, data: Uint8Array, envelope: EntryEnvelope): Task<void> {
    const txn = this.#requestOf(requestId, data, envelope, etcdserverpb.TxnRequest)
    return this.#complete(requestId, this.#txn(txn, envelope.requester))
  }

  *#applyComplexTxn(data: Uint8Array): Task<void> {
    this.#operation = TXN
    let request: etcdserverpb.InternalRaftRequest
    try {
      request = yield* decodeTxnEntry(data)
    } catch (error) {
      throw InvalidEntry.undecodable(error)
    }
    const { txn, header, ID } = request
    yield* this.#complete(this.#pendingIdOf(header?.ID ?? ID, data), this.#txn(txn!, requesterOf(header)))
  }

  #applyPut(requestId: number, data: Uint8Array, envelope: EntryEnvelope): void {
    const put = this.#requestOf(requestId, data, envelope, etcdserverpb.PutRequest)
    try {
      const result = this.#put(put, envelope.requester)
      this.#outcome = result
      this.#parts.proposals.resolve(requestId, result)
    } catch (error) {
      this.#reject(requestId, error)
    }
  }

  /** An ApiError is a deterministic rejection. Any other error is a bug or corruption, and is rethrown. */
  #reject(requestId: number, error: unknown): void {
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
    if (request.alarm !== undefined) return this.#alarm(request.alarm, requester, index)
    if (request.authenticate !== undefined) return this.#auth.authenticate(request.authenticate, index)
    if (this.#auth.change(request, requester)) return undefined
    // etcd may propose reads. They have no effect.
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
    throw new Error(
      `log entry ${index} holds a request that this release cannot apply. If another member runs a later release, upgrade this one. ` +
        'Otherwise find out which other program can reach the peer port, and restore the cluster from a snapshot',
    )
  }

  /**
   * Rejects a write that an alarm forbids. A write that only exceeds the local quota still succeeds, because backend
   * size differs between members and the result of apply must not. It raises the alarm, which stops later writes.
   *
   * @throws ApiError `corrupt`, `noSpace`
   */
  #checkSpace(cost: number): void {
    const { alarms, quota, spaceAlarm } = this.#parts
    alarms.checkWrite(cost)
    if (!quota.allows(cost)) spaceAlarm.raise(cost)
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
    yield* access.appliedTxn(requester, request)
    const countsNested = !alarms.noSpace || cluster.rules.countsNestedPuts
    this.#checkSpace(countsNested ? yield* txnCost(request) : topLevelCost(request))
    // No local request waits for the skipped ranges: this member nests them when it proposes.
    const skipsRanges = !cluster.rules.checksTopLevelRanges && readsAtRevision(request)
    return yield* store.txnInSteps(skipsRanges ? skipRanges(request) : request, true)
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

  #alarm(
    request: etcdserverpb.AlarmRequest,
    requester: Requester | undefined,
    index: number,
  ): etcdserverpb.AlarmMember[] {
    const { memberId, backend, alarms, alarmOrigins, logger } = this.#parts
    const { NONE, CORRUPT } = etcdserverpb.AlarmType
    alarmOrigins.applying(request, requester, index)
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
        if (alarm.memberID === memberId && alarm.alarm === CORRUPT) setMark(backend, 'stateInDoubt')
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
    const { cluster, raft, proposals } = this.#parts
    const data = entry.data ?? new Uint8Array()
    const confChange = decoded(entry, decodeConfChange)
    const requestId = this.#pendingIdOf(confChange.id, data)
    const rejected = this.#membership.validate(confChange, this.confState, { index: entry.index, isNew })
    if (rejected !== undefined) {
      this.confState = raft.changeMembership({ ...confChange, nodeId: 0n })
      proposals.reject(requestId, rejected)
      return
    }
    this.confState = raft.changeMembership(confChange)
    this.#membership.change(confChange, isNew)
    if (isNew) this.#membership.storeConfState(this.confState)
    proposals.resolve(requestId, cluster.members())
  }
}

/** Whether the request also changes in-memory state, and so must be replayed after a restart. */
function changesMembership(request: etcdserverpb.InternalRaftRequest): boolean {
  return (
    request.clusterVersionSet !== undefined ||
    request.clusterMemberAttrSet !== undefined ||
    request.downgradeInfoSet !== undefined
  )
}
