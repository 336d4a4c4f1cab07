import { hexId, parseJson } from '@etcd-ts/api'
import { type Member, jsonFields } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { PeerHttp } from './peer-http.ts'
import type { Cluster } from './cluster.ts'

/** A member's response to `/version`. */
export interface PeerVersion {
  readonly memberId: bigint
  readonly server: string
  /** The cluster version as the member knows it, or `not_decided`. */
  readonly cluster: string
}

export interface VersionRequestOptions {
  readonly peerHttp: PeerHttp
  readonly logger: Logger
  /** Timeout per peer URL. */
  readonly requestTimeoutMs: number
}

export interface PeerVersionsParts extends VersionRequestOptions {
  readonly memberId: bigint
  readonly serverVersion: string
  readonly cluster: Cluster
}

/** Fetches the versions of all members concurrently. @returns undefined in place of a member that does not respond */
export function peerVersions(parts: PeerVersionsParts): Promise<(PeerVersion | undefined)[]> {
  const { memberId, serverVersion: server, cluster } = parts
  return Promise.all(
    cluster.members().map(async (member) => {
      if (member.id === memberId) return { memberId, server, cluster: cluster.version ?? 'not_decided' }
      return versionOf(member, parts)
    }),
  )
}

/** Fetches one member's versions, trying its peer URLs in order. @returns undefined if none responds */
export async function versionOf(
  { id, peerUrls }: Member,
  { peerHttp, logger, requestTimeoutMs: timeoutMs }: VersionRequestOptions,
): Promise<PeerVersion | undefined> {
  for (const peerUrl of peerUrls) {
    try {
      const { status, body } = await peerHttp.request({ url: `${peerUrl}/version`, timeoutMs })
      if (status !== 200) throw new Error(`unexpected status ${status}`)
      const { etcdserver, etcdcluster } = jsonFields(parseJson(body.toString('utf8')))
      if (typeof etcdserver !== 'string' || typeof etcdcluster !== 'string')
        throw new Error('invalid version response')
      return { memberId: id, server: etcdserver, cluster: etcdcluster }
    } catch (error) {
      logger.warn('failed to reach the peer URL', {
        address: `${peerUrl}/version`,
        'remote-member-id': hexId(id),
        error: messageOf(error),
      })
    }
  }
  logger.warn('failed to get version', { 'remote-member-id': hexId(id) })
  return undefined
}
