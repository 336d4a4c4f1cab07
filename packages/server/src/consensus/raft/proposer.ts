import { ApiError, type Codec, etcdserverpb, raftpb } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Clock } from '@etcd-ts/platform'
import { type ConfChange, EntryType } from '@etcd-ts/raft'
import type { ServerConfig } from '../../common/config/index.ts'
import type { LimitLog } from '../../common/log/index.ts'
import { type SentRequest, decodeSent, encodeProposal, wrapProposal } from './entry-codec.ts'
import type { Proposals, Waiter } from './proposals.ts'
import type { RaftLoop } from './raft-loop.ts'
import type { RaftTracer } from './raft-tracer.ts'
import type { RequestIds } from './request-id.ts'
import type { Tasks } from './tasks.ts'

/**
 * As in etcd, proposals are rejected while the applied index trails the commit index by more than this. Writes that
 * commit faster than they are applied would otherwise build up a backlog behind which every request times out.
 */
const APPLY_BACKLOG_MAX = 5000

const CONF_CHANGES_MAX = 64

/** A request, keyed by its `InternalRaftRequest` field: `{ leaseRevoke: { ID } }`. */
export type ProposedRequest = Omit<etcdserverpb.InternalRaftRequestInit, 'header'>

/** The result of applying a request, and the store revision immediately afterwards. */
export interface Applied<Result> {
  readonly result: Result
  readonly revision: number
}

export interface ProposerParts {
  readonly store: Pick<MvccStore, 'revision'>
  readonly loop: RaftLoop
  readonly proposals: Proposals
  readonly requestIds: RequestIds
  readonly tasks: Tasks
  readonly clock: Clock
  readonly tracer?: RaftTracer | undefined
  /** Rejects a client's request while the WAL waits for room: this member could not apply it. */
  readonly diskGuard: { checkWritable(directory: 'wal'): void }
  readonly config: Pick<ServerConfig, 'maxRequestBytes'>
  readonly limitLog: LimitLog
}

export class Proposer {
  readonly #parts: ProposerParts
  #lastConfChange: Promise<void> = Promise.resolve()
  #confChanges = 0

  constructor(parts: ProposerParts) {
    this.#parts = parts
  }

  /** Decodes a request for `propose`. `bytes` is copied, so the result outlives it. @throws DecodeError */
  decode<Message extends Init, Init>(
    field: number,
    codec: Codec<Message, Init>,
    bytes: Uint8Array,
  ): SentRequest<Message, Init> {
    return decodeSent(this.#parts.requestIds, field, codec, bytes)
  }

  /**
   * Proposes a client's request, reusing the client's encoding where possible.
   *
   * @param waiter carries `kept` as its `request`, so that apply need not decode the entry
   * @param requester the authenticated user; permissions are checked when the entry is applied
   * @throws ApiError `requestTooLarge`, `tooManyRequests`, `stopped`, or GrpcError if the disk is full: the request
   *   was not proposed
   */
  propose<Message extends Init, Init>(
    { field, codec, requestId, entry, request, kept }: SentRequest<Message, Init>,
    waiter: Waiter,
    requester?: Requester,
  ): void {
    const { requestIds, diskGuard } = this.#parts
    diskGuard.checkWritable('wal')
    const isReady = kept !== undefined && requester === undefined
    const data = isReady ? entry : encodeProposal(requestIds, requestId, field, codec, request, requester)
    this.#checkSize(data)
    this.#submit(requestId, data, waiter)
  }

  /** Like `propose`, for a request that this member has encoded. */
  proposeEncoded(field: number, request: Uint8Array, waiter: Waiter, requester?: Requester): void {
    const { requestIds, diskGuard } = this.#parts
    diskGuard.checkWritable('wal')
    const requestId = requestIds.next()
    const data = wrapProposal(requestIds, requestId, field, request, requester)
    this.#checkSize(data)
    this.#submit(requestId, data, waiter)
  }

  /**
   * Proposes a request of any type and resolves once it is applied on this member. Slower than `propose`, because it
   * uses the generic codec.
   *
   * @param preceding enters the log just before the request, and only if that is proposed. Its result is ignored
   * @throws ApiError (as a rejection) if the proposal is rejected, times out or fails in apply
   */
  proposeAndWait<Result>(
    request: ProposedRequest,
    requester?: Requester,
    preceding?: ProposedRequest,
  ): Promise<Applied<Result>> {
    const { loop, requestIds, store, diskGuard } = this.#parts
    return new Promise((resolve, reject) => {
      diskGuard.checkWritable('wal')
      // Read the revision now: the rest of the batch is applied before the promise settles.
      const waiter = this.#waiter((result: Result) => resolve({ result, revision: store.revision }), reject)
      const requestId = requestIds.next()
      const data = this.#encode(requestId, request, requester)
      this.#checkSize(data)
      this.#register(requestId, data, waiter)
      const entries = preceding === undefined ? [data] : [this.#encode(undefined, preceding, requester), data]
      for (const entry of entries)
        loop.propose(requestId, { type: EntryType.EntryNormal, term: 0, index: 0, data: entry })
    })
  }

  /**
   * Like `proposeAndWait`, for a decision that is valid only while this member is the leader of `term`. The entry is
   * never forwarded or retried.
   *
   * @throws ApiError `leaderChanged` (as a rejection) if this member is not that leader
   */
  proposeAsLeader<Result>(term: number, request: ProposedRequest, requester?: Requester): Promise<Result> {
    return this.#promise((waiter: Waiter<Result>) => {
      const { loop, requestIds } = this.#parts
      const requestId = requestIds.next()
      const data = this.#encode(requestId, request, requester)
      this.#register(requestId, data, waiter)
      loop.proposeInTerm(requestId, { type: EntryType.EntryNormal, term: 0, index: 0, data }, term)
    })
  }

