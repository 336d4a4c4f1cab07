import { encodeInSteps, etcdserverpb } from '@etcd-ts/api'
import type { Method, UnaryCall, UnaryMethod } from '@etcd-ts/grpc'
import { checkDeleteRange, checkPut, checkRange, checkTxn, isReadOnlyTxn } from '@etcd-ts/mvcc'
import { type Task, runToCompletion } from '@etcd-ts/platform'
import { firstKeyOf } from '../activity/first-key.ts'
import type { Alarms } from '../../state-machine/apply/alarms.ts'
import { nestRanges, readsAtRevision } from '../../common/compat/txn-revisions.ts'
import type { Access } from '../../state-machine/auth/access.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import { putCost, topLevelCost, txnCost } from '../../state-machine/quota/quota.ts'
import type { Claims, PrefixQuotas } from '../../state-machine/quota/prefix-quotas.ts'
import type { SpaceAlarm } from '../../state-machine/quota/space-alarm.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { ProposalField, type SentRequest } from '../../consensus/raft/entry-codec.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import {
  type CallParts,
  CompactionCall,
  DeleteRangeCall,
  NestedTxnCall,
  PutCall,
  RangeCall,
  ReadTxnCall,
  TxnCall,
} from './kv-calls.ts'
import { RangeResponder, type RangeParts } from './range-responder.ts'
import { rangeStream } from './range-stream.ts'
import { ResponseWriter } from './response-writer.ts'
import { failOnRejection, onBehalfOf, unary } from './respond.ts'

export interface KvParts extends RangeParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'id'>
  readonly access: Access
  readonly requesters: Requesters
  readonly loop: RaftLoop
  readonly proposer: Proposer
  readonly alarms: Alarms
  readonly spaceAlarm: SpaceAlarm
  readonly prefixQuotas: PrefixQuotas | undefined
  readonly config: Pick<ServerConfig, 'maxTxnOps' | 'maxRequestBytes'>
  readonly requestTimeoutMs: number
}

export interface TxnMethod extends UnaryMethod {
  /** Serves a complex txn, which `dispatch.ts` has decoded in steps. Resolves once it has been proposed or queued as a read. */
  handleComplex(call: UnaryCall, request: etcdserverpb.TxnRequest): Promise<void>
}

/** A txn that has passed its checks. */
interface WritingTxn {
  readonly request: etcdserverpb.TxnRequest
  readonly cost: number
  /** Undefined if none of its keys has a limit. */
  readonly claims: Claims | undefined
  /** Undefined if the txn is complex. Apply decodes that again, because it takes too much memory to keep. */
  readonly sent: SentRequest<etcdserverpb.TxnRequest> | undefined
}

export function isSerializable(txn: etcdserverpb.TxnRequest): boolean {
  const isLocal = ({ request }: etcdserverpb.RequestOp): boolean =>
    request?.case === 'requestRange' && request.value.serializable
  return txn.success.every(isLocal) && txn.failure.every(isLocal)
}

