import { ApiError, hexId, type Version, parseVersion } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import { MIN_CLUSTER_VERSION, type ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import {
  type PeerVersion,
  type PeerVersionsParts,
  isEtcd35,
  needsV2Form,
  peerVersions,
} from './peer-versions.ts'
import {
  clusterVersionText,
  compareMinors,
  compareVersions,
  downgradeTarget,
  isAtLeast,
  knownVersion,
  shortVersion,
} from '../../common/compat/version.ts'

export interface ClusterVersionParts extends PeerVersionsParts {
  /** This server's release, `X.Y.Z`. */
  readonly serverVersion: string
  readonly loop: Pick<RaftLoop, 'leadsIn'>
  readonly proposer: Pick<Proposer, 'putV2' | 'proposeAsLeader'>
  readonly clock: Clock
  readonly config: Pick<ServerConfig, 'clusterVersionMax'>
}

type Peers = readonly (PeerVersion | undefined)[]

const INTERVAL_MS = 4000
const VERSION_PATH = '/0/version'
/** Without `--cluster-version-max`, the cluster version rises no higher, so that etcd 3.5 can still join. */
const DEFAULT_MAX = knownVersion('3.5.0')

/**
 * On the leader, decides the cluster version from the releases that the members announce. It polls them periodically,
 * at the start of its term, and when a downgrade starts or ends.
 *
 * @see docs/internals/decisions/0024-cluster-version.md
 */
export class ClusterVersionMonitor {
  readonly #parts: ClusterVersionParts
  #wake = new AbortController()
  /** The latest term whose first entry has been applied. Before that, the version in memory may be a replayed one. */
  #term = 0
  /** The version to which the cluster returns if the current downgrade is cancelled. */
  #beforeDowngrade: Version | undefined

  constructor(parts: ClusterVersionParts) {
    this.#parts = parts
  }

  /** Called when the first entry of a term is applied. */
  termStarted(term: number): void {
    this.#term = term
    this.checkNow()
  }

  checkNow(): void {
    this.#wake.abort()
  }

  /** Warns if `--cluster-version-max` is below a cluster version that only a downgrade can lower. */
  warnIfAboveMax(): void {
    const { cluster, announcedVersion, logger } = this.#parts
    const { version } = cluster
    if (version === undefined || !isAtLeast(version, 6)) return
    if (isAtLeast(announcedVersion, knownVersion(version).minor)) return
    logger.warn('the cluster version is above --cluster-version-max; use "etcdctl downgrade" to lower it', {
      'cluster-version': shortVersion(version),
    })
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, loop } = this.#parts
    const stop = (): void => this.#wake.abort()
    signal.addEventListener('abort', stop)
    while (!signal.aborted) {
      await clock.sleep(INTERVAL_MS, this.#wake.signal)
      this.#wake = new AbortController()
      if (signal.aborted) break
      if (loop.leadsIn(this.#term)) await this.#check(this.#term)
      else this.#beforeDowngrade = undefined
    }
    signal.removeEventListener('abort', stop)
  }

  async #check(term: number): Promise<void> {
    const { cluster, loop } = this.#parts
    const peers = await peerVersions(this.#parts)
    if (!loop.leadsIn(term)) return
    const next = this.#decide(peers)
    if (next !== undefined && clusterVersionText(next) !== cluster.version)
      await this.#propose(term, clusterVersionText(next), peers)
  }

  /** @returns the version that the cluster should have, or undefined to leave it as it is */
  #decide(peers: Peers): Version | undefined {
    const { cluster } = this.#parts
    const lowest = this.#lowest(peers)
    if (cluster.version === undefined)
      return lowest === undefined ? knownVersion(MIN_CLUSTER_VERSION) : this.#capped(lowest, DEFAULT_MAX)
    if (cluster.downgrade.enabled) return this.#decideDowngrade(lowest, peers)
    if (lowest === undefined) return undefined
    const current = knownVersion(cluster.version)
    if (compareMinors(current, lowest) < 0 && current.major === lowest.major) {
      const next = this.#capped(lowest, this.#beforeDowngrade ?? current)
      if (compareMinors(current, next) < 0) return next
    }
    this.#beforeDowngrade = undefined
    // Up to 3.5, the version also falls without a downgrade, by one minor release.
    const mayFall = !isAtLeast(cluster.version, 6) && compareMinors(downgradeTarget(current), lowest) === 0
    return mayFall ? lowest : undefined
  }

  #decideDowngrade(lowest: Version | undefined, peers: Peers): Version | undefined {
    const target = knownVersion(this.#parts.cluster.downgrade.targetVersion)
    this.#beforeDowngrade = { ...target, minor: target.minor + 1 }
    if (lowest === undefined) return undefined
    // etcd 3.5 exits when the version changes during a downgrade to 3.4.
    return target.minor < 5 && peers.some(isEtcd35) ? undefined : target
  }

  /** `--cluster-version-max` needs no cap here: this member announces it, so `lowest` cannot exceed it. */
  #capped(lowest: Version, had: Version): Version {
    if (this.#parts.config.clusterVersionMax !== '') return lowest
    const cap = compareMinors(had, DEFAULT_MAX) > 0 ? had : DEFAULT_MAX
    return compareMinors(lowest, cap) < 0 ? lowest : cap
  }

  /** The lowest release that a member announces, or undefined if any member's is unknown. */
  #lowest(peers: Peers): Version | undefined {
    const { serverVersion, logger } = this.#parts
    const own = knownVersion(serverVersion)
    let lowest: Version | undefined
    for (const peer of peers) {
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
    return lowest
  }

  async #propose(term: number, version: string, peers: Peers): Promise<void> {
    const { cluster, proposer, logger } = this.#parts
    const isV2 = needsV2Form(version, peers)
    const api = isV2 ? 'v2' : 'v3'
    if (cluster.version === undefined)
      logger.info(`setting up initial cluster version using ${api} API`, { 'cluster-version': version })
    else logger.info(`updating cluster version using ${api} API`, { from: cluster.version, to: version })
    try {
      if (isV2) await proposer.putV2(VERSION_PATH, version)
      else await proposer.proposeAsLeader(term, { clusterVersionSet: { ver: version } })
      logger.info('cluster version is updated', { 'cluster-version': version })
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'stopped') return
      logger.warn('failed to update cluster version', { error: messageOf(error) })
    }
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
    this.#logger.info('enabled capabilities for version', { 'cluster-version': shortVersion(version) })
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
