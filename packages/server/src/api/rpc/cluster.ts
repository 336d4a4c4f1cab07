import { ApiError, etcdserverpb, hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import type { Method } from '@etcd-ts/grpc'
import { type Requesters, tokenOf } from '../../state-machine/auth/requesters.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Reconfiguration } from '../../consensus/membership/reconfiguration.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type HeaderSource, memberHeader } from './header.ts'
import { unaryAsync } from './respond.ts'

export interface ClusterParts extends HeaderSource {
  readonly cluster: Cluster
  readonly loop: Pick<RaftLoop, 'term' | 'catchUp'>
  readonly requesters: Pick<Requesters, 'of' | 'resolveToken'>
  readonly reconfiguration: Reconfiguration
}

/** In the metadata of a member that adds itself: the cluster that it means. Its connection may have reached another since it checked. */
export const CLUSTER_METADATA = 'x-etcd-cluster-id'

export function memberMessage(member: Member): etcdserverpb.Member {
  return {
    ID: member.id,
    name: member.name,
    peerURLs: [...member.peerUrls],
    clientURLs: [...member.clientUrls],
    isLearner: member.isLearner,
  }
}

export function clusterService(parts: ClusterParts): [path: string, method: Method][] {
  const { cluster, loop, reconfiguration } = parts
  const service = etcdserverpb.ClusterService
  const response = (
    members: readonly Member[],
  ): { header: etcdserverpb.ResponseHeader; members: etcdserverpb.Member[] } => ({
    header: memberHeader(parts),
    members: members.map(memberMessage),
  })
  return [
    unaryAsync(service.MemberAdd, async (request, { metadata }) => {
      const meant = metadata.get(CLUSTER_METADATA)
      if (meant !== undefined && meant !== hexId(cluster.id)) throw new ApiError('clusterIdMismatch')
      const { member, members } = await reconfiguration.add(request.peerURLs, request.isLearner)
      return { ...response(members), member: memberMessage(member) }
    }),
    unaryAsync(service.MemberRemove, async (request) => response(await reconfiguration.remove(request.ID))),
    unaryAsync(service.MemberUpdate, async (request) =>
      response(await reconfiguration.update(request.ID, request.peerURLs)),
    ),
    unaryAsync(service.MemberPromote, async ({ ID }, call) =>
      response(await reconfiguration.promote(ID, tokenOf(call))),
    ),
    unaryAsync(service.MemberList, async (request, call) => {
      if (request.linearizable) {
        await loop.catchUp()
        // The caller was authenticated against an older state.
        await parts.requesters.resolveToken(call)
        parts.requesters.of(call)
      }
      return response(cluster.members())
    }),
  ]
}
