import { join } from 'node:path'
import { hexId } from '@etcd-ts/api'
import {
  type Backend,
  type BackendError,
  type BackendImporter,
  type ConsistentIndex,
  type LmdbBackendOptions,
  readConsistentIndex,
} from '@etcd-ts/backend'
import {
  type DataPaths,
  type Member,
  type MemberLock,
  type StoredLog,
  absenceOf,
  checkMatch,
  createLog,
  dataPaths,
  finishAdoption,
  forceNewCluster,
  lockDataDirectory,
  missingLog,
  openLog,
  pointOf,
  removeUnusedDatabase,
  receivedDatabaseName,
} from '@etcd-ts/data-dir'
import {
  type Clock,
  DirectoryInUseError,
  type Disk,
  type Scheduler,
  makeDurableDirectory,
} from '@etcd-ts/platform'
import { type Entry, type HardState, RaftLog, type SavedState, emptyConfState } from '@etcd-ts/raft'
import { SnapshotStore, type Wal, type WalOptions } from '@etcd-ts/wal'
import { BACKEND_PENDING_BYTES_MAX } from '../../state-machine/quota/space-alarm.ts'
import { ConfigError, type ServerConfig, systemErrorText } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Counters } from '../../common/metrics/index.ts'
import { Cluster, type ClusterOptions } from '../../consensus/membership/cluster.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import type { WaitingWrites } from '../../consensus/raft/waiting-writes.ts'
import { removeReceivedDatabases } from '../snapshots/received-database.ts'
import { wallNs } from '../../api/v2/wall-time.ts'
import type { Start } from './decide-start.ts'
import { checkIdentity } from './identity.ts'
import { absentDatabase, checkNoSnapshots, reportSkippedSnapshot } from './missing-files.ts'
import { Takeover } from './takeover.ts'

/** What the storage has completed since it was opened. */
export interface DiskWork {
  walSyncs: number
  /** The total duration of the database's commits. */
  commitMs: number
}

/** An open data directory, either existing or newly created. */
/** Its `SavedState` is from the latest snapshot and the WAL. */
export interface OpenStorage extends SavedState {
  readonly memberId: bigint
  readonly cluster: Cluster
  readonly isRestart: boolean
  /** The peers of a member that is joining. `cluster` does not contain them until their entries are applied. */
  readonly remotes: readonly Member[]
  readonly wal: Wal
  readonly snapshotStore: SnapshotStore
  /** The directory of the `.snap` files and received databases. */
  readonly snapshotDirectory: string
  /** Its parent, the `member` directory. */
  readonly memberDirectory: string
  readonly backend: Backend
  readonly diskWork: DiskWork
  /** The index of the snapshot that `log` continues from, or 0. */
  readonly snapshotIndex: number
  /** That of the WAL. It differs only for a `Replay`. */
  readonly savedSnapshotIndex: number
  readonly consistent: ConsistentIndex
  /** Set if the directory is still etcd's. The member must complete the takeover before it applies or sends anything. */
  readonly takeover: Takeover | undefined
  close(): Promise<void>
}

export interface StoragePorts {
  readonly disk: Disk
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly logger: Logger
  readonly metrics: Counters
  readonly walSegmentBytes?: number
  readonly openBackend: (options: LmdbBackendOptions) => Backend
  /** Converts etcd's bbolt database. */
  readonly importBackend: BackendImporter
  /** Asks the peers before a takeover, or if the flags differ from the stored identity. */
  readonly peerHttp: PeerHttp
  /** Cancels the wait for a locked data directory. */
  readonly stopSignal?: AbortSignal | undefined
  readonly dataWrites: Pick<WaitingWrites, 'retry'>
  readonly walWrites: Pick<WaitingWrites, 'retry'>
  /** Called after a failed backend write. The member must stop. */
  writeFailed(error: Error): void
  /** Called when the open backend finds corruption. */
  foundCorrupt(this: void, error: BackendError): void
}

const LOCK_RETRY_MS = 100

