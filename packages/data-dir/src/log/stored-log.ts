import { etcdserverpb, raftpb } from '@etcd-ts/api'
import type { Disk } from '@etcd-ts/platform'
import { type HardState, type OpenedWal, SnapshotStore, Wal, type WalOptions } from '@etcd-ts/wal'
import type { DataPaths } from '../paths.ts'
import { LostLogError } from './lost-files.ts'
import { type StartSnapshot, findStartSnapshot, isAmong, pointOf } from './start-snapshot.ts'

export interface StoredLog extends StartSnapshot {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** Index of the snapshot, or 0. */
  readonly snapshotIndex: number
  /** The last hard state, which covers the snapshot. Undefined if the log has none. */
  readonly hardState: HardState | undefined
  /** All entries after the snapshot. */
  readonly entries: readonly raftpb.Entry[]
}

/**
 * Opens the WAL of a starting member.
 *
 * @throws WalError; LostLogError if committed entries are lost, or a snapshot that no entries can replace
 */
export function openLog(
  disk: Disk,
  paths: DataPaths,
  options: WalOptions = {},
): StoredLog & { readonly wal: Wal } {
  const { snapshot, skipped } = findStartSnapshot(disk, paths)
  const opened = Wal.open(disk, paths.wal, pointOf(snapshot), options)
  return { wal: opened.wal, ...describe(opened, snapshot, paths), skipped }
}

/** Reads a member's WAL without modifying anything. @throws as `openLog` */
export function readLog(disk: Disk, paths: DataPaths): StoredLog {
  const { snapshot, skipped } = findStartSnapshot(disk, paths)
  return { ...describe(Wal.read(disk, paths.wal, pointOf(snapshot)), snapshot, paths), skipped }
}

/**
 * Reads a member's WAL from its last snapshot record, as etcd 3.7 does. The snapshot has neither data nor a Raft
 * configuration.
 *
 * @throws as `openLog`
 */
export function readLogWithoutSnap(disk: Disk, paths: DataPaths): StoredLog {
  const point = Wal.snapshotsIn(disk, paths.wal).at(-1) ?? pointOf(undefined)
  const snapshot = point.index === 0 ? undefined : raftpb.Snapshot.create({ metadata: point })
  return describe(Wal.read(disk, paths.wal, point), snapshot, paths)
}

export interface SalvagedLog extends StoredLog {
  /** Whether no entries were lost. */
  readonly isIntact: boolean
}

/**
 * Reads as much of a WAL as is usable, without modifying it. The result ends at the first corruption after the
 * snapshot; earlier corruption is irrelevant.
 *
 * @param applied the consistent index of the database that will be used, or 0. Later snapshots are ignored
 * @param onFault receives each problem, with its file and offset
 * @throws Error if nothing is usable
 */
export function salvageLog(
  disk: Disk,
  paths: DataPaths,
  applied: number,
  onFault: (fault: string) => void,
): SalvagedLog {
  const snapshots = new SnapshotStore(disk, paths.snap)
  const onBroken = (path: string, reason: string): void => onFault(`snap: ${path}: ${reason}`)
  let isConfirmed: (point: LogPosition) => boolean = () => true
  try {
    const known = Wal.snapshotsIn(disk, paths.wal)
    isConfirmed = (point) => isAmong(known, point)
  } catch {
    // The problem is reported below if it matters.
  }
  let best: SalvagedLog | undefined
  let failure: unknown
  for (let before = applied + 1; before > 0;) {
    const limit = before
    const snapshot = snapshots.readNewest((point) => point.index < limit && isConfirmed(point), onBroken)
    before = pointOf(snapshot).index
    try {
      let isIntact = true
      const found = Wal.salvage(disk, paths.wal, pointOf(snapshot), ({ message }) => {
        isIntact = false
        onFault(message)
      })
      const log = { ...describe(found, snapshot, paths), isIntact }
      if (isIntact) return log
      if (best === undefined || lastEntryOf(log).index > lastEntryOf(best).index) best = log
    } catch (error) {
      failure ??= error
    }
  }
  if (best === undefined) throw failure
  return best
}

/** Index and term of the last entry, or of the snapshot if there is none after it. */
export function lastEntryOf({ entries, snapshot }: StoredLog): LogPosition {
  const last = entries.at(-1)
  return last === undefined ? pointOf(snapshot) : { index: last.index, term: last.term }
}

/** Identifies a log entry. Logs are ordered by the term of their last entry, then by its index. */
export interface LogPosition {
  readonly index: number
  readonly term: number
}

function describe(
  { metadata, hardState, entries }: Omit<OpenedWal, 'wal'>,
  snapshot: raftpb.Snapshot | undefined,
  paths: DataPaths,
): StoredLog {
  const { NodeID: memberId, ClusterID: clusterId } = etcdserverpb.Metadata.decode(metadata)
  const snapshotIndex = pointOf(snapshot).index
  const log = { memberId, clusterId, snapshot, snapshotIndex, entries }
  if (hardState === undefined) return { ...log, hardState }
  // A snapshot includes only committed entries, even if a crash kept the WAL from recording the commit.
  const commit = Math.max(hardState.commit, snapshotIndex)
  const lastIndex = entries.at(-1)?.index ?? snapshotIndex
  if (commit > lastIndex) {
    throw new LostLogError(
      `the log in ${paths.wal} contains entries ${snapshotIndex} to ${lastIndex}, but records entry ${commit} as committed`,
    )
  }
  return { ...log, hardState: { ...hardState, commit } }
}