  #checkSize(data: Uint8Array): void {
    const { config, limitLog } = this.#parts
    if (data.length > config.maxRequestBytes) throw limitLog.exceeded('write request', config.maxRequestBytes)
  }

  #encode(
    requestId: number | undefined,
    request: ProposedRequest,
    requester: Requester | undefined,
  ): Uint8Array {
    const ID = requestId === undefined ? 0n : this.#parts.requestIds.full(requestId)
    const identity = requester && { username: requester.user, authRevision: requester.authRevision }
    return etcdserverpb.InternalRaftRequest.encode({ ...request, header: { ID, ...identity } })
  }

  alarm(
    request: etcdserverpb.AlarmRequest,
    requester?: Requester,
  ): Promise<Applied<etcdserverpb.AlarmMember[]>> {
    return this.proposeAndWait({ alarm: request }, requester)
  }

  /** @returns whether the store is now compacted to `revision`, by this proposal or an earlier one */
  async compaction(revision: number): Promise<boolean> {
    try {
      await this.proposeAndWait({ compaction: { revision: BigInt(revision) } })
      return true
    } catch (error) {
      return error instanceof ApiError && error.reason === 'compacted'
    }
  }

  /**
   * Proposes a v2 request. Sets `request.ID` in place, because copying its many fields is slow.
   *
   * @returns the resulting event, or nothing when a member publishes its attributes
   * @throws V2Error (as a rejection) if the v2 store rejects the request
   */
  v2<Result>(request: etcdserverpb.RequestInit): Promise<Result> {
    return this.#promise((waiter: Waiter<Result>) => {
      const { requestIds } = this.#parts
      const requestId = requestIds.next()
      request.ID = requestIds.full(requestId)
      const data = etcdserverpb.Request.encode(request)
      this.#submit(requestId, data, waiter)
    })
  }

  /** Proposes a member's attributes. `--max-request-bytes` does not apply, because no client has sent them. */
  publish(clusterMemberAttrSet: NonNullable<ProposedRequest['clusterMemberAttrSet']>): Promise<void> {
    return this.#promise((waiter: Waiter<void>) => {
      const requestId = this.#parts.requestIds.next()
      this.#submit(requestId, this.#encode(requestId, { clusterMemberAttrSet }, undefined), waiter)
    })
  }

  /** Proposes a v2 PUT, the only form in which etcd 3.4 can apply member attributes and the cluster version. */
  putV2(path: string, value: string): Promise<void> {
    return this.v2({ Method: 'PUT', Path: path, Val: value })
  }

  /**
   * Assigns an id to a configuration change and proposes it after all earlier ones have completed. Raft silently
   * drops a change while another is pending, so its client would time out. The wait counts towards the request timeout, or
   * changes that piled up without a quorum would be applied long after their clients had given up.
   *
   * @param check called after the earlier changes, whose outcome it may depend on; throws to reject this one
   * @throws ApiError `tooManyRequests` (as a rejection) if too many are queued
   */
  async confChange<Result>(change: Omit<ConfChange, 'id'>, check?: () => void): Promise<Result> {
    if (this.#confChanges >= CONF_CHANGES_MAX)
      throw this.#parts.limitLog.exceeded('pending membership changes', CONF_CHANGES_MAX)
    this.#confChanges++
    const { loop, requestIds, clock } = this.#parts
    // Both are taken now, because pending proposals expire in the order of their ids.
    const requestId = requestIds.next()
    const deadlineMs = loop.deadlineMs()
    const result = this.#lastConfChange.then(() => {
      if (clock.monotonicMs() >= deadlineMs) throw new ApiError('timeout')
      check?.()
      const data = raftpb.ConfChange.encode({ ...change, id: requestIds.full(requestId) })
      return this.#promise((waiter: Waiter<Result>) =>
        this.#submit(requestId, data, { ...waiter, deadlineMs }, EntryType.EntryConfChange),
      )
    })
    this.#lastConfChange = result.then(
      () => undefined,
      () => undefined,
    )
    try {
      return await result
    } finally {
      this.#confChanges--
    }
  }

  #submit(
    requestId: number,
    data: Uint8Array,
    waiter: Waiter,
    type: raftpb.EntryType = EntryType.EntryNormal,
  ): void {
    this.#register(requestId, data, waiter)
    this.#parts.loop.propose(requestId, { type, term: 0, index: 0, data })
  }

  #register(requestId: number, data: Uint8Array, waiter: Waiter): void {
    const { loop, proposals, tasks, tracer } = this.#parts
    if (tasks.isStopped) throw new ApiError('stopped')
    if (loop.committedIndex - loop.appliedIndex > APPLY_BACKLOG_MAX)
      throw this.#parts.limitLog.exceeded('committed writes not yet applied', APPLY_BACKLOG_MAX)
    proposals.register(requestId, waiter, data)
    tracer?.proposed(waiter)
  }

  #promise<Result>(submit: (waiter: Waiter<Result>) => void): Promise<Result> {
    return new Promise((resolve, reject) => submit(this.#waiter(resolve, reject)))
  }

  #waiter<Result>(applied: (result: Result) => void, failed: (error: unknown) => void): Waiter<Result> {
    return { deadlineMs: this.#parts.loop.deadlineMs(), entry: undefined, ended: false, applied, failed }
  }
}
