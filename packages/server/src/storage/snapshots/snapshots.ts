import { join } from 'node:path'
import { hexId, raftpb } from '@etcd-ts/api'
import type { Backend, DatabaseExport } from '@etcd-ts/backend'
import { holdsV2Data, receivedDatabaseName } from '@etcd-ts/data-dir'
import type { Clock, Disk } from '@etcd-ts/platform'
import {
  type DriverLog,
  type Entry,
  type Message,
  MessageType,
  type Raft,
  type Snapshot,
} from '@etcd-ts/raft'
import { encodeSnapshot } from '@etcd-ts/v2store'
import type { SnapshotStore, Wal } from '@etcd-ts/wal'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import { type Counters, measuredExport } from '../../common/metrics/index.ts'
import type { OutgoingFilter, SnapshotKeeper } from '../../consensus/raft/driven-parts.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import type { WaitingWrites } from '../../consensus/raft/waiting-writes.ts'
import { type DiscardedV2DataParts, saveDiscardedV2Data } from './discarded-v2-data.ts'
import { RecentLog } from './recent-log.ts'
import { type StateParts, installState } from './install-state.ts'
import { removeReceivedDatabases } from './received-database.ts'

const SENDING_MAX = 16
/** After a snapshot is sent, the log is not truncated for this long, so that the follower can catch up from it. */
const KEEP_LOG_AFTER_SENDING_MS = 30_000
/** A snapshot exceeds this size only if the v2 store holds many keys. */
const SMALL_BYTES = 1024 * 1024
/**
 * After a larger snapshot, a new segment triggers the next one only once the WAL has grown by this multiple of its
 * size.
 */
const LOG_PER_SNAPSHOT = 2

export interface SnapshotsParts extends StateParts, DiscardedV2DataParts {
  readonly snapshotDirectory: string
  readonly disk: Disk
  readonly snapshotStore: SnapshotStore
  readonly wal: Wal
  readonly dataWrites: Pick<WaitingWrites, 'retry'>
  readonly raft: Raft
  readonly log: DriverLog
  readonly backend: Backend
  readonly loop: RaftLoop
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly v2Barrier: OutgoingFilter
  /** Whether a majority has other data. A snapshot would then replace a follower's data with a second wrong copy. */
  readonly isDiverged: () => boolean
  readonly tasks: Tasks
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: Counters
  /** The index of the newest snapshot, or 0 if there is none. */
  readonly savedSnapshotIndex: number
  readonly config: Pick<ServerConfig, 'snapshotCount' | 'snapshotCatchupEntries'>
}

/**
 * Raft snapshots. A member takes them in order to truncate its log, sends them to followers that need truncated
 * entries, and installs those of the leader.
 *
 * A snapshot is a `.snap` file with the index, Raft configuration and membership. When sent, it is accompanied by the
 * database: as a stream of rows if the recipient accepts that, and otherwise as a bbolt file.
 */
export class Snapshots implements SnapshotKeeper {
  readonly #parts: SnapshotsParts
  #index: number
  /** A new WAL segment triggers a snapshot only once `wal.bytesWritten` has reached this value. */
  #worthwhileAtBytes = 0
  #taking: Promise<void> | undefined
  readonly #recentLog: RecentLog
  readonly #sendingTo = new Set<bigint>()
  #keepLogUntilMs = 0

  constructor(parts: SnapshotsParts) {
    this.#parts = parts
    this.#index = parts.savedSnapshotIndex
    this.#recentLog = new RecentLog(parts)
  }

  /** The index of the newest snapshot that is complete, whether taken or received. A restart may need its file. */
  get index(): number {
    return this.#index
  }

  /** Resolves when no snapshot is being taken. */
  async idle(): Promise<void> {
    await this.#taking
  }

