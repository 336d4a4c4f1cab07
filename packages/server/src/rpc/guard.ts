import { ApiError, etcdserverpb, etcdts } from '@etcd-ts/api'
import type { CallContext, Method, StreamCall, StreamMethod, UnaryCall, UnaryMethod } from '@etcd-ts/grpc'
import type { Cluster } from '../membership/cluster.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { Tasks } from '../raft/tasks.ts'
import type { OpenStreams } from './open-streams.ts'
import { statusOf } from './respond.ts'

export interface GuardParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'version' | 'isLearner'>
  readonly loop: Pick<RaftLoop, 'leader'>
  readonly streams: OpenStreams
  readonly tasks: Pick<Tasks, 'isStopped'>
}

const RANGE = etcdserverpb.KVService.Range.path
const servedByLearners = new Set<string>([
  etcdserverpb.MaintenanceService.Status.path,
  etcdserverpb.MaintenanceService.Snapshot.path,
  ...Object.values(etcdts.DiagnosticsService).map(({ path }) => path),
])

function isServedByLearner(path: string, request: Uint8Array): boolean {
  if (path === RANGE) return etcdserverpb.RangeRequest.decode(request).serializable
  return servedByLearners.has(path)
}

function wantsLeader(call: CallContext): boolean {
  return call.metadata.get('hasleader') === 'true'
}

/**
 * Applies etcd's preconditions to each call, in etcd's order: the cluster has a version, a learner serves only a few
 * methods, and a client that requires a leader (`hasleader: true`) is rejected by a member without one. The streams
 * of such a client are closed after a while without a leader, and all streams when the member stops.
 */
export function guarded(
  methods: Iterable<readonly [path: string, method: Method]>,
  parts: GuardParts,
): [path: string, method: Method][] {
  return [...methods].map(([path, method]) => [
    path,
    method.kind === 'stream' ? guardStream(path, method, parts) : guard(path, method, parts),
  ])
}

/** @param isForVoters whether this member is a learner that must not serve the call @throws ApiError */
function check(call: CallContext, isForVoters: boolean, { cluster, loop, tasks }: GuardParts): void {
  // The backend of a stopped member is closed, and must not be read.
  if (tasks.isStopped) throw new ApiError('stopped')
  if (cluster.version === undefined) throw new ApiError('notCapable')
  if (isForVoters) throw new ApiError('notSupportedForLearner')
  if (loop.leader === 0n && wantsLeader(call)) throw new ApiError('noLeader')
}

function guard(path: string, method: UnaryMethod, parts: GuardParts): UnaryMethod {
  const { memberId, cluster } = parts
  const handle = (call: UnaryCall, request: Uint8Array): void => {
    try {
      check(call, cluster.isLearner(memberId) && !isServedByLearner(path, request), parts)
    } catch (error) {
      call.fail(statusOf(error))
      return
    }
    method.handle(call, request)
  }
  return { kind: 'unary', handle }
}

function guardStream(path: string, method: StreamMethod, parts: GuardParts): StreamMethod {
  const { memberId, cluster, streams } = parts
  const handle = (call: StreamCall): void => {
    try {
      check(call, cluster.isLearner(memberId) && !servedByLearners.has(path), parts)
      streams.add(call, wantsLeader(call))
    } catch (error) {
      call.end(statusOf(error))
      return
    }
    method.handle(call)
  }
  return { kind: 'stream', handle }
}
