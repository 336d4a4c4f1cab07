/** A start without one of the member's files either fails and leaves none in its place, or logs what it does instead. */
import {
  type DataPaths,
  StaleDatabaseError,
  type StoredLog,
  absenceOf,
  lastEntryOf,
  missingLog,
} from '@etcd-ts/data-dir'
import type { Disk } from '@etcd-ts/platform'
import { SnapshotStore } from '@etcd-ts/wal'
import type { Logger } from '../../common/log/index.ts'

/** A member that has lost both its WAL and its database must not found an empty cluster in the place of its own. */
export function checkNoSnapshots(paths: DataPaths, disk: Disk): void {
  if (absenceOf(disk, paths.db) === undefined) return
  const snapshots = new SnapshotStore(disk, paths.snap)
  const snapshot = snapshots.readNewest(() => true)
  if (snapshot !== undefined) throw missingLog(paths, snapshots.pathOf(snapshot.metadata))
}

/** A database that was missing or empty until the backend, by opening it, created a new one. */
export interface AbsentDatabase {
  /** @throws StaleDatabaseError unless `log` can fill the new database */
  checkRebuild(log: StoredLog, logger: Logger): void
  /** Call it after a failed start, with the backend closed. The new file would hide the loss, and etcd cannot open it. */
  undoCreation(): void
}

/** Call it before the backend opens. @returns undefined if there is a database */
export function absentDatabase({ db }: DataPaths, disk: Disk): AbsentDatabase | undefined {
  const error = absenceOf(disk, db)
  if (error === undefined) return undefined
  const wasEmpty = disk.exists(db)
  return {
    checkRebuild(log, logger) {
      if (log.snapshotIndex > 0)
        throw new StaleDatabaseError(
          `${error}, but the log continues from the snapshot at ${log.snapshotIndex}`,
        )
      // Before its first leader, a member may not have created the database yet.
      if (lastEntryOf(log).term > 1) logger.warn('rebuilding the database from the WAL', { error })
    },
    undoCreation() {
      if (wasEmpty) disk.writeFile(db, new Uint8Array())
      else if (disk.exists(db)) disk.unlink(db)
    },
  }
}

/** Logs that the member starts from before its newest snapshot, and renames the corrupt files, as etcd does. */
export function reportSkippedSnapshot(
  { skipped, snapshotIndex }: StoredLog,
  snapshots: SnapshotStore,
  logger: Logger,
): void {
  if (skipped === undefined) return
  logger.warn('replaying the WAL from before its newest snapshot', {
    error: skipped.problem,
    'snapshot-index': snapshotIndex,
  })
  snapshots.loadNewest(({ index }) => index > snapshotIndex && index <= skipped.index)
}
