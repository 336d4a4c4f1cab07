import type { IncomingMessage, ServerResponse } from 'node:http'
import { ApiError } from '@etcd-ts/api'
import { type BackendError, writeConsistentIndex } from '@etcd-ts/backend'
import { type MemberLock, hasMark } from '@etcd-ts/data-dir'
import type { ServiceTable } from '@etcd-ts/grpc'
import type { MvccStore } from '@etcd-ts/mvcc'
import { isDiskFull, messageOf } from '@etcd-ts/platform'
import { addChecksums } from '../storage/bootstrap/add-checksums.ts'
import { checkNoOldLog } from '../storage/bootstrap/old-log.ts'
import { type StorageSource, openStorage } from '../storage/bootstrap/open-storage.ts'
import { during } from '../storage/bootstrap/start-failure.ts'
import { runAutoCompaction } from '../state-machine/compactor/auto-compaction.ts'
import type { ServerConfig } from '../common/config/index.ts'
import { LeaseClock } from '../state-machine/lease/lease-clock.ts'
import { openLessor } from '../state-machine/lease/open-lessor.ts'
import type { Cluster } from '../consensus/membership/cluster.ts'
import { cancelledBy } from '../consensus/membership/peer-http.ts'
import { wantedOf } from '../consensus/membership/wanted.ts'
import { peerEndpoints, tokenDigestOf } from '../transport/peer/endpoints.ts'
import { advanceFirstElection } from '../consensus/raft/first-election.ts'
import { Tasks } from '../consensus/raft/tasks.ts'
import { timingOf } from '../consensus/raft/timeouts.ts'
import { WaitingWrites } from '../consensus/raft/waiting-writes.ts'
import { startPurge } from '../storage/snapshots/purge.ts'
import { debugVars, fillFromMember } from './monitoring.ts'
import type { MemberPorts } from './member-ports.ts'
import { memberServices } from './member-services.ts'
import { openStore } from './open-store.ts'
import { type MemberParts, assembleParts } from './parts.ts'
import { publish } from './publication.ts'
import { enableAuth, keepAuthEnabled } from './required-auth.ts'

/** Interval at which auth tokens are saved. A crash loses at most the tokens issued during one interval. */
const SAVE_TOKENS_MS = 10_000

const QUORUM_CHECK_MS = 20

/**
 * One cluster member: storage, Raft, state machine and services. It owns no listeners.
 *
 * Its supervisor calls `open`, `start`, `join` and `stop`. All of it runs on one thread.
 */
export class Member {
  readonly parts: MemberParts
  readonly services: ServiceTable
  readonly #peerEndpoints: ReturnType<typeof peerEndpoints>