/** A restart without a database. The entries up to the WAL's snapshot take its place, and are kept only in memory. */
export interface Replay {
  readonly kind: 'replay'
  readonly entries: readonly Entry[]
}

/** The identity of a new member, or the kind of its existing files: ours or etcd's. */
export type StorageSource = Start | Replay | 'restart' | 'takeover'

/** Opens or fills the locked data directory. @throws WalError, BackendError or ConfigError if it cannot be used */
export async function openStorage(
  config: ServerConfig,
  ports: StoragePorts,
  lock: MemberLock,
  from: StorageSource,
): Promise<OpenStorage> {
  const paths = dataPaths(config.dataDir, config.walDir)
  const takeover = from === 'takeover' ? await Takeover.prepare(paths, ports, lock) : undefined
  try {
    return await openFiles(config, ports, lock, typeof from === 'string' ? undefined : from, takeover)
  } catch (error) {
    await takeover?.discard()
    throw error
  }
}

/**
 * Creates the data directory if it is missing, and locks it.
 *
 * Like etcd, waits for another process to release the directory, because a restart may overlap with the previous run.
 * Fails immediately if this process holds the lock, since waiting would deadlock.
 */
export async function lockStorage(
  paths: DataPaths,
  { disk, clock, logger, stopSignal }: Pick<StoragePorts, 'disk' | 'clock' | 'logger' | 'stopSignal'>,
): Promise<MemberLock> {
  try {
    makeDurableDirectory(disk, paths.snap)
  } catch (error) {
    const reason = `mkdir ${paths.dataDir}: ${systemErrorText(error)}`
    throw new ConfigError(`cannot access data directory: ${reason}`, { cause: error })
  }
  for (let isFirst = true; ; isFirst = false) {
    stopSignal?.throwIfAborted()
    try {
      return lockDataDirectory(disk, paths)
    } catch (error) {
      if (!(error instanceof DirectoryInUseError) || error.isOwn) throw error
      if (isFirst) {
        logger.warn('another process holds the data directory; waiting for it to exit', {
          path: error.path,
          error: error.message,
        })
      }
      await clock.sleep(LOCK_RETRY_MS)
    }
  }
}

