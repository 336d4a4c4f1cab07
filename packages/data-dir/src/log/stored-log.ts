import { etcdserverpb, type raftpb } from '@etcd-ts/api'
import type { Disk } from '@etcd-ts/platform'
import { type HardState, type OpenedWal, SnapshotStore, Wal, type WalOptions } from '@etcd-ts/wal'
import type { DataPaths } from '../paths.ts'

/** The log of a member, from its newest snapshot on. */
export interface StoredLog {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** The newest snapshot that the log confirms; undefined if there is none. */
  readonly snapshot: raftpb.Snapshot | undefined
  /** Index of the snapshot, or 0. */
  readonly snapshotIndex: number
  /** The last hard state, which covers the snapshot. Undefined if the log has none. */
  readonly hardState: HardState | undefined
  /** All entries after the snapshot. */
  readonly entries: readonly raftpb.Entry[]
}

/**
 * Opens the log of a member that is about to run. Snapshots that cannot be read are renamed.
 *
 * @throws WalError; Error if the log has lost committed entries
 */
export function openLog(
  disk: Disk,
  paths: DataPaths,
  options: WalOptions = {},
): StoredLog & { readonly wal: Wal } {
  const snapshot = new SnapshotStore(disk, paths.snap).loadNewest(confirmedBy(disk, paths))
  const opened = Wal.open(disk, paths.wal, pointOf(snapshot), options)
  return { wal: opened.wal, ...describe(opened, snapshot, paths) }
}

/** Reads the log of a member and changes nothing. @throws as `openLog` */
export function readLog(disk: Disk, paths: DataPaths): StoredLog {
  const snapshot = new SnapshotStore(disk, paths.snap).readNewest(confirmedBy(disk, paths))
  return describe(Wal.read(disk, paths.wal, pointOf(snapshot)), snapshot, paths)
}

/** A log that may be damaged. */
export interface SalvagedLog extends StoredLog {
  /** Whether it has all of its entries. */
  readonly isWhole: boolean
}

/**
 * Reads as much of a log as can be used, and changes nothing. It ends before the first damage, unless that lies before the
 * snapshot, where no member reads any more.
 *
 * @param applied index of the last entry in the database with which the log is used, or 0: no later snapshot is taken
 * @param onFault is told what is wrong, with the file and the place in it
 * @throws Error if nothing can be used
 */
export function salvageLog(
  disk: Disk,
  paths: DataPaths,
  applied: number,
  onFault: (fault: string) => void,
): SalvagedLog {
  const snapshots = new SnapshotStore(disk, paths.snap)
  const onBroken = (path: string, reason: string): void => onFault(`snap: ${path}: ${reason}`)
  let isConfirmed: (point: LogPlace) => boolean = () => true
  try {
    const known = Wal.snapshotsIn(disk, paths.wal)
    isConfirmed = (point) => isAmong(known, point)
  } catch {
    // What is wrong is told below, unless it does not matter.
  }
  let best: SalvagedLog | undefined
  let failure: unknown
  for (let before = applied + 1; before > 0;) {
    const limit = before
    const snapshot = snapshots.readNewest((point) => point.index < limit && isConfirmed(point), onBroken)
    before = pointOf(snapshot).index
    try {
      let isWhole = true
      const found = Wal.salvage(disk, paths.wal, pointOf(snapshot), ({ message }) => {
        isWhole = false
        onFault(message)
      })
      const log = { ...describe(found, snapshot, paths), isWhole }
      if (isWhole) return log
      if (best === undefined || lastEntryOf(log).index > lastEntryOf(best).index) best = log
    } catch (error) {
      failure ??= error
    }
  }
  if (best === undefined) throw failure
  return best
}

/** Index and term of the last entry, or of the snapshot if there is none after it. */
export function lastEntryOf({ entries, snapshot }: StoredLog): LogPlace {
  const last = entries.at(-1)
  return last === undefined ? pointOf(snapshot) : { index: last.index, term: last.term }
}

/** An entry of the log. Of two logs, that with the later last entry is ahead: by its term, then by its index. */
export interface LogPlace {
  readonly index: number
  readonly term: number
}

/** A `.snap` file counts only if the log says that its point was committed. What is before that point need not be read. */
function confirmedBy(disk: Disk, paths: DataPaths): (point: LogPlace) => boolean {
  return (point) => isAmong(Wal.snapshotsIn(disk, paths.wal, point.index), point)
}

function isAmong(points: readonly LogPlace[], { index, term }: LogPlace): boolean {
  return points.some((point) => point.index === index && point.term === term)
}

/** The last entry that a snapshot contains; index and term are 0 without one. */
export function pointOf(snapshot: raftpb.Snapshot | undefined): LogPlace {
  const { index = 0, term = 0 } = snapshot?.metadata ?? {}
  return { index, term }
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
  // A snapshot contains only committed entries, even if the log did not record the commit before a crash.
  const commit = Math.max(hardState.commit, snapshotIndex)
  const lastIndex = entries.at(-1)?.index ?? snapshotIndex
  if (commit > lastIndex) {
    throw new Error(
      `the log in ${paths.wal} contains entries ${snapshotIndex} to ${lastIndex}, but records entry ${commit} as committed`,
    )
  }
  return { ...log, hardState: { ...hardState, commit } }
}