  private constructor(parts: MemberParts) {
    this.parts = parts
    this.services = memberServices(parts)
    this.#peerEndpoints = peerEndpoints({
      ...parts,
      tokenDigest: tokenDigestOf(parts.config),
      wantedOf: (nameDigest, id) => wantedOf(parts, nameDigest, id),
      isInDoubt: () => parts.alarms.isCorrupt(parts.memberId) || hasMark(parts.backend, 'stateInDoubt'),
    })
    parts.tasks.onFailure = () => this.#abandon()
    parts.backend.setCommitHook(() => {
      const { consistentIndex: index, consistentTerm: term } = parts.applier
      writeConsistentIndex(parts.backend, { index, term })
      return parts.alarmOrigins.save(index)
    })
  }

  get id(): bigint {
    return this.parts.memberId
  }

  get cluster(): Cluster {
    return this.parts.cluster
  }

  get store(): MvccStore {
    return this.parts.store
  }

  /** Refreshes the metrics that mirror this member's state. */
  fillMetrics(): void {
    fillFromMember(this.parts)
  }

  debugVars(): Readonly<Record<string, unknown>> {
    return debugVars(this.parts.raft)
  }

  /**
   * Opens or creates the data directory and restores the state. No requests are served yet.
   *
   * @throws if the directory is corrupt, belongs to another cluster or conflicts with the configuration
   */
  static async open(
    config: ServerConfig,
    ports: MemberPorts,
    lock: MemberLock,
    from: StorageSource,
  ): Promise<Member> {
    const tasks = new Tasks(ports.clock, (error) => ports.fatal(error))
    const endOfWaits = ports.waitsForRoom === false ? AbortSignal.abort() : tasks.signal
    const waits = {
      dataWrites: new WaitingWrites(ports, endOfWaits),
      walWrites: new WaitingWrites(ports, endOfWaits),
    }
    let member: Member | undefined
    const failures = {
      writeFailed: (error: Error) => tasks.fail(error),
      // Until the member exists, the error that is thrown ends the start.
      foundCorrupt: (error: BackendError) => member?.parts.selfHealing.foundCorrupt(error),
    }
    const storage = await during('storage', () =>
      openStorage(config, { ...ports, ...waits, ...failures }, lock, from),
    )
    try {
      const leaseClock = new LeaseClock(ports.clock, timingOf(config).stallMs / 2)
      const lessor = during('storage', () =>
        openLessor(config, { ...ports, clock: leaseClock, backend: storage.backend }),
      )
      const store = await during('storage', () =>
        openStore(config, { ...ports, backend: storage.backend, lessor, tasks }),
      )
      during('storage', () => checkNoOldLog(config, storage, store.revision, ports.disk))
      await during('storage', () => addChecksums({ ...ports, ...storage }))
      // `stop` waits for the tasks, which must not be left waiting for a silent peer.
      const peerHttp = cancelledBy(tasks.signal, ports.peerHttp)
      const opened = new Member(
        assembleParts(
          { ...ports, peerHttp },
          { config, storage, store, lessor, leaseClock, tasks, ...waits },
        ),
      )
      await during('storage', () => opened.parts.bootstrapRecord.load())
      member = opened
      return member
    } catch (error) {
      await storage.close()
      throw error
    }
  }

  /** Starts Raft and the background tasks. */
  async start(): Promise<void> {
    const { parts } = this
    const { config, cluster, storage, tasks, loop, transport, versionGate } = parts
    const { signal } = tasks
    if (cluster.version !== undefined) versionGate.set(cluster.version)
    const { takeover } = storage
    try {
      if (config.features.InitialCorruptCheck && storage.isRestart)
        await during('corruptionCheck', () => parts.corruptionChecks.initialCheck())
      if (takeover !== undefined && !tasks.isStopped)
        await during('storage', () => takeover.complete(parts.backend, parts.wal, storage.hardState))
    } catch (error) {
      await takeover?.discard()
      throw error
    }
    if (!tasks.isStopped) await during('storage', () => parts.bootstrapRecord.save())
    if (tasks.isStopped) return
    for (const { id, peerUrls } of storage.remotes) transport.addRemote(id, peerUrls)
    for (const { id, peerUrls } of cluster.othersThan(this.id)) transport.addPeer(id, peerUrls)
    loop.start(parts)
    tasks.every(parts.spaceCheckMs, () => parts.diskGuard.measure())
    parts.selfHealing.start()
    startPurge(parts)
    parts.history.start()
    parts.leaseExpiry.start()
    parts.v2Expiry.start()
    tasks.every(SAVE_TOKENS_MS, () => void parts.tokens.save())
    if (config.initialElectionTickAdvance) tasks.track(advanceFirstElection(parts, signal))
    tasks.track(parts.versionMonitor.run(signal))
    tasks.track(parts.downgrades.run(signal))
    tasks.track(parts.corruptionChecks.run(signal))
  }

  /** Resolves once this member has published its attributes and the cluster version is known, or has been stopped. */
  async join(): Promise<void> {
    const { parts } = this
    const { config, tasks } = parts
    const { signal } = tasks
    await publish(parts, signal)
    await parts.storageVersion.start(parts.snapshots)
    if (config.requireAuth) {
      await enableAuth(parts, signal)
      tasks.track(keepAuthEnabled(parts, signal))
    }
    if (tasks.isStopped) return
    parts.versionMonitor.warnIfAboveMax()
    // Persist the cluster id before serving clients, so that a restart can detect a WAL from another cluster.
    await parts.backend.commit()
    tasks.track(runAutoCompaction(config.autoCompaction, parts, signal))
    parts.prefixQuotas?.warnAtStart()
    if (config.quotaWarnings) tasks.every(parts.spaceCheckMs, () => parts.spaceWarnings.check())
    parts.selfHealing.joined()
  }

  /** Serves a request to a peer URL: Raft traffic or another peer endpoint. @returns false for an unknown path */
  handlePeerRequest(request: IncomingMessage, response: ServerResponse): boolean {
    if (this.parts.transport.handle(request, response)) return true
    if (!this.parts.tasks.isStopped)
      return (
        this.parts.selfHealing.handlePeerRequest(request, response) || this.#peerEndpoints(request, response)
      )
    // The peer listeners outlive the backend, which these endpoints read.
    response.destroy()
    return true
  }

  /**
   * Transfers leadership, then closes the long-lived client streams and rejects new ones. The order matters: a client
   * that fails over to another member should find a leader there.
   */
  async endStreams(): Promise<void> {
    if (!this.parts.tasks.isStopped) await this.parts.leaderTransfer.onStop()
    this.parts.streams.end()
  }

  /**
   * Until `signal` aborts, fails pending proposals and reads whenever no quorum is reachable. When a whole cluster
   * shuts down, its last members would otherwise wait for responses that can no longer arrive.
   */
  async failWithoutQuorum(signal: AbortSignal): Promise<void> {
    const { memberId, cluster, transport, loop, clock } = this.parts
    const isReachable = ({ id }: { readonly id: bigint }): boolean =>
      id === memberId || transport.activeSinceMs(id) !== undefined
    do {
      const voters = cluster.voters()
      if (voters.filter(isReachable).length <= voters.length / 2) loop.rejectAll(new ApiError('stopped'))
    } while (await clock.sleep(QUORUM_CHECK_MS, signal))
  }

  /** Stops serving, flushes buffered writes and closes the files. */
  async stop(): Promise<void> {
    const { tasks, loop, streams, watches, lessor, transport, snapshots, logger } = this.parts
    tasks.stop()
    loop.stop()
    streams.end()
    watches.stop()
    lessor.demote()
    await transport.stop()
    loop.rejectAll(new ApiError('stopped'))
    await Promise.allSettled([tasks.settled(), loop.idle(), snapshots.idle()])
    try {
      await this.#closeFiles()
    } catch (error) {
      if (!isDiskFull(error)) throw error
      // Every acknowledged write is in the synced part of the WAL, which the next start replays.
      logger.warn('the disk is full; stopped without flushing', { error: messageOf(error) })
    }
  }

  async #closeFiles(): Promise<void> {
    const { loop, tokens, peerReleases, store, storage } = this.parts
    try {
      loop.saveCommit()
      await Promise.all([tokens.save(), peerReleases.saved])
      await store.close()
    } finally {
      await storage.close()
    }
  }

  /** Halts the Raft loop, the watchers and the backend immediately after a fatal error. */
  #abandon(): void {
    const { tasks, loop, watches, backend } = this.parts
    loop.stop()
    watches.stop()
    // The write buffer may hold a partially applied entry, so it must not reach the disk.
    tasks.track(backend.abandon().catch(() => undefined))
  }
}