async function openFiles(
  config: ServerConfig,
  ports: StoragePorts,
  lock: MemberLock,
  from: Start | Replay | undefined,
  takeover: Takeover | undefined,
): Promise<OpenStorage> {
  const { disk, clock, logger } = ports
  const paths = dataPaths(config.dataDir, config.walDir)
  const start = from?.kind === 'replay' ? undefined : from
  const hasLog = start === undefined
  if (!hasLog && !removeUnusedDatabase(paths, disk)) throw missingLog(paths)
  const snapshots = new SnapshotStore(disk, paths.snap, ports.scheduler)
  if (start?.kind === 'new') checkNoSnapshots(paths, disk)
  if (takeover === undefined) {
    snapshots.removeTemporaries()
    if (hasLog) await finishAdoption(paths, disk)
    lock.releaseDatabase()
  }
  let absent = hasLog ? absentDatabase(paths, disk) : undefined
  const diskWork = { walSyncs: 0, commitMs: 0 }
  const backend = openDatabase(config, ports, takeover?.database ?? paths.db, diskWork)
  let wal: Wal | undefined
  try {
    const { walFsyncSeconds, recentWalFsyncMs } = ports.metrics.disk
    const observe = (durationMs: number): void => {
      diskWork.walSyncs++
      walFsyncSeconds.observe(durationMs / 1000)
      recentWalFsyncMs.add(clock.monotonicMs(), durationMs)
    }
    const walOptions: WalOptions = {
      lock: lock.log,
      appliedIndex: readConsistentIndex(backend).index,
      onRepaired: (path, offset) =>
        logger.warn('repaired WAL; removed a write that was cut off', { path, offset }),
      syncs: {
        clock,
        observe,
        observeWrite: (durationMs) => ports.metrics.disk.walWriteSeconds.observe(durationMs / 1000),
      },
      retryWhileFull: ports.walWrites.retry,
      segmentBytes: ports.walSegmentBytes,
    }
    if (start !== undefined) {
      if (readConsistentIndex(backend).index > 0) throw missingLog(paths)
      const { memberId, clusterId, kind } = start
      const members = kind === 'new' ? start.members : []
      await createLog(disk, paths.wal, { memberId, clusterId, members }, walOptions)
    }
    const saved = takeover?.openLog(walOptions) ?? openLog(disk, paths, walOptions)
    wal = saved.wal
    await checkIdentity(config, saved, ports.peerHttp)
    const stored = from?.kind === 'replay' ? withoutSnapshot(saved, from) : saved
    const opened = restore(stored, { nowNs: () => wallNs(clock) })
    if (takeover === undefined) {
      const received = pendingDatabase(backend, opened.snapshotIndex, paths, disk)
      if (received !== undefined) {
        absent = undefined // even a failed installation may have put the only copy in its place
        logger.info('finishing the installation of a received snapshot', {
          'snapshot-index': opened.snapshotIndex,
          path: received,
        })
        await backend.install(received)
      }
      if (readConsistentIndex(backend).index === 0) absent?.checkRebuild(stored, logger)
      checkMatch(backend, stored, paths)
      // Only now: after a refusal, any of these files may be the best that is left.
      await removeReceivedDatabases(disk, paths.snap, (index) => index === opened.snapshotIndex)
      reportSkippedSnapshot(saved, snapshots, logger)
    }
    const consistent = readConsistentIndex(backend)
    let raftState = savedState(stored, consistent.index)
    if (config.forceNewCluster && hasLog)
      raftState = await makeNewCluster(opened, raftState, logger, takeover)
    await defragmentIfWorthwhile(config, backend, logger)
    logger.info(hasLog ? 'restarting local member' : 'starting local member', {
      'cluster-id': hexId(opened.cluster.id),
      'local-member-id': hexId(opened.memberId),
      'commit-index': raftState.hardState.commit,
    })
    return {
      ...opened,
      savedSnapshotIndex: saved.snapshotIndex,
      isRestart: hasLog,
      remotes: start?.kind === 'join' ? start.members.filter((member) => member.id !== opened.memberId) : [],
      snapshotStore: snapshots,
      snapshotDirectory: paths.snap,
      memberDirectory: paths.member,
      backend,
      diskWork,
      ...raftState,
      consistent,
      takeover,
      async close() {
        try {
          await takeover?.discard()
          await opened.wal.close()
        } finally {
          await backend.close()
        }
      },
    }
  } catch (error) {
    // The process goes on if the database can be repaired.
    await Promise.allSettled([wal?.close()])
    await backend.close()
    absent?.undoCreation()
    throw error
  }
}

function withoutSnapshot<Log extends StoredLog>(log: Log, { entries }: Replay): Log {
  const { index, term } = pointOf(log.snapshot)
  if (entries.length !== index || (entries.at(-1)?.term ?? 0) !== term)
    throw new Error(`the entries to replay do not end with the snapshot at ${index} of term ${term}`)
  return { ...log, snapshot: undefined, snapshotIndex: 0, entries: [...entries, ...log.entries] }
}

function openDatabase(config: ServerConfig, ports: StoragePorts, path: string, diskWork: DiskWork): Backend {
  return ports.openBackend({
    path,
    isSynced: !config.unsafeNoFsync,
    quotaBytes: config.quotaBackendBytes < 0 ? Infinity : config.quotaBackendBytes,
    clock: ports.clock,
    scheduler: ports.scheduler,
    batchIntervalMs: config.backendCommitIntervalMs,
    batchLimit: config.backendBatchLimit,
    pendingBytesMax: BACKEND_PENDING_BYTES_MAX,
    retryWhileFull: ports.dataWrites.retry,
    onCommitted: (durationMs) => {
      diskWork.commitMs += durationMs
      ports.metrics.disk.backendCommitSeconds.observe(durationMs / 1000)
    },
    // The store builds its index from all keys next.
    defersKeys: true,
    onCorrupt: ports.foundCorrupt,
    onWriteFailed: (error) => ports.writeFailed(error),
  })
}

