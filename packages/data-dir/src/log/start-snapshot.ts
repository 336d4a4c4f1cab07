/**
 * Chooses the snapshot from which a WAL is replayed.
 *
 * Invariant: that snapshot and the entries after it are the whole state, because a leader gives a new member nothing
 * else. If the file of the newest snapshot is lost, an earlier start is therefore used only if it has the same result.
 */
import { hexId, type raftpb } from '@etcd-ts/api'
import type { Disk } from '@etcd-ts/platform'
import { V2Store } from '@etcd-ts/v2store'
import { type SnapshotPoint, SnapshotStore, Wal, WalError } from '@etcd-ts/wal'
import { parseRaftAttributes } from '../members/member.ts'
import type { DataPaths } from '../paths.ts'
import { LostLogError, LostSnapshotError } from './lost-files.ts'

const BEGINNING: SnapshotPoint = { index: 0, term: 0 }

/** The newest snapshot that the WAL records, whose file is missing or corrupt. */
export interface SkippedSnapshot {
  readonly index: number
  readonly isMissing: boolean
  /** Names the file and what is wrong with it. */
  readonly problem: string
}

export interface StartSnapshot {
  /** The newest valid snapshot that the WAL confirms, if any. */
  readonly snapshot: raftpb.Snapshot | undefined
  readonly skipped?: SkippedSnapshot | undefined
}

/** Modifies nothing. @throws WalError, LostLogError */
export function findStartSnapshot(disk: Disk, paths: DataPaths): StartSnapshot {
  const files = new SnapshotStore(disk, paths.snap)
  const corrupt = new Map<string, string>()
  let recorded: SnapshotPoint[] = []
  const snapshot = files.readNewest(
    // A file is valid only if the WAL records it as committed. Earlier segments need not be read.
    (point) => isAmong((recorded = Wal.snapshotsIn(disk, paths.wal, point.index)), point),
    (path, reason) => corrupt.set(path, reason),
  )
  if (snapshot === undefined) recorded = Wal.snapshotsIn(disk, paths.wal)
  const start = pointOf(snapshot)
  const newest = recorded.reduce((a, b) => (b.index > a.index ? b : a), start)
  if (newest.index === 0) checkNotRestored(disk, paths, files)
  if (newest === start) return { snapshot }

  const path = files.pathOf(newest)
  const isMissing = !corrupt.has(path)
  const problem = `${path} is ${isMissing ? 'missing' : `corrupt (${corrupt.get(path)})`}`
  const obstacle = obstacleToReplay(disk, paths, snapshot, recorded)
  if (obstacle === undefined) return { snapshot, skipped: { index: newest.index, isMissing, problem } }
  throw new LostSnapshotError(
    `${problem}, and the log cannot replace this snapshot of the membership and the v2 store: ${obstacle}`,
  )
}

/** Returns all entries of the WAL if they alone, applied to an empty database, give the whole state. */
export function wholeLog(disk: Disk, paths: DataPaths): readonly raftpb.Entry[] | undefined {
  try {
    if (Wal.snapshotsIn(disk, paths.wal).some(isOfRestore)) return undefined
    const { entries } = Wal.read(disk, paths.wal, BEGINNING)
    return entries[0]?.index === 1 ? entries : undefined
  } catch (error) {
    if (error instanceof WalError) return undefined
    throw error
  }
}

/**
 * Term 1 has no leader, only the entries that add the initial members. A snapshot of those marks a restored cluster,
 * and stands for data that is in no entry.
 */
export function isOfRestore({ term }: SnapshotPoint): boolean {
  return term === 1
}

/** Returns the last entry that a snapshot includes, or index and term 0 without one. */
export function pointOf(snapshot: raftpb.Snapshot | undefined): SnapshotPoint {
  const { index, term } = snapshot?.metadata ?? BEGINNING
  return { index, term }
}

export function isAmong(points: readonly SnapshotPoint[], { index, term }: SnapshotPoint): boolean {
  return points.some((point) => point.index === index && point.term === term)
}

export function v2StoreOf(snapshot: raftpb.Snapshot | undefined): V2Store {
  const store = new V2Store({ nowNs: () => 0n })
  if (snapshot?.data !== undefined) store.restore(snapshot.data)
  return store
}

/** The record of a restore is the last one of a new WAL, so its loss looks like a torn write. */
function checkNotRestored(disk: Disk, paths: DataPaths, files: SnapshotStore): void {
  const restored = files.readNewest(isOfRestore)
  // Beside a log that a leader has sent, the file is left over from another cluster.
  if (restored === undefined || Wal.read(disk, paths.wal, BEGINNING).entries.at(-1)?.term !== 1) return
  throw new LostLogError(
    `the log in ${paths.wal} has lost its record of ${files.pathOf(restored.metadata)}: restore the member again`,
  )
}

/** @returns why a replay from `snapshot` would not reach the state of the later ones in `recorded` */
function obstacleToReplay(
  disk: Disk,
  paths: DataPaths,
  snapshot: raftpb.Snapshot | undefined,
  recorded: readonly SnapshotPoint[],
): string | undefined {
  if (snapshot === undefined && recorded.some(isOfRestore))
    return 'the cluster was restored, and no entry has the restored data'
  if (snapshot !== undefined && !matchesConfState(snapshot))
    return `the earlier snapshot at ${snapshot.metadata.index} does not have the membership of its index`
  try {
    Wal.read(disk, paths.wal, pointOf(snapshot))
    return undefined
  } catch (error) {
    if (error instanceof WalError) return error.message
    throw error
  }
}

/** etcd 3.6 and later can include later membership changes. A replay would skip them, and Raft would never see them. */
function matchesConfState(snapshot: raftpb.Snapshot): boolean {
  const { voters, learners } = snapshot.metadata.confState
  const store = v2StoreOf(snapshot)
  const isLearner = (id: bigint): boolean | undefined => {
    const json = store.fileAt(`/0/members/${hexId(id)}/raftAttributes`)?.value
    return json === undefined ? undefined : parseRaftAttributes(json).isLearner
  }
  return (
    store.namesIn('/0/members').length === voters.length + learners.length &&
    voters.every((id) => isLearner(id) === false) &&
    learners.every((id) => isLearner(id) === true)
  )
}
