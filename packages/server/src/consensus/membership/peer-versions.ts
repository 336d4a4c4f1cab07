import { hexId, parseJson } from '@etcd-ts/api'
import { type Member, jsonFields } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import { askPeer } from './ask-peer.ts'
import type { PeerHttp } from './peer-http.ts'
import type { Cluster } from './cluster.ts'
import { rulesAt } from '../../common/compat/rules.ts'
import { isAtLeast } from '../../common/compat/version.ts'

/** A member's response to `/version`. */
export interface PeerVersion {
  readonly memberId: bigint
  /** The release that the member announces. */
  readonly server: string
  /** The cluster version as the member knows it, or `not_decided`. */
  readonly cluster: string
  /** False for etcd, and for the builds of etcd-ts that announce 3.5 and behave like it. */
  readonly isEtcdTs: boolean
}

export interface VersionRequestOptions {
  readonly peerHttp: PeerHttp
  readonly logger: Logger
  /** Timeout per peer URL. */
  readonly requestTimeoutMs: number
}

export interface PeerVersionsParts extends VersionRequestOptions {
  readonly memberId: bigint
  /** The release that this member announces to its peers. */
  readonly announcedVersion: string
  readonly cluster: Cluster
}

/** Whether the member is known to run etcd 3.`minor` or later. */
export function isEtcdFrom(peer: PeerVersion | undefined, minor: number): boolean {
  return peer !== undefined && !peer.isEtcdTs && isAtLeast(peer.server, minor)
}

/** Whether the member is known to run a release of etcd before 3.`minor`. */
export function isEtcdBefore(peer: PeerVersion | undefined, minor: number): boolean {
  return peer !== undefined && !peer.isEtcdTs && !isAtLeast(peer.server, minor)
}

/** Whether the member is known to run etcd 3.5, or a build of etcd-ts that behaves like it. */
export function isEtcd35(peer: PeerVersion | undefined): boolean {
  return isEtcdFrom(peer, 5) && isEtcdBefore(peer, 6)
}

/**
 * Whether member attributes and the cluster version must be written as v2 requests. etcd 3.4 panics on the v3 form, and
 * 3.7 cannot apply the v2 form. A member that has not responded may run 3.4, unless another one runs 3.7.
 */
export function needsV2Form(clusterVersion: string, peers: readonly (PeerVersion | undefined)[]): boolean {
  if (rulesAt(clusterVersion).hasClusterEntries) return false
  return peers.some((peer) => isEtcdBefore(peer, 5)) || !peers.some((peer) => isEtcdFrom(peer, 7))
}

/** Fetches the versions of all members concurrently. @returns undefined in place of a member that does not respond */
export function peerVersions(parts: PeerVersionsParts): Promise<(PeerVersion | undefined)[]> {
  const { memberId, announcedVersion: server, cluster } = parts
  return Promise.all(
    cluster.members().map(async (member) => {
      if (member.id === memberId)
        return { memberId, server, cluster: cluster.version ?? 'not_decided', isEtcdTs: true }
      return versionOf(member, parts)
    }),
  )
}

/** Fetches one member's versions, trying its peer URLs in order. @returns undefined if none responds */
export function versionOf(
  member: Member,
  { peerHttp, logger, requestTimeoutMs }: VersionRequestOptions,
): Promise<PeerVersion | undefined> {
  const fields = { 'remote-member-id': hexId(member.id) }
  return askPeer(peerHttp, member, {
    path: '/version',
    clusterId: undefined,
    timeoutMs: requestTimeoutMs,
    read({ status, body }) {
      if (status !== 200) throw new Error(`unexpected status ${status}`)
      const { etcdserver, etcdcluster, etcdts } = jsonFields(parseJson(body.toString('utf8')))
      if (typeof etcdserver !== 'string' || typeof etcdcluster !== 'string')
        throw new Error('invalid version response')
      return {
        memberId: member.id,
        server: etcdserver,
        cluster: etcdcluster,
        isEtcdTs: typeof etcdts === 'string',
      }
    },
    onFailure: (error, peerUrl) =>
      logger.warn('failed to reach the peer URL', {
        address: `${peerUrl}/version`,
        ...fields,
        error: messageOf(error),
      }),
  }).catch(() => {
    logger.warn('failed to get version', fields)
    return undefined
  })
}
