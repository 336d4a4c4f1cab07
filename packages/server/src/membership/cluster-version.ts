import { ApiError, hexId } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import { MIN_CLUSTER_VERSION, type ServerConfig } from '../config/index.ts'
import type { Logger } from '../log/index.ts'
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
 * Keeps the cluster version at the lowest server version among the members, capped by `clusterVersionMax`. The leader
 * polls the members periodically and at the start of its term.
 */
export class ClusterVersionMonitor {
  readonly #parts: ClusterVersionParts
  #wake = new AbortController()
  #isTermNew = false

  constructor(parts: ClusterVersionParts) {
    this.#parts = parts
  }

  /** Called when the first entry of a term is applied, so that a new leader polls immediately. */
  termStarted(): void {
    this.#isTermNew = true
    this.#wake.abort()
  }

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

  /** The highest cluster version that all members support, or undefined if any member's version is unknown. */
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
   * Whether the transition is valid: an upgrade within a major version, or a downgrade by exactly one minor version.
   * A cluster version above this server's own occurs only when a sole member has taken over a newer release's data,
   * and may be lowered in one step.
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

/** Delays serving clients until the cluster version is known. */
export class VersionGate {
  readonly #logger: Logger
  #version: string | undefined
  #opened: (() => void) | undefined

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Opens the gate. Idempotent: called whenever the version is loaded or applied, even if it is unchanged. */
  set(version: string): void {
    if (this.#version === version) return
    this.#version = version
    this.#logger.info('enabled capabilities for version', { 'cluster-version': version.replace(/\.0$/, '') })
    this.#opened?.()
  }

  /** Resolves once the version is known or `signal` aborts. */
  async opened(signal: AbortSignal): Promise<void> {
    if (this.#version !== undefined || signal.aborted) return
    await new Promise<void>((resolve) => {
      this.#opened = resolve
      signal.addEventListener('abort', () => resolve(), { once: true })
    })
  }
}
