import { COMPAT_CLUSTER_VERSION, hexId } from '@etcd-ts/api'
import { type Member } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import { MIN_CLUSTER_VERSION } from '../config/index.ts'
import { type VersionRequestOptions, versionOf } from '../membership/peer-versions.ts'
import {
  type Version,
  clusterVersionText,
  compareVersions,
  knownVersion,
  parseVersion,
} from '../membership/version.ts'

/**
 * Whether this member may join: at least one peer reports the cluster version, and none reports an incompatible one.
 * Unreachable peers are ignored. All peers are queried concurrently, so the wait is at most one timeout.
 *
 * @param members all members of the cluster, including this one
 */
export async function isCompatible(
  memberId: bigint,
  members: readonly Member[],
  question: VersionRequestOptions,
): Promise<boolean> {
  const { logger } = question
  const others = members.filter((member) => member.id !== memberId)
  const versions = await Promise.all(others.map((member) => versionOf(member, question)))
  const up = others.filter((_, index) => versions[index] !== undefined)
  const isDowngraded = hasQuorum(up, members) && (await isDowngrading(up, question))
  const { lowest, highest } = versionRange(isDowngraded)
  let isKnown = false
  for (const response of versions) {
    if (response === undefined) continue
    const fields = {
      'remote-member-id': hexId(response.memberId),
      'remote-member-cluster-version': response.cluster.slice(0, VERSION_LENGTH_MAX),
    }
    const version = parseVersion(response.cluster)
    if (version === undefined) {
      logger.warn('failed to parse cluster version of remote member', fields)
      continue
    }
    if (compareVersions(version, lowest) < 0) {
      logger.warn('cluster version of remote member is not compatible; too low', {
        ...fields,
        'minimum-cluster-version-supported': clusterVersionText(lowest),
      })
      return false
    }
    if (compareVersions(version, highest) > 0) {
      logger.warn('cluster version of remote member is not compatible; too high', {
        ...fields,
        'minimum-cluster-version-supported': clusterVersionText(lowest),
      })
      return false
    }
    isKnown = true
  }
  return isKnown
}

const VERSION_LENGTH_MAX = 64
const DOWNGRADE_MS_MAX = 3_000

/** The cluster versions that this member can join. A downgrading cluster is one minor version ahead of it. */
function versionRange(isDowngraded: boolean): { lowest: Version; highest: Version } {
  const own = knownVersion(COMPAT_CLUSTER_VERSION)
  if (!isDowngraded) return { lowest: knownVersion(MIN_CLUSTER_VERSION), highest: own }
  const above = { ...own, minor: own.minor + 1 }
  return { lowest: above, highest: above }
}

/** The downgrade query blocks without a quorum, for example while the cluster is waiting for this very member. */
function hasQuorum(up: readonly Member[], members: readonly Member[]): boolean {
  const votersIn = (list: readonly Member[]): number => list.filter((member) => !member.isLearner).length
  return votersIn(up) * 2 > votersIn(members)
}

/**
 * Queries all peers concurrently and takes the first response, because a downgrade is cluster-wide. Members before
 * 3.5 lack the route, so no response means no downgrade.
 */
async function isDowngrading(others: readonly Member[], question: VersionRequestOptions): Promise<boolean> {
  const requests = others.map((member) => fetchDowngradeEnabled(member, question))
  return Promise.any(requests).catch(() => false)
}

/** @throws Error if none of the member's peer URLs responds */
async function fetchDowngradeEnabled(
  { id, peerUrls }: Member,
  { peerHttp, logger, requestTimeoutMs }: VersionRequestOptions,
): Promise<boolean> {
  for (const peerUrl of peerUrls) {
    const url = `${peerUrl}/downgrade/enabled`
    try {
      const timeoutMs = Math.min(requestTimeoutMs, DOWNGRADE_MS_MAX)
      const { status, body } = await peerHttp.request({ url, timeoutMs })
      const text = status === 200 ? body.toString('latin1').trim() : ''
      if (text === 'true' || text === 'false') return text === 'true'
      throw new Error(
        status === 200 ? 'the response is neither true nor false' : `unexpected status ${status}`,
      )
    } catch (error) {
      logger.warn('failed to get downgrade enabled status', {
        address: url,
        'remote-member-id': hexId(id),
        error: messageOf(error),
      })
    }
  }
  throw new Error('the member did not respond')
}