/** The KV service: Range, RangeStream, Put, DeleteRange, Txn, Compact. */
export function kvService(parts: KvParts): [path: string, method: Method][] {
  const { memberId, cluster, access, requesters, loop, proposer, alarms, spaceAlarm, config } = parts
  const { activity, prefixQuotas, scheduler } = parts
  const writer = new ResponseWriter(cluster.id, memberId)
  const ranges = new RangeResponder(parts, writer)
  const callParts: CallParts = { ...parts, writer, ranges }

  const range = unary((call, bytes) => {
    const request = etcdserverpb.RangeRequest.decode(bytes)
    checkRange(request)
    activity.countKey(request.key, false)
    if (request.serializable && ranges.tryRange(call, request)) return
    // `bytes` is valid only during this call, so decode a copy for the asynchronous path.
    const kept = etcdserverpb.RangeRequest.decode(Buffer.from(bytes))
    if (request.serializable) ranges.rangeInSteps(call, kept)
    else loop.read(new RangeCall(call, callParts, kept))
  })

  const put = unary((call, bytes) => {
    const sent = proposer.decode(ProposalField.put, etcdserverpb.PutRequest, bytes)
    checkPut(sent.request)
    activity.countKey(sent.request.key, true)
    proposePut(call, sent)
  })

  function proposePut(call: UnaryCall, sent: SentRequest<etcdserverpb.PutRequest>): void {
    const { request } = sent
    const requester = requesters.of(call)
    const claim = prefixQuotas?.claimOfPut(request)
    if (claim !== undefined && !access.mayPut(requester, request))
      return failOnRejection(call, proposePutWhenCurrent(call, sent))
    const reservation = claim && prefixQuotas!.admitPut(claim)
    spaceAlarm.checkRoom(putCost(request))
    const waiter = new PutCall(call, callParts, sent.kept)
    waiter.reservation = reservation
    proposer.propose(sent, waiter, requester)
  }

  /**
   * A caller without permission must neither learn the usage of a prefix nor take its room. Apply cannot be left to deny the write,
   * because it may be permitted by then, and would escape the limit. So this member catches up, and decides itself.
   */
  async function proposePutWhenCurrent(
    call: UnaryCall,
    sent: SentRequest<etcdserverpb.PutRequest>,
  ): Promise<void> {
    await loop.catchUp()
    access.put(requesters.of(call), sent.request)
    if (!call.ended) proposePut(call, sent)
  }

  const deleteRange = unary((call, bytes) => {
    const sent = proposer.decode(ProposalField.deleteRange, etcdserverpb.DeleteRangeRequest, bytes)
    checkDeleteRange(sent.request)
    activity.countKey(sent.request.key, true)
    proposer.propose(sent, new DeleteRangeCall(call, callParts, sent.kept), requesters.of(call))
  })

  function* proposeTxn(call: UnaryCall, { request, cost, claims, sent }: WritingTxn): Task<void> {
    const requester = requesters.of(call)
    const isRewritten = requester !== undefined && (yield* access.normalizeEmptyRanges(requester, request))
    yield* access.proposedTxn(requester, request)
    const guarded = access.guardReads(requester, request)
    const isAsSent = sent !== undefined && !isRewritten && guarded === request && !readsAtRevision(request)
    const nested = isAsSent ? undefined : yield* encodeInSteps(etcdserverpb.TxnRequest, nestRanges(guarded))
    // The txn must not pause between its admission and its proposal.
    const reservation = claims && prefixQuotas!.admitTxn(claims)
    spaceAlarm.checkRoom(cost)
    const waiter = isAsSent
      ? new TxnCall(call, callParts, sent.kept)
      : new NestedTxnCall(call, callParts, request)
    waiter.reservation = reservation
    if (isAsSent) proposer.propose(sent, waiter, requester)
    else proposer.proposeEncoded(ProposalField.txn, nested!, waiter, requester)
  }

  /**
   * Like `proposePutWhenCurrent`. It also serves a txn whose puts are all nested, which older etcd members would apply despite a
   * NOSPACE alarm. That alarm may have been disarmed through another member.
   */
  async function proposeTxnWhenCurrent(call: UnaryCall, txn: WritingTxn): Promise<void> {
    const options = { ...onBehalfOf(call), inline: true }
    await loop.catchUp()
    await scheduler.run(access.txn(requesters.of(call), txn.request), options)
    alarms.checkWrite(txn.cost)
    await scheduler.run(proposeTxn(call, txn), options)
  }

  /** @returns a promise if the txn has to wait before it is proposed */
  function* serveTxn(
    call: UnaryCall,
    request: etcdserverpb.TxnRequest,
    sent?: WritingTxn['sent'],
  ): Task<Promise<void> | undefined> {
    yield* checkTxn(request, config.maxTxnOps)
    const isRead = isReadOnlyTxn(request)
    activity.countKey(firstKeyOf(request).key, !isRead)
    if (isRead) {
      const read = new ReadTxnCall(call, callParts, request)
      if (isSerializable(request)) read.ready()
      else loop.read(read)
      return undefined
    }
    const cost = yield* txnCost(request)
    const claims = prefixQuotas && cost > 0 ? yield* prefixQuotas.claimsOfTxn(request) : undefined
    const txn = { request, sent, cost, claims }
    if (alarms.noSpace && cost > 0 && topLevelCost(request) === 0) return proposeTxnWhenCurrent(call, txn)
    if (claims !== undefined && !(yield* access.mayTxn(requesters.of(call), request)))
      return proposeTxnWhenCurrent(call, txn)
    yield* proposeTxn(call, txn)
    return undefined
  }

  const txn: TxnMethod = {
    ...unary((call, bytes) => {
      const sent = proposer.decode(ProposalField.txn, etcdserverpb.TxnRequest, bytes)
      const waiting = runToCompletion(serveTxn(call, sent.request, sent))
      if (waiting !== undefined) failOnRejection(call, waiting)
    }),
    handleComplex: async (call, request) => await scheduler.run(serveTxn(call, request), onBehalfOf(call)),
  }

  const compact = unary((call, bytes) => {
    const sent = proposer.decode(ProposalField.compaction, etcdserverpb.CompactionRequest, bytes)
    const waiter = new CompactionCall(call, callParts, sent.request)
    proposer.propose(sent, waiter, requesters.of(call))
  })

  return [
    ['/etcdserverpb.KV/Range', range],
    ['/etcdserverpb.KV/RangeStream', rangeStream(parts, writer)],
    ['/etcdserverpb.KV/Put', put],
    ['/etcdserverpb.KV/DeleteRange', deleteRange],
    ['/etcdserverpb.KV/Txn', txn],
    ['/etcdserverpb.KV/Compact', compact],
  ]
}
