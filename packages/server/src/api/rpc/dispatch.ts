/**
 * What happens to every call before its method sees it, in this order: it is counted and timed, attached to the audit log,
 * checked against the member's state, authenticated and authorized. `method-table.ts` says what applies to which method.
 * A complex txn is authenticated first, because the other stages have to decode it.
 */
import { ApiError, type ServiceMethod, decodeInSteps, etcdserverpb, etcdts, isComplex } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import type {
  CallContext,
  Method,
  ServiceTable,
  StreamCall,
  StreamMethod,
  UnaryCall,
  UnaryMethod,
} from '@etcd-ts/grpc'
import { isReadOnlyTxn } from '@etcd-ts/mvcc'
import { type Scheduler, runToCompletion } from '@etcd-ts/platform'
import type { Activity } from '../activity/activity.ts'
import type { Audit } from '../../state-machine/audit/audit.ts'
import { auditedAs, auditedCall, auditedStream } from '../../state-machine/audit/audited-methods.ts'
import { auditedRequestInSteps } from '../../state-machine/audit/audited-request.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import { errorForGoClient } from '../../common/compat/aside-error.ts'
import { learnerErrorFor } from '../../common/compat/learner-error.ts'
import type { LimitLog } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { rejectsRequests, stallError } from '../condition.ts'
import { txnCost } from '../../state-machine/quota/quota.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import type { TracedCall } from '../tracing/tracing.ts'
import type { Instrument, Instruments } from './instruments.ts'
import { type TxnMethod, isSerializable } from './kv.ts'
import { type MethodRow, methodTable } from './method-table.ts'
import type { OpenStreams } from './open-streams.ts'
import { callerGone, failOnRejection, onBehalfOf, statusOf } from './respond.ts'
import { Slots } from '../../common/slots.ts'
import type { SelfHealingState } from '../self-healing-state.ts'

export interface DispatchParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'version' | 'isLearner'>
  readonly loop: Pick<RaftLoop, 'leader' | 'catchUp'>
  readonly streams: OpenStreams
  readonly selfHealing: Pick<SelfHealingState, 'condition'>
  readonly tasks: Pick<Tasks, 'isStopped'>
  readonly authStore: Pick<AuthStore, 'isEnabled' | 'checkRoot' | 'mayBeEnabled'>
  readonly requesters: Pick<Requesters, 'resolveToken' | 'of'>
  readonly activity: Pick<Activity, 'countRequest'>
  readonly scheduler: Scheduler
  readonly audit?: Audit | undefined
  readonly limitLog: LimitLog
}

const { AuthService, KVService, LeaseService, MaintenanceService, TxnRequest } = etcdserverpb

/** The methods that can return a member's data without a quorum. A stalled member serves them, and a diverged one does not. */
const LOCAL_READS = new Set<ServiceMethod>([
  KVService.Range,
  KVService.RangeStream,
  KVService.Txn,
  LeaseService.LeaseLeases,
  MaintenanceService.Snapshot,
  etcdts.DiagnosticsService.Usage,
])

/**
 * These requests are unauthenticated and stay in memory until their password check, so their size is limited. The
 * longest name that etcd can store has 32 KiB.
 */
const AUTHENTICATE_BYTES_MAX = 33 * 1024

/**
 * @param instruments omitted for the calls that the member makes to itself
 * @throws Error if a method has no row in the table
 */
export function dispatch(
  methods: readonly (readonly [path: string, method: Method])[],
  parts: DispatchParts,
  instruments?: Instruments,
): ServiceTable {
  return new Map(
    methods.map(([path, method]): [string, Method] => {
      const row = methodTable.get(path)
      if (row === undefined) throw new Error(`${path} has no row in rpc/method-table.ts`)
      const instrument = instruments?.[method.kind]
      return [
        path,
        method.kind === 'unary'
          ? dispatchUnary(row, method, parts, instrument)
          : dispatchStream(row, method, parts, instrument),
      ]
    }),
  )
}

