import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { ApiError, etcdserverpb, raftpb } from '@etcd-ts/api'
import { type Backend, openLmdbBackend } from '@etcd-ts/backend'
import { Lessor } from '@etcd-ts/lease'
import { MvccStore } from '@etcd-ts/mvcc'
import { runToCompletion, systemClock, systemRandom } from '@etcd-ts/platform'
import { type ConfChange, type ConfState, type Entry, EntryType, emptyConfState } from '@etcd-ts/raft'
import { freeAfter, makeTempDir } from '@etcd-ts/testkit'
import { authParts } from '../../auth/testing/auth-parts.ts'
import { type Logger, silentLogger } from '../../../common/log/index.ts'
import { silentLimitLog } from '../../../common/log/testing/silent-limit-log.ts'
import { Cluster } from '../../../consensus/membership/cluster.ts'
import { createMetrics } from '../../../common/metrics/index.ts'
import { Proposals } from '../../../consensus/raft/proposals.ts'
import { RequestIds } from '../../../consensus/raft/request-id.ts'
import { Alarms } from '../alarms.ts'
import { Applier } from '../applier.ts'
import { SlowApplies } from '../slow-applies.ts'
import { responseSize } from '../../../api/rpc/response-sizes.ts'
import { failingBarrier } from '../../../common/log/testing/failing-barrier.ts'

const rethrow = (error: unknown): never => {
  throw error
}

function confChangeData(
  id: bigint,
  type: raftpb.ConfChangeType,
  nodeId: bigint,
  context?: string,
): Uint8Array {
  return raftpb.ConfChange.encode({
    id,
    type,
    nodeId,
    context: context === undefined ? undefined : Buffer.from(context),
  })
}

/** The applier of member 1, on a real backend. */
export class World {
  readonly cluster: Cluster
  readonly backend: Backend
  readonly lessor: Lessor
  readonly store: MvccStore
  readonly proposals = new Proposals(failingBarrier, silentLimitLog)
  readonly requestIds = new RequestIds(1n, 5)
  readonly alarms: Alarms
  readonly auth: ReturnType<typeof authParts>
  readonly applier: Applier
  /** The notifications that the applier has sent to other components. */
  readonly notifications: string[] = []
  readonly warnings: string[] = []
  readonly metrics = createMetrics({ extensive: false })
  /** The size that the backend reports. The quota is 1 MB. */
  sizeBytes = 0
  #index = 0
  #confState: ConfState = emptyConfState()

