/**
 * Replaces the corrupt database of a member that is not running. The WAL is kept, and with it the member's identity, its
 * vote and the entries that it has acknowledged. The corrupt file stays until a good one takes its name.
 *
 * @see docs/internals/decisions/0029-checksums.md
 */
import { join } from 'node:path'
import { BackendError, removeDatabase, replaceDatabase } from '@etcd-ts/backend'
import {
  type DataPaths,
  type MemberLock,
  StaleDatabaseError,
  corruptionIn,
  dataPaths,
  findCorruption,
  openLog,
  readLog,
  receivedDatabaseName,
  wholeLog,
} from '@etcd-ts/data-dir'
import type { Snapshot } from '@etcd-ts/raft'
import { SnapshotStore } from '@etcd-ts/wal'
import { checkIdentity } from '../../storage/bootstrap/identity.ts'
import type { Replay } from '../../storage/bootstrap/open-storage.ts'
import { clusterAt } from '../../storage/bootstrap/replay-cluster.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import { reportCorruption } from './corruption-reports.ts'
import { logSkippedRepair } from './row-repair.ts'
import { mayHaveState } from './state-request.ts'
import { WaitingWrites } from '../../consensus/raft/waiting-writes.ts'
import { removeReceivedDatabases } from '../../storage/snapshots/received-database.ts'
import { fetchState } from './fetch-state.ts'
import { OwnRows } from './own-rows.ts'
import type { RepairPorts } from './repair-ports.ts'

/**
 * @param cause an error in which `corruptionIn` finds something
 * @param mayRebuild whether to try a copy of the member's own rows first
 * @throws BackendError `corruptFile` that names the corrupt rows, if no other member has a copy; as `fetchState`;
 *   `cause` with `--auto-repair=false`
 */
export async function repairDatabase(
  config: ServerConfig,
  ports: RepairPorts,
  lock: MemberLock,
  cause: unknown,
  mayRebuild: boolean,
): Promise<Replay | 'restart'> {
  const { disk, logger } = ports
  const paths = dataPaths(config.dataDir, config.walDir)
  const corruption = corruptionIn(cause)!
  reportCorruption(corruption, ports)
  if (!config.autoRepair) {
    logSkippedRepair(logger)
    throw cause
  }
  lock.releaseDatabase()
  const log = readLog(disk, paths)
  await checkIdentity(config, log, ports.peerHttp)
  const { members } = clusterAt(log, Infinity)
  const peers = config.forceNewCluster ? [] : members.filter(({ id }) => id !== log.memberId)
  const ownRows = new OwnRows(paths, log.snapshotIndex, ports)
  // With peers, the member waits for room instead of exiting.
  const unlessAlone = (error: unknown): false | Promise<never> =>
    !peers.some(mayHaveState) && Promise.reject(error)
  if (
    mayRebuild &&
    mayHaveAllRows(corruption) &&
    (await ownRows.rebuild(ports.stopSignal).catch(unlessAlone))
  ) {
    logger.info('repaired the database; all its rows were intact')
    return 'restart'
  }
  if (!peers.some(mayHaveState)) throw withAllPlaces(corruption, paths)
  logger.info('repairing the database from another member')
  await removeReceivedDatabases(disk, paths.snap, () => false)
  // A peer exits if it is told that it has been removed, so only a committed removal counts.
  const { removed } = clusterAt(log, log.hardState?.commit ?? 0)
  const options = {
    log,
    peers,
    removed,
    snapshotDirectory: paths.snap,
    config,
    ownRows,
    wholeLog: () => wholeLog(disk, paths),
  }
  const state = await fetchState(options, ports)
  if (state.kind === 'snapshot') await install(state.snapshot, ports, paths, lock)
  if (state.kind === 'replay') await removeDatabase(disk, paths.db)
  logger.info('repaired the database', {
    'snapshot-index': state.kind === 'snapshot' ? state.snapshot.metadata.index : 0,
  })
  return state.kind === 'replay' ? state : 'restart'
}

function mayHaveAllRows(corruption: Error): boolean {
  if (corruption instanceof StaleDatabaseError) return false
  return corruption instanceof BackendError && corruption.row === undefined
}

function withAllPlaces(corruption: Error, { db }: DataPaths): Error {
  const places = findCorruption(db)
  return places.length === 0 ? corruption : new BackendError('corruptFile', places.join('; '))
}

/** The steps are those of a running member. After a crash between them, the next start repairs the database again. */
async function install(
  snapshot: Snapshot,
  ports: RepairPorts,
  paths: DataPaths,
  lock: MemberLock,
): Promise<void> {
  const { index, term } = snapshot.metadata
  const { disk } = ports
  const writes = new WaitingWrites(ports, ports.stopSignal)
  writes.onWait(() => ports.reportWait('waiting for disk space'))
  const { wal, snapshotIndex, hardState } = await writes.retry(() =>
    openLog(disk, paths, { lock: lock.log, retryWhileFull: writes.retry }),
  )
  try {
    if (index > snapshotIndex) {
      await writes.retry(() =>
        new SnapshotStore(disk, paths.snap).save({ ...snapshot, data: snapshot.data ?? new Uint8Array() }),
      )
      const voted = hardState !== undefined && hardState.term >= term ? hardState : { term, vote: 0n }
      wal.append({ ...voted, commit: Math.max(index, hardState?.commit ?? 0) }, [], snapshot.metadata)
      await wal.sync()
    }
    await writes.retry(() => replaceDatabase(disk, join(paths.snap, receivedDatabaseName(index)), paths.db))
  } finally {
    await wal.close()
  }
}