function dispatchUnary(
  row: MethodRow,
  method: UnaryMethod,
  parts: DispatchParts,
  instrument: Instrument | undefined,
): UnaryMethod {
  const { authStore, requesters, audit } = parts
  const isFromClient = instrument !== undefined
  const run = (call: UnaryCall, request: Uint8Array, traced?: TracedCall): void => {
    audit?.identify(call)
    authorize(call, row, parts)
    if (
      row.method === AuthService.Authenticate &&
      authStore.isEnabled &&
      request.length > AUTHENTICATE_BYTES_MAX
    )
      throw parts.limitLog.exceeded('Authenticate request', AUTHENTICATE_BYTES_MAX)
    if (traced === undefined) method.handle(call, request)
    else traced.run(row.method, row.method.request.decode(request), method.handle.bind(method, call, request))
  }
  const runAfter = (
    resolving: Promise<unknown>,
    call: UnaryCall,
    request: Uint8Array,
    traced?: TracedCall,
  ): void =>
    // A handler that started after the end of its call would never be cancelled.
    failOnRejection(
      call,
      resolving.then(() => call.ended || run(call, request, traced)),
    )
  const resolveToken = (call: UnaryCall): Promise<void> | undefined =>
    catchesUpFirst(row, parts)
      ? parts.loop.catchUp().then(() => requesters.resolveToken(call))
      : requesters.resolveToken(call)
  const runComplex = row.method === KVService.Txn ? complexTxns(row, method as TxnMethod, parts) : undefined
  const handle = (call: UnaryCall, request: Uint8Array): void => {
    const traced = instrument?.(call, request.length)
    try {
      if (runComplex !== undefined && isComplex(TxnRequest, request)) {
        failOnRejection(call, runComplex(call, Buffer.from(request), traced))
        return
      }
      // Clients do not fail over on the audit log's own rejection.
      if (audit?.isBlocked === true && isFromClient) checkCondition(call, row, parts, request)
      if (audit !== undefined && row.audit !== 'none')
        call = auditedCall(call, request, row.method, row.audit === 'writes', audit)
      checkMember(call, row, parts, request)
      // The member's own calls finish what it has begun, such as deleting the key of a failed Lock call.
      if (isFromClient) checkCondition(call, row, parts, request)
      else if (row.method === KVService.Range) rejectIfDiverged(call, parts)
      const resolving = resolveToken(call)
      if (resolving === undefined) run(call, request, traced)
      else runAfter(resolving, call, Uint8Array.from(request), traced)
    } catch (error) {
      call.fail(statusOf(error))
    }
  }
  return { kind: 'unary', handle }
}

function catchesUpFirst({ checked }: MethodRow, { selfHealing, authStore }: DispatchParts): boolean {
  if (checked === 'onArrival') return false
  // Without authentication, a member that lacks a quorum rejects a change immediately, like etcd.
  return selfHealing.condition.is === 'joining' || (checked === 'caughtUp' && authStore.mayBeEnabled)
}

/** The stages of `dispatchUnary` in steps, for a txn with very many fields or levels. */
function complexTxns(
  row: MethodRow,
  method: TxnMethod,
  parts: DispatchParts,
): (call: UnaryCall, bytes: Uint8Array, traced?: TracedCall) => Promise<void> {
  const { requesters, scheduler, audit } = parts
  // Decoded, a txn can take fifty times its size. The others wait as bytes, which the memory budget counts.
  const slots = new Slots(1)
  const run = async (call: UnaryCall, bytes: Uint8Array, traced?: TracedCall): Promise<void> => {
    const options = onBehalfOf(call)
    const request = await scheduler.run(decodeInSteps(TxnRequest, bytes), options)
    const cost = await scheduler.run(txnCost(request), options)
    if (audit !== undefined) {
      if (audit.isBlocked) checkCondition(call, row, parts, bytes, { request, cost })
      const shown = await scheduler.run(auditedRequestInSteps(TxnRequest, request), options)
      call.hold(shown.text.length)
      call = auditedAs(call, shown, !isReadOnlyTxn(request), audit)
      audit.identify(call)
    }
    try {
      checkMember(call, row, parts, bytes)
      checkCondition(call, row, parts, bytes, { request, cost })
      authorize(call, row, parts)
      traced?.run(row.method, request, () => undefined)
      await method.handleComplex(call, request)
    } catch (error) {
      call.fail(statusOf(error))
    }
  }
  return async (call, bytes, traced) => {
    try {
      checkMember(call, row, parts, bytes)
      await requesters.resolveToken(call)
      requesters.of(call)
    } catch (error) {
      const denied = audit === undefined ? call : auditedAs(call, {}, false, audit)
      denied.fail(statusOf(error))
      return
    }
    await slots.run(() => run(call, bytes, traced), callerGone(call))
  }
}

function dispatchStream(
  row: MethodRow,
  method: StreamMethod,
  parts: DispatchParts,
  instrument: Instrument | undefined,
): StreamMethod {
  const { streams, requesters, audit } = parts
  const isFromClient = instrument !== undefined
  const run = (call: StreamCall): void => {
    authorize(call, row, parts)
    method.handle(call)
  }
  const runAfter = (resolving: Promise<unknown>, call: StreamCall): void => {
    call.pause(true)
    resolving
      .then(() => {
        if (call.ended) return
        run(call)
        call.pause(false)
      })
      .catch((error: unknown) => call.end(statusOf(error)))
  }
  const handle = (call: StreamCall): void => {
    instrument?.(call, 0)
    try {
      if (audit !== undefined && row.audit !== 'none') call = auditedStream(call, row.method, audit)
      checkMember(call, row, parts)
      // Lock and Campaign wait on the member's own watches. If they failed now, their key could stay, or be deleted after a retry.
      const isWatch = row.servedBy === 'current' && isFromClient
      if (isWatch) checkCondition(call, row, parts)
      else if (LOCAL_READS.has(row.method)) rejectIfDiverged(call, parts)
      streams.add(call, { wantsLeader: wantsLeader(call), isWatch })
      const resolving = requesters.resolveToken(call)
      if (resolving === undefined) run(call)
      else runAfter(resolving, call)
    } catch (error) {
      call.end(statusOf(error))
    }
  }
  return { kind: 'stream', handle }
}