  private constructor(backend: Backend, lessor: Lessor, store: MvccStore, cluster: Cluster) {
    this.backend = backend
    this.lessor = lessor
    this.store = store
    this.cluster = cluster
    this.alarms = new Alarms(backend)
    this.auth = authParts({ backend, lessor, cluster })
    const logger: Logger = { ...silentLogger, warn: (text) => this.warnings.push(text) }
    const { metrics } = this
    const config = { warningApplyDurationMs: Infinity }
    this.applier = new Applier({
      ...this.auth,
      memberId: 1n,
      cluster,
      serverVersion: '3.7.4',
      etcdLearnersMax: 1,
      loop: { lastIndex: 0, logEntries: () => [] },
      store,
      lessor,
      backend,
      alarms: this.alarms,
      quota: { allows: (cost) => this.sizeBytes + cost < 1_000_000 },
      requestIds: this.requestIds,
      proposals: this.proposals,
      logger,
      metrics,
      slowApplies: new SlowApplies({
        clock: systemClock,
        config,
        logger,
        metrics,
        sizeOf: responseSize,
      }),
      consistent: { index: 0, term: 0 },
      confState: emptyConfState(),
      raft: { changeMembership: (change) => this.#applyToRaft(change as ConfChange) },
      spaceAlarm: { raise: () => this.notifications.push('out of space') },
      alarmOrigins: { applying: () => undefined },
      leaseExpiry: { termStarted: () => this.notifications.push('term started') },
      versionMonitor: { termStarted: () => undefined, checkNow: () => undefined },
      storageVersion: {
        update: () => undefined,
        updateAfterSnapshot: () => this.notifications.push('snapshot'),
      },
      versionGate: { set: (version) => this.notifications.push(`version ${version}`) },
      transport: {
        addPeer: (id) => this.notifications.push(`added ${id}`),
        updatePeer: (id, peerUrls) => this.notifications.push(`updated ${id} ${peerUrls.join()}`),
        removePeer: (id) => this.notifications.push(`removed ${id}`),
      },
      removal: { applied: () => this.notifications.push('removed self') },
    })
  }

  static async open(
    context: TestContext,
    options: {
      cluster?: Cluster
      prepare?: (backend: Backend) => void
    } = {},
  ): Promise<World> {
    const folder = makeTempDir(context, 'applier')
    const backend = openLmdbBackend({ path: join(folder, 'db'), clock: systemClock, onWriteFailed: rethrow })
    const lessor = new Lessor({
      backend,
      clock: systemClock,
      minTtlSeconds: 2,
      persistsCheckpoints: () => false,
    })
    const store = await MvccStore.open({
      backend,
      leases: lessor,
      clock: systemClock,
      random: systemRandom,
      onFailed: rethrow,
    })
    freeAfter(context, async () => {
      await store.close()
      await backend.close()
    })
    options.prepare?.(backend)
    return new World(backend, lessor, store, options.cluster ?? new Cluster(7n))
  }

  #applyToRaft(change: ConfChange): ConfState {
    const { nodeId, type } = change
    if (nodeId === 0n) return this.#confState
    const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeUpdateNode } = raftpb.ConfChangeType
    if (type === ConfChangeUpdateNode) return this.#confState
    const voters = this.#confState.voters.filter((id) => id !== nodeId)
    const learners = this.#confState.learners.filter((id) => id !== nodeId)
    if (type === ConfChangeAddNode) voters.push(nodeId)
    if (type === ConfChangeAddLearnerNode) learners.push(nodeId)
    this.#confState = { ...this.#confState, voters, learners }
    return this.#confState
  }

  apply(data: Uint8Array | undefined, type: Entry['type'] = EntryType.EntryNormal): void {
    runToCompletion(this.applier.apply([{ type, term: 2, index: ++this.#index, data }]))
  }

  confChange(type: raftpb.ConfChangeType, nodeId: bigint, context?: string): void {
    this.apply(confChangeData(0n, type, nodeId, context), EntryType.EntryConfChange)
  }

  /** Proposes and applies a membership change as the local member. @returns the result of applying it */
  ownConfChange(type: raftpb.ConfChangeType, nodeId: bigint, context?: string): Promise<unknown> {
    const requestId = this.requestIds.next()
    const data = confChangeData(this.requestIds.full(requestId), type, nodeId, context)
    const outcome = this.outcome(requestId, data)
    this.apply(data, EntryType.EntryConfChange)
    return outcome
  }

  put(path: string, value: string, conditions: etcdserverpb.RequestInit = {}): void {
    this.apply(etcdserverpb.Request.encode({ ID: 1n, Method: 'PUT', Path: path, Val: value, ...conditions }))
  }

  propose(request: etcdserverpb.InternalRaftRequestInit): void {
    this.apply(etcdserverpb.InternalRaftRequest.encode(request))
  }

  /**
   * Proposes and applies a request as the local member.
   *
   * @param requester the user fields of the header
   * @returns the result, or the reason of the error
   */
  attempt(
    request: etcdserverpb.InternalRaftRequestInit,
    requester: Omit<etcdserverpb.RequestHeaderInit, 'ID'> = {},
  ): Promise<unknown> {
    const requestId = this.requestIds.next()
    const header = { ...requester, ID: this.requestIds.full(requestId) }
    const data = etcdserverpb.InternalRaftRequest.encode({ ...request, header })
    const outcome = this.outcome(requestId, data)
    this.apply(data)
    return outcome.catch((error: unknown) => (error instanceof ApiError ? error.reason : 'other'))
  }

  /** The result of a local proposal with `data`. @param request the decoded request that its waiter holds */
  outcome(requestId: number, data: Uint8Array, request?: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.proposals.register(
        requestId,
        { deadlineMs: Infinity, entry: undefined, request, ended: false, applied: resolve, failed: reject },
        data,
      )
    })
  }

  row(bucket: 'members' | 'members_removed' | 'cluster' | 'meta', key: string): string | undefined {
    const value = this.backend.get(bucket, Buffer.from(key))
    return value === undefined ? undefined : Buffer.from(value).toString()
  }
}
