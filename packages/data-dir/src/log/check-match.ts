import { hexId, raftpb } from '@etcd-ts/api'
import { readConsistentIndex } from '@etcd-ts/backend'
import { type Rows, readClusterVersion } from '../members/cluster-state.ts'
import type { DataPaths } from '../paths.ts'
import { minorOf } from '../storage-version.ts'
import { LostLogError, StaleDatabaseError } from './lost-files.ts'
import { pointOf } from './start-snapshot.ts'
import { type StoredLog, lastEntryOf } from './stored-log.ts'

/** The first etcd 3.N that stores the term of the consistent index. */
const MINOR_WITH_TERM = 5

/** @throws Error if a WAL and a backend do not belong together, or if one of them has lost entries */
export function checkMatch(rows: Rows, log: StoredLog, paths: DataPaths): void {
  const { index, term } = readConsistentIndex(rows)
  if (index < log.snapshotIndex) {
    throw new StaleDatabaseError(
      `the backend (${paths.db}) ends at entry ${index}, before the snapshot at ${log.snapshotIndex}: it does not belong to this log`,
    )
  }
  // The restore of etcd 3.4 leaves the old cluster's members, version and term in the backend.
  if (isRestored(log, index)) return
  checkSameCluster(rows, log, paths)
  // An entry is applied only after it is durable in the WAL, so a WAL that ends earlier is truncated.
  const lastIndex = lastEntryOf(log).index
  if (index > lastIndex) {
    throw new LostLogError(
      `the log in ${paths.wal} ends at entry ${lastIndex}, but the backend (${paths.db}) contains entry ${index}: the log has lost entries`,
    )
  }
  // An old copy of the WAL may reach the index with entries that a later leader replaced. etcd 3.4 keeps whatever term
  // it finds in the backend, even another cluster's. A backup, whose entries are renumbered, has no cluster version.
  const logged = log.entries[index - log.snapshotIndex - 1] ?? pointOf(log.snapshot)
  if (term > logged.term && minorOf(readClusterVersion(rows)) >= MINOR_WITH_TERM) {
    throw new LostLogError(
      `entry ${index} is of term ${logged.term} in ${paths.wal}, but of term ${term} in the backend (${paths.db}): the log has lost entries`,
    )
  }
}

/**
 * Whether the directory comes straight from `snapshot restore`. Only a restore creates a snapshot that covers exactly
 * the entries that add the members.
 */
export function isRestored(log: StoredLog, consistentIndex: number): boolean {
  return consistentIndex === log.snapshotIndex && snapshotMembers(log).length === log.snapshotIndex
}

/**
 * Rejects a WAL from another cluster. The backend must list this member or, if the member joined and stopped before
 * applying its own addition, an earlier member from the same log.
 */
function checkSameCluster(rows: Rows, log: StoredLog, paths: DataPaths): void {
  const isKnown = (id: bigint): boolean => {
    const key = Buffer.from(hexId(id))
    return rows.get('members', key) !== undefined || rows.get('members_removed', key) !== undefined
  }
  if (rows.range('members').length === 0 || isKnown(log.memberId) || memberIdsIn(log).some(isKnown)) return
  throw new Error(
    `the log in ${paths.wal} belongs to member ${hexId(log.memberId)}, which the backend (${paths.db}) does not know: they come from different clusters`,
  )
}

function snapshotMembers({ snapshot }: StoredLog): bigint[] {
  const { voters = [], learners = [] } = snapshot?.metadata.confState ?? {}
  return [...voters, ...learners]
}

function memberIdsIn(log: StoredLog): bigint[] {
  const changed = log.entries
    .filter(({ type }) => type === raftpb.EntryType.EntryConfChange)
    .map(({ data = new Uint8Array() }) => raftpb.ConfChange.decode(data).nodeId)
  return [...snapshotMembers(log), ...changed]
}
