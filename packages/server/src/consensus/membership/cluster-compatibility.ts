import { COMPAT_CLUSTER_VERSION, hexId, parseVersion } from '@etcd-ts/api'
import { type Member } from '@etcd-ts/data-dir'
import { MIN_CLUSTER_VERSION } from '../../common/config/index.ts'
import { type VersionRequestOptions, versionOf } from './peer-versions.ts'
import { compareVersions, knownVersion } from '../../common/compat/version.ts'

const VERSION_LENGTH_MAX = 64

/**
 * A cluster is compatible if at least one peer reports a supported version, and none reports an unsupported one.
 * Unreachable peers are ignored. All peers are queried concurrently, so the wait is at most one timeout.
 *
 * @param members all members of the cluster, including this one
 */
export async function compatibilityOf(
  memberId: bigint,
  members: readonly Member[],
  question: VersionRequestOptions,
): Promise<'compatible' | 'incompatible' | 'undecided'> {
  const others = members.filter((member) => member.id !== memberId)
  const responses = await Promise.all(others.map((member) => versionOf(member, question)))
  const peers = responses.flatMap((peer) =>
    peer === undefined ? [] : { ...peer, kind: classify(peer.cluster) },
  )
  for (const peer of peers.filter(({ kind }) => kind === 'unsupported' || kind === 'invalid')) {
    question.logger.warn('a peer reports a cluster version that this member does not support', {
      'remote-member-id': hexId(peer.memberId),
      'remote-member-cluster-version': peer.cluster.slice(0, VERSION_LENGTH_MAX),
      'minimum-cluster-version-supported': MIN_CLUSTER_VERSION,
      'maximum-cluster-version-supported': COMPAT_CLUSTER_VERSION,
    })
  }
  const kinds = new Set(peers.map(({ kind }) => kind))
  if (kinds.has('unsupported')) return 'incompatible'
  if (kinds.has('supported')) return 'compatible'
  return kinds.has('undecided') ? 'undecided' : 'incompatible'
}

function classify(clusterVersion: string): 'supported' | 'unsupported' | 'undecided' | 'invalid' {
  const version = parseVersion(clusterVersion)
  if (version === undefined) return clusterVersion === 'not_decided' ? 'undecided' : 'invalid'
  const isInRange =
    compareVersions(knownVersion(MIN_CLUSTER_VERSION), version) <= 0 &&
    compareVersions(version, knownVersion(COMPAT_CLUSTER_VERSION)) <= 0
  return isInRange ? 'supported' : 'unsupported'
}