interface OpenedLog {
  readonly memberId: bigint
  readonly cluster: Cluster
  readonly wal: Wal
  readonly snapshotIndex: number
}

/** Rebuilds `log` and the membership from the WAL. */
function restore(
  { wal, memberId, clusterId, snapshot, snapshotIndex }: StoredLog & { readonly wal: Wal },
  clusterOptions: ClusterOptions,
): OpenedLog {
  const cluster = new Cluster(clusterId, clusterOptions)
  if (snapshot !== undefined) cluster.restoreV2(snapshot.data ?? new Uint8Array())
  return { memberId, cluster, wal, snapshotIndex }
}

/** Returns the received database of the WAL's snapshot, if a crash kept it from replacing the current one. */
function pendingDatabase(
  backend: Backend,
  snapshotIndex: number,
  paths: DataPaths,
  disk: Disk,
): string | undefined {
  const received = join(paths.snap, receivedDatabaseName(snapshotIndex))
  const isPending =
    readConsistentIndex(backend).index < snapshotIndex && absenceOf(disk, received) === undefined
  return isPending ? received : undefined
}

/** Defragments the database if that frees at least `--bootstrap-defrag-threshold-megabytes`. */
async function defragmentIfWorthwhile(
  { bootstrapDefragThresholdMegabytes }: ServerConfig,
  backend: Backend,
  logger: Logger,
): Promise<void> {
  if (bootstrapDefragThresholdMegabytes === 0) return
  const thresholdBytes = bootstrapDefragThresholdMegabytes * 1024 * 1024
  const size = backend.size()
  const reclaimableBytes = backend.reclaimableBytes()
  const sizes = { 'current-db-size-bytes': size, 'current-db-size-in-use-bytes': size - reclaimableBytes }
  if (reclaimableBytes < thresholdBytes) {
    logger.info('Skipping defragmentation', {
      ...sizes,
      'bootstrap-defrag-threshold-bytes': thresholdBytes,
    })
    return
  }
  logger.info('starting defragment', sizes)
  await backend.defragment()
  logger.info('finished defragment', { 'current-db-size-bytes': backend.size() })
}

/** Implements `--force-new-cluster` by appending configuration changes that remove all other members. */
async function makeNewCluster(
  opened: OpenedLog,
  { hardState, confState, log }: SavedState,
  logger: Logger,
  takeover: Takeover | undefined,
): Promise<SavedState> {
  const { lastIndex } = log
  const entries = log.read(log.firstIndex, lastIndex)
  const forced = forceNewCluster({ memberId: opened.memberId, hardState, confState, entries, lastIndex })
  logger.info('forcing restart member', {
    'cluster-id': hexId(opened.cluster.id),
    'local-member-id': hexId(opened.memberId),
    'commit-index': forced.hardState.commit,
  })
  // Without their commit index, Raft would take all but the last of the removals for committed.
  if (takeover === undefined) await opened.wal.appendCommitted(forced.hardState, forced.append)
  else takeover.appendOnCompletion(forced.append)
  const kept = entries.filter(({ index }) => index < (forced.append[0]?.index ?? Infinity))
  return { hardState: forced.hardState, confState, log: new RaftLog(log.base, kept.concat(forced.append)) }
}

/**
 * @param appliedIndex the backend's consistent index. Applied entries are committed, even if a power failure kept the
 *   WAL from recording it. Otherwise a leader could wait for members that were already removed, and could not send a
 *   snapshot.
 */
function savedState({ snapshot, hardState, entries }: StoredLog, appliedIndex: number): SavedState {
  const { term, vote, commit }: HardState = hardState ?? { term: 0, vote: 0n, commit: 0 }
  return {
    hardState: { term, vote, commit: Math.max(commit, appliedIndex) },
    confState: snapshot?.metadata.confState ?? emptyConfState(),
    log: new RaftLog(snapshot?.metadata, entries),
  }
}
