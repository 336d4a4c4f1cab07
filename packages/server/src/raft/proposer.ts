import { ApiError, type Codec, etcdserverpb, type raftpb } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { MvccStore } from '@etcd-ts/mvcc'
import { type ConfChange, EntryType, encodeConfChange } from '@etcd-ts/raft'
import type { ServerConfig } from '../config/index.ts'
import { type SentRequest, decodeSent, encodeProposal } from './entry-codec.ts'
import type { Proposals, Waiter } from './proposals.ts'
import type { RaftLoop } from './raft-loop.ts'
import type { RequestIds } from './request-id.ts'
import type { Tasks } from './tasks.ts'

/** How many entries may be committed but not applied. Beyond that, new proposals are refused. */
const APPLY_BACKLOG_MAX = 5000

/** How many membership changes may wait for each other. */
const CONF_CHANGES_MAX = 64

/** A request in the field of its kind: `{ leaseRevoke: { ID } }`. */
export type ProposedRequest = Omit<etcdserverpb.InternalRaftRequestInit, 'header'>

/** What applying a request has led to, and the revision of the store right after it. */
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
  readonly config: Pick<ServerConfig, 'maxRequestBytes'>
}

/** Puts requests into the log, and gives their callers the results of applying them. */
export class Proposer {
  readonly #parts: ProposerParts
  #lastConfChange: Promise<void> = Promise.resolve()
  #confChanges = 0

  constructor(parts: ProposerParts) {
    this.#parts = parts
  }

  /** Decodes a request that `propose` may propose. Its bytes stay valid. @throws DecodeError */
  decode<Message extends Init, Init>(
    field: number,
    codec: Codec<Message, Init>,
    bytes: Uint8Array,
  ): SentRequest<Message, Init> {
    return decodeSent(this.#parts.requestIds, field, codec, bytes)
  }

  /**
   * Proposes a request that a client has sent, without encoding it again where that would change nothing.
   *
   * @param waiter has `kept`, so that the request need not be decoded again either
   * @param requester who asks, once authentication is on; the right to it is checked when the entry is applied
   * @throws ApiError `requestTooLarge`, `tooManyRequests`, `stopped`: the request was not proposed
   */
  propose<Message extends Init, Init>(
    { field, codec, requestId, entry, request, kept }: SentRequest<Message, Init>,
    waiter: Waiter,
    requester?: Requester,
  ): void {
    const { requestIds, config } = this.#parts
    const isReady = kept !== undefined && requester === undefined
    const data = isReady ? entry : encodeProposal(requestIds, requestId, field, codec, request, requester)
    if (data.length > config.maxRequestBytes) throw new ApiError('requestTooLarge')
    this.#submit(requestId, data, waiter)
  }

  /** Proposes a request of any kind. The codec of all kinds is slower than `propose`. @throws ApiError (as a rejection), too */
  proposeAndWait<Result>(request: ProposedRequest, requester?: Requester): Promise<Applied<Result>> {
    const { requestIds, store, config } = this.#parts
    return new Promise((resolve, reject) => {
      // Not later: the rest of the batch is applied before the promise settles.
      const waiter = this.#waiter((result: Result) => resolve({ result, revision: store.revision }), reject)
      const requestId = requestIds.next()
      const data = this.#encode(requestId, request, requester)
      if (data.length > config.maxRequestBytes) throw new ApiError('requestTooLarge')
      this.#submit(requestId, data, waiter)
    })
  }

  /**
   * Like `proposed`, for decisions of the leader of `term`, which no other leader may replicate.
   * @throws ApiError `leaderChanged` (as a rejection), too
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

  #encode(requestId: number, request: ProposedRequest, requester: Requester | undefined): Uint8Array {
    const ID = this.#parts.requestIds.full(requestId)
    const identity = requester && { username: requester.user, authRevision: requester.authRevision }
    return etcdserverpb.InternalRaftRequest.encode({ ...request, header: { ID, ...identity } })
  }

  /** Proposes to raise, disarm or list alarms. */
  alarm(
    request: etcdserverpb.AlarmRequest,
    requester?: Requester,
  ): Promise<Applied<etcdserverpb.AlarmMember[]>> {
    return this.proposeAndWait({ alarm: request }, requester)
  }

  /** Proposes a compaction. @returns whether the store is compacted to `revision`, by this or before */
  async compaction(revision: number): Promise<boolean> {
    try {
      await this.proposeAndWait({ compaction: { revision: BigInt(revision) } })
      return true
    } catch (error) {
      return error instanceof ApiError && error.reason === 'compacted'
    }
  }

  /**
   * Proposes a request of the v2 API, and sets its `ID`. That is faster than a copy of so many fields.
   * @returns the result of applying it: an event, or nothing when a member publishes itself
   * @throws V2Error (as a rejection) when the v2 store refuses it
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

  /** Proposes to set a v2 node. Members of 3.5 publish themselves and the cluster's version like this. */
  putV2(path: string, value: string): Promise<void> {
    return this.v2({ Method: 'PUT', Path: path, Val: value })
  }

  /**
   * Proposes a membership change, and adds its `id`, once all earlier changes are done: Raft drops a change that comes while
   * another is under way, and its caller would wait in vain.
   *
   * @throws ApiError `tooManyRequests` (as a rejection) when too many wait
   */
  async confChange<Result>(change: Omit<ConfChange, 'id'>): Promise<Result> {
    if (this.#confChanges >= CONF_CHANGES_MAX) throw new ApiError('tooManyRequests')
    this.#confChanges++
    const before = this.#lastConfChange
    const result = before.then(() => this.#confChange<Result>(change))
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

  #confChange<Result>(change: Omit<ConfChange, 'id'>): Promise<Result> {
    return this.#promise((waiter: Waiter<Result>) => {
      const { requestIds } = this.#parts
      const requestId = requestIds.next()
      const data = encodeConfChange({ ...change, id: requestIds.full(requestId) })
      this.#submit(requestId, data, waiter, EntryType.EntryConfChange)
    })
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
    const { loop, proposals, tasks } = this.#parts
    if (tasks.isStopped) throw new ApiError('stopped')
    if (loop.committedIndex - loop.appliedIndex > APPLY_BACKLOG_MAX) throw new ApiError('tooManyRequests')
    proposals.register(requestId, waiter, data)
  }

  #promise<Result>(submit: (waiter: Waiter<Result>) => void): Promise<Result> {
    return new Promise((resolve, reject) => submit(this.#waiter(resolve, reject)))
  }

  #waiter<Result>(applied: (result: Result) => void, failed: (error: unknown) => void): Waiter<Result> {
    return { deadlineMs: this.#parts.loop.deadlineMs(), entry: undefined, ended: false, applied, failed }
  }
}
