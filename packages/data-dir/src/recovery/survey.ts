import { etcdserverpb, raftpb } from '@etcd-ts/api'
import { type RowReader, readConsistentIndex } from '@etcd-ts/backend'
import { DamagedRowsError, hashStoredHistory } from '@etcd-ts/mvcc'
import { messageOf, systemClock, systemDisk, systemRandom } from '@etcd-ts/platform'
import { CHANGE_OVERRUN_MAX } from '@etcd-ts/raft'
import { SnapshotStore, Wal, readChanges } from '@etcd-ts/wal'
import { formatOf } from '../database/copy-database.ts'
import { inspectDatabase } from '../database/inspect-database.ts'
import { hasMark } from '../database/marks.ts'
import { memberDatabase } from '../database/member-database.ts'
import { withBboltFile, withDataFile } from '../database/read-database.ts'
import { checkStopped } from '../lock-member.ts'
import { LostSnapshotError } from '../log/lost-files.ts'
import { findStartSnapshot, isAmong, isOfRestore, pointOf } from '../log/start-snapshot.ts'
import { type LogPosition, type SalvagedLog, lastEntryOf, salvageLog } from '../log/stored-log.ts'
import { type Member, parseMember } from '../members/member.ts'
import type { DataPaths } from '../paths.ts'

export interface SurveyedLog {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** The snapshot from which it starts; index and term are 0 if there is none. */
  readonly snapshot: LogPosition
  readonly last: LogPosition
  /** The first entry of each term after the snapshot. */
  readonly terms: readonly LogPosition[]
  readonly history: LogHistory
  /** Whether no entries are lost at its end. */
  readonly isIntact: boolean
}

/** What a WAL says about the membership. */
export interface LogHistory {
  /** The snapshot from which it is known, which may precede the one from which the log is applied. */
  readonly start: LogPosition
  /** The members at `start`. */
  readonly confState: { readonly voters: readonly bigint[]; readonly learners: readonly bigint[] }
  /** The configuration changes after `start`. */
  readonly changes: readonly raftpb.Entry[]
  /** The commit index that it records, which may lag. */
  readonly commit: number
}

/** A member's database, which may lag behind its WAL. */
export interface SurveyedDatabase {
  /** The path of `db`, unless the member crashed while replacing it. */
  readonly path: string
  readonly applied: LogPosition
  readonly revision: number
  readonly members: readonly Member[]
  /** The members for which the CORRUPT alarm is raised. */
  readonly corruptIds: readonly bigint[]
  /** Whether its member has found that a majority has other data. */
  readonly isDiverged: boolean
}

/** What can still be read from a stopped member's data directory. */
export interface Survey {
  readonly paths: DataPaths
  /** Undefined if it is unusable. */
  readonly log: SurveyedLog | undefined
  /** Undefined if it is missing or corrupt. */
  readonly database: SurveyedDatabase | undefined
  /** Set if a `.snap` file is lost, and with it any v2 data that the WAL does not have. */
  readonly lacksSnapshot?: boolean
  /** What is corrupt or missing, with the file and, if known, the offset. */
  readonly faults: readonly string[]
}

/**
 * Reads and verifies the data directory of a stopped etcd or etcd-ts member, without modifying it.
 *
 * @param options `isLocked` if the caller holds the directory's lock
 * @throws Error if it is not a data directory, or a member is running on it
 */
export async function surveyDirectory(paths: DataPaths, { isLocked = false } = {}): Promise<Survey> {
  checkExists(paths)
  if (!isLocked) checkStopped(paths)
  const faults = new Set<string>()
  const onFault = (fault: string): unknown => faults.add(fault)
  let database: SurveyedDatabase | undefined
  try {
    database = await surveyDatabase(await memberDatabase(paths))
  } catch (error) {
    onFault(messageOf(error))
  }
  const log = surveyLog(paths, database?.applied.index ?? 0, onFault)
  // A recovery drops the alarm, so nothing else would warn of this data.
  if (log !== undefined && database?.corruptIds.includes(log.memberId) === true)
    onFault(`${database.path}: the CORRUPT alarm is raised for this member`)
  if (database?.isDiverged === true) onFault(`${database.path}: a majority of the members had other data`)
  const lost = lostSnapshot(paths)
  if (lost !== undefined) onFault(lost)
  return { paths, log, database, lacksSnapshot: lost !== undefined, faults: [...faults] }
}

/**
 * Returns the revision of a locked directory's database, or 0 if that is unusable. The WAL is not read.
 *
 * @throws Error if it is not a data directory
 */
export async function surveyRevision(paths: DataPaths): Promise<number> {
  checkExists(paths)
  try {
    return (await surveyDatabase(await memberDatabase(paths))).revision
  } catch {
    return 0 // a restore is the remedy for such a database
  }
}

function checkExists({ dataDir, member }: DataPaths): void {
  if (!systemDisk.exists(member))
    throw new Error(`${dataDir} is not a data directory: ${member} does not exist`)
}

function lostSnapshot(paths: DataPaths): string | undefined {
  try {
    findStartSnapshot(systemDisk, paths)
    return undefined
  } catch (error) {
    return error instanceof LostSnapshotError ? error.message : undefined // `surveyLog` reports the others
  }
}