  /** Takes a snapshot if one is due. */
  applied(last: Entry): void {
    this.#recentLog.applied(last, !this.#mayCutLog())
    if (this.#taking === undefined && this.#isDue(last)) this.#startTaking(last)
  }

  /**
   * Takes a snapshot of all applied entries, due or not. Afterwards neither a restart nor a new member replays them.
   */
  async takeNow(): Promise<void> {
    const { loop, log, tasks } = this.#parts
    await loop.betweenEntries(async () => {
      await this.#taking
      const index = loop.appliedIndex
      // The term is unknown if the leader's snapshot has just replaced the log, which serves as well.
      const term = log.termAt(index)
      if (index > this.#index && term !== undefined && !tasks.isStopped) this.#startTaking({ index, term })
    })
    await this.#taking
    // Without the first entry, a new member is sent a snapshot. Followers that lag can still catch up from the log.
    if (!tasks.isStopped) log.compact(1)
  }

  #startTaking(last: Pick<Entry, 'index' | 'term'>): void {
    this.#taking = this.#take(last)
      .catch((error: unknown) => this.#parts.tasks.fail(error))
      .finally(() => {
        this.#taking = undefined
      })
  }

  /**
   * A snapshot is due after `--snapshot-count` entries, or when the WAL starts a new segment: a restart replays every
   * segment since the last snapshot, and entries may be large.
   *
   * None is taken in term 1, whose entries add the initial members. A snapshot of only those marks a restored
   * cluster, whose log does not contain its keys.
   */
  #isDue({ index, term }: Entry): boolean {
    const { config, wal } = this.#parts
    if (term === 1) return false
    if (index - this.#index > config.snapshotCount) return true
    const hasNewSegment = this.#index < wal.segmentIndex && wal.segmentIndex <= index
    return hasNewSegment && wal.bytesWritten >= this.#worthwhileAtBytes
  }

  /** Takes a snapshot at an applied entry, so that the log before it can be truncated. */
  async #take({ index, term }: Pick<Entry, 'index' | 'term'>): Promise<void> {
    const { backend, wal, loop, logger, applier, clock, cluster } = this.#parts
    const { confState } = applier
    const { bytesWritten } = wal
    const startMs = clock.monotonicMs()
    const data = await this.#parts.scheduler.run(encodeSnapshot(cluster.v2.image()), {
      priority: 'background',
    })
    const encodingMs = clock.monotonicMs() - startMs
    // Raft ignores a received snapshot if the log has caught up in the meantime, which orphans its database.
    await removeReceivedDatabases(this.#parts.disk, this.#parts.snapshotDirectory, (other) => other > index)
    // The snapshot refers to the backend's state, so that state must be durable first.
    await backend.commit()
    await this.#saveFile({ data, metadata: { confState, index, term } }, encodingMs)
    // The hard state goes with the record, because a snapshot record counts only if its index is committed.
    wal.append(loop.writtenState, [], { index, term, confState })
    await wal.sync()
    wal.releaseTo(index)
    this.#index = index
    this.#worthwhileAtBytes = data.length <= SMALL_BYTES ? 0 : bytesWritten + LOG_PER_SNAPSHOT * data.length
    logger.info('saved snapshot', { 'snapshot-index': index })
    this.#recentLog.snapshotTaken(index, !this.#mayCutLog())
  }

