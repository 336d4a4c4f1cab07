import { ApiError, hexId } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import { MIN_CLUSTER_VERSION, type ServerConfig } from '../config/index.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { type PeerVersion, type PeerVersionsParts, peerVersions } from './peer-versions.ts'
import {
  type Version,
  clusterVersionText,
  compareMinors,
  compareVersions,
  downgradeTarget,
  knownVersion,
  parseVersion,
} from './version.ts'

export interface ClusterVersionParts extends PeerVersionsParts {
  readonly loop: Pick<RaftLoop, 'isLeader'>
  readonly proposer: Pick<Proposer, 'putV2'>
  readonly clock: Clock
  readonly config: Pick<ServerConfig, 'clusterVersionMax'>
}

const INTERVAL_MS = 4000
const VERSION_PATH = '/0/version'

/**
 * Keeps the cluster's version at the lowest release of its members, or at a lower bound that was set. The leader asks them
 * every few seconds, and as soon as it may propose in its term.
 */
export class ClusterVersionMonitor {
  readonly #parts: ClusterVersionParts
  #wake = new AbortController()
  #isTermNew = false

  constructor(parts: ClusterVersionParts) {
    this.#parts = parts
  }

  /** The first entry of a term has been applied: a new leader asks the members at once. */
  termStarted(): void {
    this.#isTermNew = true
    this.#wake.abort()
  }

  /** Runs until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const stop = (): void => this.#wake.abort()
    signal.addEventListener('abort', stop)
    while (!signal.aborted) {
      if (!this.#isTermNew) await this.#parts.clock.sleep(INTERVAL_MS, this.#wake.signal)
      this.#isTermNew = false
      this.#wake = new AbortController()
      if (signal.aborted) break
      if (this.#parts.loop.isLeader) await this.#check()
    }
    signal.removeEventListener('abort', stop)
  }

  async #check(): Promise<void> {
    const { cluster, loop } = this.#parts
    const lowest = this.#lowest(await peerVersions(this.#parts))
    if (!loop.isLeader) return
    const { version } = cluster
    if (version === undefined) {
      await this.#propose(lowest === undefined ? MIN_CLUSTER_VERSION : clusterVersionText(lowest))
    } else if (lowest !== undefined && this.#mayFollow(knownVersion(version), lowest)) {
      await this.#propose(clusterVersionText(lowest))
    }
  }

  /** The version for all members; undefined when the release of one is unknown. */
  #lowest(versions: readonly (PeerVersion | undefined)[]): Version | undefined {
    const { serverVersion, logger } = this.#parts
    const own = knownVersion(serverVersion)
    let lowest: Version | undefined
    for (const peer of versions) {
      const version = peer === undefined ? undefined : parseVersion(peer.server)
      if (peer === undefined || version === undefined) return undefined
      if (compareVersions(own, version) < 0) {
        logger.warn('leader found higher-versioned member', {
          'local-member-version': serverVersion,
          'remote-member-id': hexId(peer.memberId),
          'remote-member-version': peer.server,
        })
      }
      if (lowest === undefined || compareVersions(version, lowest) < 0) lowest = version
    }
    const max = this.#parts.config.clusterVersionMax
    if (lowest === undefined || max === '') return lowest
    return compareMinors(knownVersion(max), lowest) < 0 ? knownVersion(max) : lowest
  }

  async #propose(version: string): Promise<void> {
    const { cluster, proposer, logger } = this.#parts
    if (cluster.version === undefined)
      logger.info('setting up initial cluster version using v2 API', { 'cluster-version': version })
    else logger.info('updating cluster version using v2 API', { from: cluster.version, to: version })
    try {
      await proposer.putV2(VERSION_PATH, version)
      logger.info('cluster version is updated', { 'cluster-version': version })
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'stopped') return
      logger.warn('failed to update cluster version', { error: messageOf(error) })
    }
  }

  /**
   * Whether one version may follow another: up within a major release, or down by exactly one minor release. Only a single
   * member that was taken over from a newer release finds a version above its own, and may go down to that at once.
   */
  #mayFollow(from: Version, to: Version): boolean {
    const order = compareMinors(from, to)
    return (
      (order < 0 && from.major === to.major) ||
      compareMinors(downgradeTarget(from), to) === 0 ||
      (order > 0 && compareMinors(from, knownVersion(this.#parts.serverVersion)) > 0)
    )
  }
}
