import type { etcdserverpb } from '@etcd-ts/api'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Cluster } from '../membership/cluster.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'

/** The parts of a member that the header of every answer describes. */
export interface HeaderSource {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'id'>
  readonly loop: Pick<RaftLoop, 'term'>
  readonly store: Pick<MvccStore, 'revision'>
}

/**
 * A header with all four fields.
 *
 * @param revision at which the work of the request happened. The default is right only in the same synchronous run as that work
 */
export function fullHeader(
  source: HeaderSource,
  revision = source.store.revision,
): etcdserverpb.ResponseHeader {
  return { ...memberHeader(source), revision }
}

/** A header without a revision, as in the answers about membership. */
export function memberHeader(source: HeaderSource): etcdserverpb.ResponseHeader {
  return {
    clusterId: source.cluster.id,
    memberId: source.memberId,
    revision: 0,
    raftTerm: source.loop.term,
  }
}
