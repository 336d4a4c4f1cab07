import { ApiError, type Version, parseVersion } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { ProposedRequest } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import {
  type PeerVersion,
  type PeerVersionsParts,
  isEtcd35,
  isEtcdBefore,
  peerVersions,
} from './peer-versions.ts'
import {
  clusterVersionText,
  compareMinors,
  downgradeTarget,
  isAtLeast,
  knownVersion,
  shortVersion,
} from '../../common/compat/version.ts'

export interface DowngradeParts extends PeerVersionsParts {
  readonly loop: Pick<RaftLoop, 'isLeader' | 'catchUp'>
  readonly proposer: { proposeAndWait(request: ProposedRequest): Promise<unknown> }
  readonly config: Pick<ServerConfig, 'downgradeCheckIntervalMs'>
  readonly clock: Clock
}

/**
 * Downgrades the cluster by one minor version. A downgrade lasts until every member announces at most the target release,
 * or an operator cancels it. Meanwhile `ClusterVersionMonitor` lowers the cluster version.
 */
export class Downgrades {
  readonly #parts: DowngradeParts

  constructor(parts: DowngradeParts) {
    this.#parts = parts
  }

  /**
   * Checks that a downgrade to `target` (`X.Y` or `X.Y.Z`) can start.
   *
   * @returns the current cluster version
   * @throws ApiError `wrongDowngradeVersionFormat`, `clusterVersionUnavailable`, `invalidDowngradeTargetVersion`,
   *   `downgradeInProcess`, `notCapable` for 3.4 while a member may run etcd 3.5, and the errors of a linearizable read
   */
  async validate(target: string): Promise<string> {
    const requested = parseTarget(target)
    const { cluster, loop, logger } = this.#parts
    await loop.catchUp()
    const { version, downgrade } = cluster
    if (version === undefined) throw new ApiError('clusterVersionUnavailable')
    // etcd 3.4 panics on the downgrade entry, so it is not proposed while such a member may be present.
    if (
      !cluster.rules.hasClusterEntries ||
      compareMinors(requested, downgradeTarget(knownVersion(version))) !== 0
    )
      throw new ApiError('invalidDowngradeTargetVersion')
    if (downgrade.enabled) throw new ApiError('downgradeInProcess')
    // During a downgrade to 3.4, etcd 3.5 exits when the version falls, and at every start.
    if (requested.minor < 5 && (await peerVersions(this.#parts)).some(mayBeEtcd35)) {
      logger.warn('cannot downgrade to 3.4 while a member runs etcd 3.5 or is unreachable', {
        advice: 'restart the etcd-ts members with --cluster-version-max=3.4 instead',
      })
      throw new ApiError('notCapable')
    }
    return responseVersion(version)
  }

  /** Starts a downgrade. @returns the cluster version before it @throws ApiError from `validate` or the proposal */
  async enable(target: string): Promise<string> {
    const { proposer, logger } = this.#parts
    try {
      const version = await this.validate(target)
      const ver = clusterVersionText(parseTarget(target))
      await proposer.proposeAndWait({ downgradeInfoSet: { enabled: true, ver } })
      return version
    } catch (error) {
      logger.warn('reject downgrade request', { error: messageOf(error) })
      throw error
    }
  }

  /**
   * Cancels the downgrade, if there is one.
   *
   * @returns the current cluster version
   * @throws ApiError `notCapable` while a member may run etcd 3.4, and the errors of a linearizable read or a proposal
   */
  async cancel(): Promise<string> {
    const { cluster, loop, proposer, logger } = this.#parts
    await loop.catchUp()
    const version = cluster.version ?? ''
    if (!cluster.downgrade.enabled) return responseVersion(version)
    if (!cluster.rules.hasClusterEntries && (await peerVersions(this.#parts)).some(mayBeEtcd34)) {
      logger.warn('cannot cancel the downgrade while a member runs etcd 3.4 or is unreachable')
      throw new ApiError('notCapable')
    }
    await proposer.proposeAndWait({ downgradeInfoSet: { enabled: false } })
    return responseVersion(version)
  }

  /** On the leader, completes a downgrade once no member announces more than the target release. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, cluster, loop, config, logger } = this.#parts
    const { downgradeCheckIntervalMs: intervalMs } = config
    if (intervalMs <= 0) return
    while (await clock.sleep(intervalMs, signal)) {
      const { enabled, targetVersion: target } = cluster.downgrade
      if (!loop.isLeader || !enabled || cluster.version !== target) continue
      const peers = await peerVersions(this.#parts)
      if (peers.some(mayBeEtcd34) || !peers.every((peer) => announcesAtMost(peer, target))) continue
      logger.info('the cluster has been downgraded', { 'cluster-version': target })
      try {
        await this.cancel()
      } catch (error) {
        logger.warn('failed to cancel downgrade', { error: messageOf(error) })
      }
    }
  }
}

function mayBeEtcd34(peer: PeerVersion | undefined): boolean {
  return peer === undefined || isEtcdBefore(peer, 5)
}

function mayBeEtcd35(peer: PeerVersion | undefined): boolean {
  return peer === undefined || isEtcd35(peer)
}

function announcesAtMost(peer: PeerVersion | undefined, clusterVersion: string): boolean {
  const release = peer && parseVersion(peer.server)
  return release !== undefined && compareMinors(release, knownVersion(clusterVersion)) <= 0
}

/** A cluster version as the release of that version reports it: `3.5.0`, but `3.6`. */
function responseVersion(clusterVersion: string): string {
  return isAtLeast(clusterVersion, 6) ? shortVersion(clusterVersion) : clusterVersion
}

function parseTarget(text: string): Version {
  const version = parseVersion(text) ?? parseVersion(`${text}.0`)
  if (version === undefined) throw new ApiError('wrongDowngradeVersionFormat')
  return version
}
