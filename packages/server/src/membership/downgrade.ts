import { ApiError } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../config/index.ts'
import type { ProposedRequest } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { type PeerVersionsParts, peerVersions } from './peer-versions.ts'
import {
  type Version,
  clusterVersionText,
  compareMinors,
  downgradeTarget,
  knownVersion,
  parseVersion,
} from './version.ts'

export interface DowngradeParts extends PeerVersionsParts {
  readonly loop: Pick<RaftLoop, 'isLeader' | 'catchUp'>
  readonly proposer: { proposeAndWait(request: ProposedRequest): Promise<unknown> }
  readonly config: Pick<ServerConfig, 'downgradeCheckIntervalMs'>
  readonly clock: Clock
}

/**
 * Downgrades the cluster by one minor version. A downgrade lasts until every member reports the target version or an
 * operator cancels it.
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
   *   `downgradeInProcess`, and the errors of a linearizable read
   */
  async validate(target: string): Promise<string> {
    const requested = parseTarget(target)
    await this.#parts.loop.catchUp()
    const { version, downgrade } = this.#parts.cluster
    if (version === undefined) throw new ApiError('clusterVersionUnavailable')
    const current = knownVersion(version)
    // Members older than this release would stop on the downgrade entry, so it is not proposed while any may be
    // present.
    const isTooOld = compareMinors(current, knownVersion(this.#parts.serverVersion)) < 0
    if (isTooOld || compareMinors(requested, downgradeTarget(current)) !== 0)
      throw new ApiError('invalidDowngradeTargetVersion')
    if (downgrade.enabled) throw new ApiError('downgradeInProcess')
    return version
  }

  /** Starts a downgrade. @returns the current cluster version @throws ApiError from `validate` or the proposal */
  async enable(target: string): Promise<string> {
    const { proposer, logger } = this.#parts
    try {
      await this.validate(target)
      const ver = clusterVersionText(parseTarget(target))
      await proposer.proposeAndWait({ downgradeInfoSet: { enabled: true, ver } })
    } catch (error) {
      logger.warn('reject downgrade request', { error: messageOf(error) })
      throw error
    }
    return this.#parts.cluster.version ?? ''
  }

  /** Cancels a downgrade. @returns the current cluster version @throws ApiError `noInflightDowngrade` */
  async cancel(): Promise<string> {
    const { cluster, loop, proposer } = this.#parts
    await loop.catchUp()
    if (!cluster.downgrade.enabled) throw new ApiError('noInflightDowngrade')
    await proposer.proposeAndWait({ downgradeInfoSet: { enabled: false } })
    return cluster.version ?? ''
  }

  /** On the leader, completes a downgrade once every member reports the target cluster version. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, cluster, loop, config, logger } = this.#parts
    const { downgradeCheckIntervalMs: intervalMs } = config
    if (intervalMs <= 0) return
    while (await clock.sleep(intervalMs, signal)) {
      if (!loop.isLeader || !cluster.downgrade.enabled) continue
      const target = cluster.downgrade.targetVersion
      const versions = await peerVersions(this.#parts)
      if (!versions.every((version) => version?.cluster === target)) continue
      logger.info('the cluster has been downgraded', { 'cluster-version': target })
      try {
        await this.cancel()
      } catch (error) {
        logger.warn('failed to cancel downgrade', { error: messageOf(error) })
      }
    }
  }
}

function parseTarget(text: string): Version {
  const version = parseVersion(text) ?? parseVersion(`${text}.0`)
  if (version === undefined) throw new ApiError('wrongDowngradeVersionFormat')
  return version
}
