import type { IncomingMessage, ServerResponse } from 'node:http'
import { ApiError } from '@etcd-ts/api'
import { writeConsistentIndex } from '@etcd-ts/backend'
import type { ServiceTable } from '@etcd-ts/grpc'
import type { MvccStore } from '@etcd-ts/mvcc'
import { openStorage } from '../bootstrap/open-storage.ts'
import { during } from '../bootstrap/start-failure.ts'
import { runAutoCompaction } from '../compactor/auto-compaction.ts'
import type { ServerConfig } from '../config/index.ts'
import { openLessor } from '../lease/open-lessor.ts'
import { becomeVoter } from '../membership/become-voter.ts'
import type { Cluster } from '../membership/cluster.ts'
import { peerEndpoints } from '../peer/endpoints.ts'
import { advanceFirstElection } from '../raft/first-election.ts'
import { Tasks } from '../raft/tasks.ts'
import { startPurge } from '../snapshots/purge.ts'
import { debugVars, fillFromMember } from './monitoring.ts'
import type { MemberPorts } from './member-ports.ts'
import { memberServices } from './member-services.ts'
import { openStore } from './open-store.ts'
import { type MemberParts, assembleParts } from './parts.ts'
import { publish } from './publication.ts'

/** What is signed in for longer outlives a crash, too. */
const SAVE_TOKENS_MS = 10_000

/** While the member stops, it looks so often whether the others are still there. */
const QUORUM_CHECK_MS = 20

/**
 * One member of a cluster: its storage, its Raft node, its state and the services over them; no sockets.
 *
 * `Member.open` restores the state, `run` joins the cluster, `stop` ends it. Everything between runs on one thread.
 */
export class Member {
  readonly parts: MemberParts
  readonly services: ServiceTable
  readonly #peerEndpoints: ReturnType<typeof peerEndpoints>

  private constructor(parts: MemberParts) {
    this.parts = parts
    this.services = memberServices(parts)
    this.#peerEndpoints = peerEndpoints(parts)
    parts.tasks.onFailure = () => this.#abandon()
    parts.backend.setCommitHook(() => {
      const { consistentIndex: index, consistentTerm: term } = parts.applier
      writeConsistentIndex(parts.backend, { index, term })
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

  /** Updates the counters that mirror this member's state. */
  fillMetrics(): void {
    fillFromMember(this.parts)
  }

  /** What `/debug/vars` shows. */
  debugVars(): Readonly<Record<string, unknown>> {
    return debugVars(this.parts.loop)
  }

  /**
   * Opens the data folder, or creates it, and restores the state. The member answers no one yet.
   *
   * @throws when the folder is in use, damaged, of another cluster, or contradicts the configuration
   */
  static async open(config: ServerConfig, ports: MemberPorts): Promise<Member> {
    const tasks = new Tasks(ports.clock, (error) => ports.fatal(error))
    const storage = await during('storage', () =>
      openStorage(config, { ...ports, writeFailed: (error) => tasks.fail(error) }),
    )
    try {
      const lessor = during('storage', () => openLessor(config, { ...ports, backend: storage.backend }))
      const store = await during('storage', () =>
        openStore(config, { ...ports, backend: storage.backend, lessor, tasks }),
      )
      return new Member(assembleParts(ports, { config, storage, store, lessor, tasks }))
    } catch (error) {
      await storage.close()
      throw error
    }
  }

  /** Joins the cluster: resolves once this member has published itself and the cluster has a version. */
  async run(): Promise<void> {
    const { parts } = this
    const { config, cluster, storage, tasks, loop, transport, versionGate } = parts
    const { signal } = tasks
    if (cluster.version !== undefined) versionGate.set(cluster.version)
    if (config.features.InitialCorruptCheck && storage.isRestart)
      await during('corruptionCheck', () => parts.corruptionChecks.initialCheck())
    for (const { id, peerUrls } of storage.remotes) transport.addRemote(id, peerUrls)
    for (const { id, peerUrls } of cluster.othersThan(this.id)) transport.addPeer(id, peerUrls)
    loop.start(parts)
    startPurge(parts)
    parts.leaseExpiry.start()
    parts.v2Expiry.start()
    tasks.every(SAVE_TOKENS_MS, () => parts.tokens.save())
    if (config.initialElectionTickAdvance) tasks.track(advanceFirstElection(parts, signal))
    tasks.track(parts.versionMonitor.run(signal))
    tasks.track(parts.downgrades.run(signal))
    tasks.track(parts.corruptionChecks.run(signal))
    tasks.track(parts.resync.run(signal))
    await publish(parts, signal)
    if (config.becomeVoter) tasks.track(becomeVoter(parts, signal))
    await versionGate.opened(signal)
    if (tasks.isStopped) return
    // Before the first client, the backend must name its cluster, so that a later start detects a log of another one.
    await parts.backend.commit()
    tasks.track(runAutoCompaction(config.autoCompaction, parts, signal))
  }

  /** Answers a request of another member: its Raft messages, and what else it asks. @returns false for an unknown path */
  handlePeerRequest(request: IncomingMessage, response: ServerResponse): boolean {
    return this.parts.transport.handle(request, response) || this.#peerEndpoints(request, response)
  }

  /**
   * Transfers leadership, then ends the streams of clients, which would not end by themselves, and accepts no new ones.
   * In this order, a client that goes on at another member finds a leader there.
   */
  async endStreams(): Promise<void> {
    if (!this.parts.tasks.isStopped) await this.parts.leaderTransfer.onStop()
    this.parts.streams.end()
  }

  /**
   * Until `signal` aborts, fails the calls that wait for a quorum whenever there is none. When a whole cluster stops, its last
   * members would otherwise wait for answers that can no longer come.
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

  /** Stops answering, writes what is buffered and closes the files. */
  async stop(): Promise<void> {
    const { tasks, loop, streams, watches, lessor, tokens, transport, snapshots, store, storage } = this.parts
    tasks.stop()
    loop.stop()
    streams.end()
    watches.stop()
    lessor.demote()
    await transport.stop()
    loop.rejectAll(new ApiError('stopped'))
    await Promise.allSettled([tasks.settled(), loop.idle(), snapshots.idle()])
    try {
      loop.saveCommit()
      tokens.save()
      await store.close()
    } finally {
      await storage.close()
    }
  }

  /** Ends at once what must not go on after a failure. */
  #abandon(): void {
    const { tasks, loop, watches, backend } = this.parts
    loop.stop()
    watches.stop()
    // The buffered writes may be half of an entry's effects, and must not reach the disk.
    tasks.track(backend.abandon().catch(() => undefined))
  }
}
