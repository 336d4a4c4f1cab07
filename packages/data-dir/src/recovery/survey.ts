import { raftpb } from '@etcd-ts/api'
import {
  BboltEditor,
  type RowReader,
  checkDataFile,
  checkPages,
  openDataFile,
  readConsistentIndex,
} from '@etcd-ts/backend'
import { DamagedRowsError, hashStoredHistory } from '@etcd-ts/mvcc'
import { messageOf, systemClock, systemDisk, systemRandom } from '@etcd-ts/platform'
import { SnapshotStore, Wal } from '@etcd-ts/wal'
import { formatOf } from '../database/copy-database.ts'
import { inspectDatabase } from '../database/inspect-database.ts'
import { checkStopped } from '../lock-member.ts'
import { type LogPlace, type SalvagedLog, lastEntryOf, pointOf, salvageLog } from '../log/stored-log.ts'
import { type Member, isPromotion, parseMember } from '../members/member.ts'
import type { DataPaths } from '../paths.ts'

/** What can be used of the log in a data directory. */
export interface SurveyedLog {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** The snapshot that it begins with; index and term are 0 if there is none. */
  readonly snapshot: LogPlace
  readonly last: LogPlace
  /** The first entry of each term after the snapshot. */
  readonly terms: readonly LogPlace[]
  /** The members that its entries have added and not removed: all of them, if there is no snapshot. */
  readonly members: readonly Member[]
  /** Whether nothing at its end is damaged. */
  readonly isWhole: boolean
}

/** The state of a member, which may be behind its log. */
export interface SurveyedDatabase {
  /** The last entry that it contains. */
  readonly applied: LogPlace
  readonly revision: number
  readonly members: readonly Member[]
}

/** What a data directory holds. */
export interface Survey {
  readonly paths: DataPaths
  /** Undefined if nothing of it can be used. */
  readonly log: SurveyedLog | undefined
  /** Undefined if it is missing or damaged. */
  readonly database: SurveyedDatabase | undefined
  /** What is damaged or missing, with the file and, where it is known, the place in it. */
  readonly faults: readonly string[]
}

/**
 * Reads the whole data directory of a stopped member, of this project or of etcd, and leaves it as it is.
 *
 * @throws Error if it is none, or a member is running on it
 */
export async function surveyDirectory(paths: DataPaths): Promise<Survey> {
  if (!systemDisk.exists(paths.member)) {
    throw new Error(`${paths.dataDir} is no data directory: there is no folder ${paths.member}`)
  }
  checkStopped(paths)
  const faults = new Set<string>()
  const onFault = (fault: string): unknown => faults.add(fault)
  let database: SurveyedDatabase | undefined
  try {
    database = await surveyDatabase(paths.db)
  } catch (error) {
    onFault(messageOf(error))
  }
  const log = surveyLog(paths, database?.applied.index ?? 0, onFault)
  return { paths, log, database, faults: [...faults] }
}

function surveyLog(
  paths: DataPaths,
  applied: number,
  onFault: (fault: string) => void,
): SurveyedLog | undefined {
  // A log that does not go on from the member's own database may still do so from another one's.
  for (const limit of [applied, Infinity]) {
    try {
      const log = salvageLog(systemDisk, paths, limit, onFault)
      const { memberId, clusterId, snapshot, entries, isWhole } = log
      const terms: LogPlace[] = []
      for (const { index, term } of entries) if (terms.at(-1)?.term !== term) terms.push({ index, term })
      const restored = snapshot === undefined ? restoredAt(paths, log) : undefined
      const places = { snapshot: restored ?? pointOf(snapshot), last: lastEntryOf(log), terms }
      return { memberId, clusterId, ...places, members: membersIn(entries), isWhole }
    } catch (error) {
      if (limit === Infinity) onFault(messageOf(error))
    }
  }
  return undefined
}

/**
 * The snapshot from which the cluster was restored, if it was. It covers the entries for the first members alone, and has keys
 * that no entry has.
 */
function restoredAt(paths: DataPaths, { entries, isWhole }: SalvagedLog): LogPlace | undefined {
  const end = entries.find(({ type }) => type !== raftpb.EntryType.EntryConfChange)?.index ?? Infinity
  const isFirst = ({ index }: LogPlace): boolean => index > 0 && index < end
  if (isWhole) return Wal.snapshotsIn(systemDisk, paths.wal).find(isFirst)
  // A damaged log does not tell its snapshots, but their files may still be there.
  return pointOf(new SnapshotStore(systemDisk, paths.snap).readNewest(isFirst))
}

function membersIn(entries: readonly raftpb.Entry[]): Member[] {
  const members = new Map<bigint, Member>()
  for (const { type, data } of entries) {
    if (type !== raftpb.EntryType.EntryConfChange || data === undefined) continue
    const { type: change, nodeId, context = new Uint8Array(0) } = raftpb.ConfChange.decode(data)
    const known = members.get(nodeId)
    const text = Buffer.from(context).toString('utf8')
    if (change === raftpb.ConfChangeType.ConfChangeRemoveNode) members.delete(nodeId)
    else if (!isPromotion(text)) members.set(nodeId, { ...known, ...parseMember(text) })
    else if (known !== undefined) members.set(nodeId, { ...known, isLearner: false })
  }
  return [...members.values()]
}

async function surveyDatabase(path: string): Promise<SurveyedDatabase> {
  const describe = (rows: Pick<RowReader, 'get' | 'range'>, revision: number): SurveyedDatabase => ({
    applied: readConsistentIndex(rows),
    revision,
    members: rows.range('members').map(([, json]) => parseMember(Buffer.from(json).toString('utf8'))),
  })
  if (formatOf(path) === 'etcd') {
    const { revision } = await inspectDatabase(path).catch((error: unknown) => {
      // The cause says where.
      throw error instanceof Error && error.cause !== undefined ? error.cause : error
    })
    const file = systemDisk.open(path, 'read')
    try {
      return describe(new BboltEditor(file), revision)
    } finally {
      file.close()
    }
  }
  checkDataFile(path)
  checkPages(path)
  const file = openDataFile(path, { isUnused: true })
  try {
    const { revision } = await hashStoredHistory(file, 0n, { clock: systemClock, random: systemRandom })
    return describe(file, revision)
  } catch (error) {
    throw error instanceof DamagedRowsError ? new Error(`${path} is damaged: ${error.message}`) : error
  } finally {
    await file.close()
  }
}