/** Applies etcd's preconditions, in etcd's order. @param request of a unary call @throws ApiError */
function checkMember(call: CallContext, row: MethodRow, parts: DispatchParts, request?: Uint8Array): void {
  const { memberId, cluster, loop, tasks } = parts
  const isForVoters = cluster.isLearner(memberId) && !isServedByLearner(row, request)
  // The backend of a stopped member is closed, and must not be read.
  if (tasks.isStopped) throw new ApiError('stopped')
  if (cluster.version === undefined) throw new ApiError('notCapable')
  // A stream keeps the code Unavailable, on which clients resume it at another member.
  if (isForVoters)
    throw request === undefined ? new ApiError('notSupportedForLearner') : learnerErrorFor(call)
  if (loop.leader === 0n && wantsLeader(call)) throw new ApiError('noLeader')
}

interface DecodedTxn {
  readonly request: etcdserverpb.TxnRequest
  readonly cost: number
}

/**
 * @param request of a unary call
 * @param txn required if the request is a complex txn
 * @throws GrpcError if another member should serve the call
 */
function checkCondition(
  call: CallContext,
  row: MethodRow,
  parts: DispatchParts,
  request?: Uint8Array,
  txn?: DecodedTxn,
): void {
  const { condition } = parts.selfHealing
  if (!condition.hasRoomElsewhere && !rejectsRequests(condition)) return
  if (LOCAL_READS.has(row.method)) rejectIfDiverged(call, parts)
  if (row.method === KVService.Txn) txn ??= decodeSimpleTxn(request!)
  if (condition.hasRoomElsewhere) redirectFromFullDisk(call, row, txn)
  if (rejectsRequests(condition)) rejectWhileAside(call, row, parts, request, txn)
}

/** Makes etcd's Go client retry at its next endpoint if the call adds data. The services reject those of other clients. */
function redirectFromFullDisk(call: CallContext, row: MethodRow, txn: DecodedTxn | undefined): void {
  const error = addsData(row, txn) ? errorForGoClient(call) : undefined
  if (error !== undefined) throw error
}

/** A member that has stepped aside rejects the calls that need a current one. Serializable reads do not. */
function rejectWhileAside(
  call: CallContext,
  row: MethodRow,
  { memberId, selfHealing: { condition } }: DispatchParts,
  request: Uint8Array | undefined,
  txn: DecodedTxn | undefined,
): void {
  if (row.servedBy !== 'current' || isServedByLearner(row, request)) return
  if (txn !== undefined && isSerializable(txn.request)) return
  const error = errorForGoClient(call)
  // The services have their own errors for a full disk, which clients know.
  if (error === undefined && request !== undefined && condition.is === 'outOfSpace') return
  throw error ?? stallError(memberId, condition)
}

function rejectIfDiverged(call: CallContext, { memberId, selfHealing: { condition } }: DispatchParts): void {
  if (condition.is === 'diverged') throw errorForGoClient(call) ?? stallError(memberId, condition)
}

function decodeSimpleTxn(bytes: Uint8Array): DecodedTxn {
  const request = TxnRequest.decode(bytes)
  return { request, cost: runToCompletion(txnCost(request)) }
}

function addsData({ method }: MethodRow, txn: DecodedTxn | undefined): boolean {
  if (txn !== undefined) return txn.cost > 0
  return method === KVService.Put || method === LeaseService.LeaseGrant
}

function isServedByLearner({ method, servedBy }: MethodRow, request: Uint8Array | undefined): boolean {
  if (method === KVService.Range) return etcdserverpb.RangeRequest.decode(request!).serializable
  return servedBy === 'learners'
}

function wantsLeader(call: CallContext): boolean {
  return call.metadata.get('hasleader') === 'true'
}

/** Permissions on keys are checked by the services, and changes to users and roles at apply time. @throws ApiError */
function authorize(call: CallContext, { needs, top }: MethodRow, parts: DispatchParts): void {
  const { authStore, requesters, activity } = parts
  // The call's user is known only now.
  if (top === 'counted') activity.countRequest(call)
  if (needs === 'nothing' || needs === 'keys') return
  const requester = requesters.of(call)
  if (needs === 'root') authStore.checkRoot(requester)
}
