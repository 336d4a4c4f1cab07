import { ApiError } from '@etcd-ts/api'
import type { HashKvResult } from '@etcd-ts/mvcc'
import { hashKvOf } from '../database/hash-history.ts'
import { HashGroups } from '../members/hash-groups.ts'
import type { Survey, SurveyedDatabase } from './survey.ts'

/**
 * Compares the hashes of several databases at the revision of each, so that a stale one hides no later difference
 * between the others. That is the only way to detect divergent data, or a corrupted value in a database without checksums.
 *
 * @returns the surveys, with a fault added to each that differs. If a majority of the members agrees, or all
 *   that no CORRUPT alarm names, the other databases are treated as corrupt; otherwise all are kept
 */
export async function compareData(surveys: readonly Survey[]): Promise<readonly Survey[]> {
  const revisions = new Set(surveys.flatMap(({ database }) => database?.revision ?? []))
  let compared = withoutDiverged(surveys)
  for (const revision of [...revisions].sort((a, b) => a - b)) compared = await compareAt(compared, revision)
  return compared
}

/** A database that a majority has contradicted is only a last resort. The others may have compacted the revisions that would show it. */
function withoutDiverged(surveys: readonly Survey[]): readonly Survey[] {
  if (!surveys.some(({ database }) => database?.isDiverged === false)) return surveys
  return surveys.map((survey) => (survey.database?.isDiverged ? { ...survey, database: undefined } : survey))
}

/** Compares the databases that have reached `revision`. */
async function compareAt(surveys: readonly Survey[], revision: number): Promise<readonly Survey[]> {
  const holders = surveys.filter(({ database }) => database !== undefined && database.revision >= revision)
  if (holders.length < 2) return surveys
  const databases = holders.map(({ database }) => database!)
  const hashes = await comparableHashes(holders, revision)
  if (hashes === undefined) return surveys
  const groups = new HashGroups<number, Survey>()
  for (const [i, { hash }] of hashes.entries()) groups.add(hash, holders[i]!)
  if (groups.size === 1) return surveys
  const memberCount = Math.max(...databases.map(({ members }) => members.length))
  const right = groups.majorityOf(memberCount) ?? groupWithoutAlarm(groups, databases)
  return surveys.map((survey) => {
    if (!holders.includes(survey) || right?.includes(survey) === true) return survey
    const fault = `${survey.database!.path}: the data at revision ${revision} differs from the other directories`
    const faults = [
      ...survey.faults,
      right === undefined ? `${fault}, and no majority determines which is correct` : fault,
    ]
    return { ...survey, database: right === undefined ? survey.database : undefined, faults }
  })
}

/** Returns the only group without a member that a CORRUPT alarm names, if there is exactly one. */
function groupWithoutAlarm(
  groups: HashGroups<number, Survey>,
  databases: readonly SurveyedDatabase[],
): readonly Survey[] | undefined {
  const corruptIds = databases.flatMap((database) => database.corruptIds)
  const isNamed = ({ log }: Survey): boolean => log !== undefined && corruptIds.includes(log.memberId)
  const left = [...groups].map(([, group]) => group).filter((group) => !group.some(isNamed))
  return left.length === 1 ? left[0] : undefined
}

/**
 * Hashes are comparable only at the same compaction revision. @returns undefined if a database has compacted
 * `revision`
 */
async function comparableHashes(
  surveys: readonly Survey[],
  revision: number,
): Promise<readonly HashKvResult[] | undefined> {
  try {
    const hashes = await hashesOf(surveys, revision)
    const compacted = Math.max(...hashes.map(({ compactRevision }) => compactRevision))
    const isSame = hashes.every(({ compactRevision }) => compactRevision === compacted)
    return isSame ? hashes : await hashesOf(surveys, revision, compacted)
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'compacted') return undefined
    throw error
  }
}

async function hashesOf(
  surveys: readonly Survey[],
  revision: number,
  compacted?: number,
): Promise<HashKvResult[]> {
  const hashes: HashKvResult[] = []
  for (const { database } of surveys) hashes.push(await hashKvOf(database!.path, BigInt(revision), compacted))
  return hashes
}
