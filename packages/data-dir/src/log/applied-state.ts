/**
 * The state of a stopped member as of its backend's consistent index, and a snapshot of it. A server that starts from
 * that snapshot replays none of the applied entries, so it does not matter which release wrote them.
 */
import type { raftpb } from '@etcd-ts/api'
import { readConsistentIndex } from '@etcd-ts/backend'
import type { Disk } from '@etcd-ts/platform'
import type { V2Store } from '@etcd-ts/v2store'
import { MINOR_WITH_VERSION, minorOf } from '../storage-version.ts'
import {
  type ClusterState,
  type Rows,
  readClusterState,
  readClusterVersion,
  writeV2ClusterState,
} from '../members/cluster-state.ts'
import { confStateOf } from '../members/conf-state.ts'
import { type DataPaths, isBboltFile } from '../paths.ts'
import { checkMatch, isRestored } from './check-match.ts'
import { type LogPosition, type StoredLog, lastEntryOf, readLog, readLogWithoutSnap } from './stored-log.ts'

export interface ReplayedCluster {
  readonly cluster: ClusterState
  readonly v2: V2Store
  /** Whether any membership entry had no effect. The snapshot may then already have included it. */
  readonly hasSkipped: boolean
}

/**
 * Applies a log to the membership and the v2 store, as a member does.
 *
 * @param stored the backend's membership, which has applied at least these entries
 */
export type ReplayCluster = (log: StoredLog, stored: ClusterState) => ReplayedCluster

export interface AppliedState {
  readonly log: StoredLog
  /** The last entry that the backend has applied. */
  readonly applied: LogPosition
  readonly cluster: ClusterState
  readonly v2: V2Store
  /** Whether replaying the log from its own snapshot may lead to another membership than `cluster`. */
  readonly needsSnapshot: boolean
}

/**
 * Reads the state without modifying anything.
 *
 * @param rows the member's database
 * @throws as `readMatchingLog`
 */
export function readAppliedState(
  disk: Disk,
  paths: DataPaths,
  rows: Rows,
  replay: ReplayCluster,
): AppliedState {
  const stored = readClusterState(rows)
  const trustsBackend = hasMembership(rows)
  const log = readMatchingLog(disk, paths, rows)
  const { index } = readConsistentIndex(rows)
  const appliedLog = { ...log, entries: log.entries.slice(0, index - log.snapshotIndex) }
  const { cluster, v2, hasSkipped } = replay(appliedLog, stored)
  const state = { log, applied: lastEntryOf(appliedLog), v2, needsSnapshot: trustsBackend || hasSkipped }
  if (!trustsBackend) return { ...state, cluster }
  if (isRestored(log, index) && log.snapshot?.data !== undefined)
    return { ...state, cluster: { ...cluster, version: stored.version } }
  // etcd 3.7 ignores the entries with which members of 3.5 publish their attributes.
  const members = stored.members.map((member) => {
    const published = cluster.members.find(({ id }) => id === member.id)
    if (member.clientUrls.length > 0 || published === undefined) return member
    return { ...member, name: published.name || member.name, clientUrls: published.clientUrls }
  })
  return { ...state, cluster: { ...stored, members } }
}

/** Reads the log that a member with this database would start from. @throws as `readLog` and `checkMatch` */
export function readMatchingLog(disk: Disk, paths: DataPaths, rows: Rows): StoredLog {
  // etcd-ts has a v2 store at every cluster version, and only the `.snap` file holds it.
  const isSnapOptional = hasMembership(rows) && isBboltFile(disk, paths.db)
  const log = isSnapOptional ? readLogWithOptionalSnap(disk, paths) : readLog(disk, paths)
  checkMatch(rows, log, paths)
  return log
}

/** Earlier releases of etcd leave stale rows in the backend. Later ones write snapshots that can be ahead of their index. */
function hasMembership(rows: Rows): boolean {
  return minorOf(readClusterVersion(rows)) >= MINOR_WITH_VERSION
}

function readLogWithOptionalSnap(disk: Disk, paths: DataPaths): StoredLog {
  try {
    return readLog(disk, paths)
  } catch {
    return readLogWithoutSnap(disk, paths) // fails again unless a missing .snap file was the cause
  }
}

/** The log as it will be once the snapshot is saved. */
interface SnapshottedLog extends StoredLog {
  readonly snapshot: raftpb.Snapshot
}

/** Takes a snapshot of the state, in memory. Updates `state.v2` to match `state.cluster`. */
export function takeSnapshot({ log, applied, cluster, v2 }: AppliedState): SnapshottedLog {
  writeV2ClusterState(v2, cluster)
  const data = v2.format()
  const { term = applied.term, vote = 0n, commit = 0 } = log.hardState ?? {}
  return {
    ...log,
    snapshot: { data, metadata: { ...applied, confState: confStateOf(cluster.members) } },
    snapshotIndex: applied.index,
    hardState: { term, vote, commit: Math.max(commit, applied.index) },
    entries: log.entries.slice(applied.index - log.snapshotIndex),
  }
}