function surveyLog(
  paths: DataPaths,
  applied: number,
  onFault: (fault: string) => void,
): SurveyedLog | undefined {
  let log: SalvagedLog
  try {
    log = longestLog(paths, applied, onFault)
  } catch (error) {
    onFault(messageOf(error))
    return undefined
  }
  const { memberId, clusterId, snapshot, entries } = log
  const terms: LogPosition[] = []
  for (const { index, term } of entries) if (terms.at(-1)?.term !== term) terms.push({ index, term })
  const last = lastEntryOf(log)
  // Entries are applied only after they are durable, so a WAL that ends before the database has lost some.
  const isCut = applied > last.index
  if (isCut && log.isIntact)
    onFault(`the log in ${paths.wal} ends at entry ${last.index}, but the database contains entry ${applied}`)
  const restored = snapshot === undefined ? restoredAt(paths, log) : undefined
  return {
    memberId,
    clusterId,
    snapshot: restored ?? pointOf(snapshot),
    last,
    terms,
    history: readHistory(paths, log),
    isIntact: log.isIntact && !isCut,
  }
}

/** Reads back past recent snapshots, which could hide a change that is not settled (see `memberships.ts`). */
function readHistory(paths: DataPaths, log: SalvagedLog): LogHistory {
  const commit = log.hardState?.commit ?? 0
  const earlier = readEarlierChanges(paths, log.snapshotIndex, commit - CHANGE_OVERRUN_MAX)
  const { snapshot } = earlier ?? log
  const later = log.entries.filter(({ type }) => type === raftpb.EntryType.EntryConfChange)
  return {
    start: pointOf(snapshot),
    confState: snapshot?.metadata?.confState ?? { voters: [], learners: [] },
    changes: [...(earlier?.changes ?? []), ...later],
    commit,
  }
}

/**
 * Returns the changes up to index `end`, and the snapshot that they follow, if the WAL has one before `end`.
 *
 * @param settled changes up to this index are not needed
 */
function readEarlierChanges(
  paths: DataPaths,
  end: number,
  settled: number,
): { snapshot: raftpb.Snapshot | undefined; changes: raftpb.Entry[] } | undefined {
  if (end <= Math.max(settled, 0)) return undefined
  const files = new SnapshotStore(systemDisk, paths.snap)
  const since = pointOf(files.readNewest(({ index }) => index <= settled)).index
  const { starts, changes } = readChanges(systemDisk, paths.wal, since)
  for (const start of starts.filter(({ index }) => index < end)) {
    const snapshot = files.readNewest((point) => isAmong([start], point))
    if (snapshot !== undefined || start.index === 0)
      return { snapshot, changes: changes.filter(({ index }) => index > start.index && index <= end) }
  }
  return undefined
}

/**
 * Reads the WAL from the member's own database onward or, failing that, from as early as possible, to suit another
 * member's database.
 */
function longestLog(paths: DataPaths, applied: number, onFault: (fault: string) => void): SalvagedLog {
  const own = attemptLog(paths, applied, onFault)
  if (own !== undefined) return own
  let log = salvageLog(systemDisk, paths, Infinity, onFault)
  while (log.snapshotIndex > 0) {
    const earlier = attemptLog(paths, log.snapshotIndex - 1, () => undefined)
    // A snapshot from the leader leaves a gap.
    if (earlier?.isIntact !== true || lastEntryOf(earlier).index !== lastEntryOf(log).index) break
    log = earlier
  }
  return log
}

function attemptLog(
  paths: DataPaths,
  limit: number,
  onFault: (fault: string) => void,
): SalvagedLog | undefined {
  try {
    return salvageLog(systemDisk, paths, limit, onFault)
  } catch {
    return undefined // the WAL may be readable from a later snapshot
  }
}

/**
 * Returns the snapshot from which the cluster was restored, if any. It covers only the bootstrap entries, but stands
 * for keys that are in no entry.
 */
function restoredAt(paths: DataPaths, { entries, isIntact }: SalvagedLog): LogPosition | undefined {
  // Either the file or the record may be lost.
  const file = new SnapshotStore(systemDisk, paths.snap).readNewest(isOfRestore)
  if (file !== undefined) return pointOf(file)
  if (isIntact) return Wal.snapshotsIn(systemDisk, paths.wal).find(isOfRestore)
  // A corrupt WAL cannot list its snapshots, but it can be read only from one that it records.
  const isRecorded = (point: LogPosition): boolean => {
    try {
      Wal.salvage(systemDisk, paths.wal, point, () => undefined)
      return true
    } catch {
      return false
    }
  }
  return entries
    .filter(isOfRestore)
    .map(({ index, term }) => ({ index, term }))
    .findLast(isRecorded)
}

async function surveyDatabase(path: string): Promise<SurveyedDatabase> {
  const describe = (rows: Pick<RowReader, 'get' | 'range'>, revision: number): SurveyedDatabase => ({
    path,
    applied: readConsistentIndex(rows),
    revision,
    members: rows.range('members').map(([, json]) => parseMember(Buffer.from(json).toString('utf8'))),
    isDiverged: hasMark(rows, 'stateDiverged'),
    corruptIds: rows
      .range('alarm')
      .map(([key]) => etcdserverpb.AlarmMember.decode(key))
      .filter(({ alarm }) => alarm === etcdserverpb.AlarmType.CORRUPT)
      .map(({ memberID }) => memberID),
  })
  if (formatOf(path) === 'etcd') {
    const { revision } = await inspectDatabase(path).catch((error: unknown) => {
      // The cause names the location.
      throw error instanceof Error && error.cause !== undefined ? error.cause : error
    })
    return withBboltFile(path, (rows) => describe(rows, revision))
  }
  try {
    return await withDataFile(path, async (rows) => {
      const { revision } = await hashStoredHistory(rows, 0n, { clock: systemClock, random: systemRandom })
      return describe(rows, revision)
    })
  } catch (error) {
    throw error instanceof DamagedRowsError ? new Error(`${path} is corrupt: ${error.message}`) : error
  }
}