  async #saveFile(snapshot: raftpb.SnapshotInit, encodingMs: number): Promise<void> {
    const { snapshotStore, dataWrites, clock, metrics } = this.#parts
    const startMs = clock.monotonicMs()
    await dataWrites.retry(() => snapshotStore.save(snapshot))
    const writingMs = clock.monotonicMs() - startMs
    metrics.snap.saveMarshallingSeconds.observe(encodingMs / 1000)
    metrics.snap.fsyncSeconds.observe(writingMs / 1000)
    metrics.snap.saveSeconds.observe((encodingMs + writingMs) / 1000)
  }

  /** False while a follower may still need the entries after a snapshot that it was sent. */
  #mayCutLog(): boolean {
    return this.#sendingTo.size === 0 && this.#parts.clock.monotonicMs() >= this.#keepLogUntilMs
  }

  /** Sends a follower the current state. */
  send(message: Message): void {
    const { loop } = this.#parts
    void this.#send(message).then((isDelivered) => loop.reportSnapshot(message.to, isDelivered))
  }

  deliver(to: bigint): Promise<boolean> {
    const { memberId: from, loop } = this.#parts
    return this.#send(raftpb.Message.create({ type: MessageType.MsgSnap, from, to, term: loop.term }))
  }

  /** @returns whether the recipient has stored the snapshot */
  async #send(message: Message): Promise<boolean> {
    const { applier, loop, clock, v2Barrier, isDiverged } = this.#parts
    const { to } = message
    const isBehind = loop.appliedIndex < applier.replayIndex
    if (isBehind || this.#sendingTo.has(to) || this.#sendingTo.size >= SENDING_MAX) return false
    if (isDiverged() || !v2Barrier.passes(message)) return false
    this.#sendingTo.add(to)
    const isDelivered = await this.#sendState(message)
    this.#sendingTo.delete(to)
    this.#keepLogUntilMs = clock.monotonicMs() + KEEP_LOG_AFTER_SENDING_MS
    return isDelivered
  }

  async #sendState(message: Message): Promise<boolean> {
    const { applier, cluster, logger, scheduler, transport } = this.#parts
    const { confState, consistentIndex: index, consistentTerm: term } = applier
    try {
      applier.storeMembership()
      // Both capture their state synchronously, so they match although encoding takes time.
      const [data, database] = await Promise.all([
        scheduler.run(encodeSnapshot(cluster.v2.image()), { priority: 'raft' }),
        measuredExport(this.#parts, this.#exportFor(message.to)),
      ])
      const snapshot: Snapshot = { data, metadata: { confState, index, term } }
      return await transport.sendSnapshot({ ...message, snapshot }, database)
    } catch (error) {
      logger.warn('failed to read the state for a snapshot', { to: hexId(message.to), error: String(error) })
      return false
    }
  }

  #exportFor(id: bigint): Promise<DatabaseExport> {
    const { backend, peerReleases } = this.#parts
    const options = { lendsChunks: true }
    return peerReleases.releaseOf(id)?.acceptsRows === true
      ? backend.exportRows(options)
      : backend.exportBbolt(options)
  }

  /** Makes the file of a received snapshot durable. */
  async save({ data, metadata }: Snapshot): Promise<void> {
    await this.#taking
    await this.#saveFile({ ...(data === undefined ? {} : { data }), metadata }, 0)
  }

  /** Replaces the member's state with a received snapshot, which the WAL already records. */
  async install(snapshot: Snapshot): Promise<void> {
    const { snapshotDirectory, disk, logger, wal, memberId, loop, metrics, cluster, dataWrites } = this.#parts
    const { index } = snapshot.metadata
    logger.info('applying snapshot', {
      'current-applied-index': loop.appliedIndex,
      'incoming-leader-snapshot-index': index,
    })
    metrics.server.snapshotApplyInProgress = true
    const v2Data = holdsV2Data(cluster.v2) ? cluster.v2.image() : undefined
    const path = join(snapshotDirectory, receivedDatabaseName(index))
    // Only opening and renaming the file take room, and both precede the swap.
    await dataWrites.retry(() => installState(this.#parts, path, snapshot))
    if (v2Data !== undefined && !holdsV2Data(cluster.v2))
      await dataWrites.retry(() => saveDiscardedV2Data(this.#parts, v2Data))
    metrics.server.snapshotApplyInProgress = false
    this.#index = index
    wal.releaseTo(index)
    // Databases of older snapshots that Raft ignored may remain.
    await removeReceivedDatabases(disk, snapshotDirectory, (other) => other > index)
    logger.info('applied snapshot', { 'local-member-id': hexId(memberId), 'snapshot-index': index })
  }
}
