/**
 * Replaces the corrupt database of a member that is not running. The WAL is kept, and with it the member's identity, its
 * vote and the entries that it has acknowledged. The corrupt file stays until a good one takes its name.
 *
 * @see docs/internals/decisions/0029-checksums.md
 */
import { join } from 'node:path'
import { BackendError, readConsistentIndex, rebuildDataFile } from '@etcd-ts/backend'
import {
  type ClusterState,
  type DataPaths,
  type MemberLock,
  StaleDatabaseError,
  type StoredLog,
  corruptionIn,
  dataPaths,
  describeCorruption,
  findCorruption,
  hasWholeLog,
  memberDatabase,
  openLog,
  readLog,
  receivedDatabaseName,
  withDatabase,
} from '@etcd-ts/data-dir'
import { type Disk, messageOf } from '@etcd-ts/platform'
import type { Snapshot } from '@etcd-ts/raft'
import { SnapshotStore } from '@etcd-ts/wal'
import { replayCluster } from '../bootstrap/replay-cluster.ts'
import type { ServerConfig } from '../config/index.ts'
import { mayHaveState } from '../corruption/state-request.ts'
import { removeReceivedDatabases } from '../snapshots/received-database.ts'
import { type FetchPorts, fetchSnapshot } from './fetch-snapshot.ts'

/**
 * @param cause an error in which `corruptionIn` finds something
 * @param mayRebuild whether to try a copy of the member's own rows first
 * @throws BackendError `corruptFile` that names the corrupt rows, if no other member has a copy; as `fetchSnapshot`
 */
export async function repairDatabase(
  config: ServerConfig,
  ports: FetchPorts,
  lock: MemberLock,
  cause: unknown,
  mayRebuild: boolean,
): Promise<void> {
  const { disk, logger, metrics } = ports
  const paths = dataPaths(config.dataDir, config.walDir)
  const corruption = corruptionIn(cause)!
  metrics.disk.corruptions.database++
  logger.error('the database is corrupt', { error: describeCorruption(corruption) })
  lock.releaseDatabase()
  const log = readLog(disk, paths)
  if (mayRebuild && mayHaveAllRows(corruption) && (await rebuild(paths, log, ports))) {
    logger.info('repaired the database; all its rows were intact')
    return
  }
  const { members } = clusterAt(log, Infinity)
  const peers = config.forceNewCluster ? [] : members.filter(({ id }) => id !== log.memberId)
  if (!peers.some(mayHaveState)) throw withAllPlaces(corruption, paths)
  logger.info('repairing the database from another member')
  removeReceivedDatabases(disk, paths.snap, () => false)
  // A peer exits if it is told that it has been removed, so only a committed removal counts.
  const { removed } = clusterAt(log, log.hardState?.commit ?? 0)
  const options = {
    log,
    peers,
    removed,
    snapshotDirectory: paths.snap,
    hasWholeLog: () => hasWholeLog(disk, paths),
  }
  const snapshot = await fetchSnapshot(options, ports)
  if (snapshot === undefined) await forgetState(disk, paths)
  else await install(snapshot, disk, paths, lock)
  logger.info('repaired the database', { 'snapshot-index': snapshot?.metadata.index ?? 0 })
}

/** The membership after the entry `indexMax`, according to the WAL alone. */
function clusterAt(log: StoredLog, indexMax: number): ClusterState {
  const entries = log.entries.filter(({ index }) => index <= indexMax)
  return replayCluster({ ...log, entries }, { members: [], removed: [], version: undefined }).cluster
}

function mayHaveAllRows(corruption: Error): boolean {
  if (corruption instanceof StaleDatabaseError) return false
  return corruption instanceof BackendError && corruption.row === undefined
}

async function rebuild(
  paths: DataPaths,
  log: StoredLog,
  { stopSignal, logger }: FetchPorts,
): Promise<boolean> {
  try {
    // The rows are too old if a received database was about to replace them.
    if ((await memberDatabase(paths)) !== paths.db) return false
    if (!(await rebuildDataFile(paths.db, { signal: stopSignal }))) return false
    return (await withDatabase(paths.db, readConsistentIndex)).index >= log.snapshotIndex
  } catch (error) {
    stopSignal.throwIfAborted()
    logger.warn('failed to copy the rows of the database', { error: messageOf(error) })
    return false
  }
}

function withAllPlaces(corruption: Error, { db }: DataPaths): Error {
  const places = findCorruption(db)
  return places.length === 0 ? corruption : new BackendError('corruptFile', places.join('; '))
}

/** The steps are those of a running member. After a crash between them, the next start repairs the database again. */
async function install(snapshot: Snapshot, disk: Disk, paths: DataPaths, lock: MemberLock): Promise<void> {
  const { index, term } = snapshot.metadata
  const { wal, snapshotIndex, hardState } = openLog(disk, paths, { lock: lock.log })
  try {
    if (index > snapshotIndex) {
      await new SnapshotStore(disk, paths.snap).save({ ...snapshot, data: snapshot.data ?? new Uint8Array() })
      const voted = hardState !== undefined && hardState.term >= term ? hardState : { term, vote: 0n }
      wal.append({ ...voted, commit: Math.max(index, hardState?.commit ?? 0) }, [], snapshot.metadata)
      await wal.sync()
    }
    disk.rename(join(paths.snap, receivedDatabaseName(index)), paths.db)
    await disk.syncDirectory(paths.snap)
  } finally {
    await wal.close()
  }
}

/** Removes the snapshots and then the database, so that the next start applies the log from its first entry. */
async function forgetState(disk: Disk, paths: DataPaths): Promise<void> {
  await new SnapshotStore(disk, paths.snap).purge({ keep: 0 })
  await disk.syncDirectory(paths.snap)
  if (disk.exists(paths.db)) disk.unlink(paths.db)
}
