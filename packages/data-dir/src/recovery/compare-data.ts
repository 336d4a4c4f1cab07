import { ApiError } from '@etcd-ts/api'
import type { HashKvResult } from '@etcd-ts/mvcc'
import { hashKvOf } from '../database/hash-history.ts'
import { HashGroups } from '../members/hash-groups.ts'
import type { Survey } from './survey.ts'

/**
 * Compares the data in several directories at the newest revision that all of them have: databases have no checksums of their own,
 * so that a changed value shows only there.
 *
 * @returns the same surveys, with a fault in those whose data differs. If a majority of the members has the same data, the other
 * databases count as damaged; if not, nobody can tell which is right.
 */
export async function compareData(surveys: readonly Survey[]): Promise<readonly Survey[]> {
  const databases = surveys.flatMap(({ database }) => database ?? [])
  if (databases.length < 2) return surveys
  const revision = Math.min(...databases.map((database) => database.revision))
  const holders = surveys.filter(({ database }) => database !== undefined)
  const hashes = await comparableHashes(holders, revision)
  if (hashes === undefined) return surveys
  const groups = new HashGroups<number, Survey>()
  for (const [i, { hash }] of hashes.entries()) groups.add(hash, holders[i]!)
  if (groups.size === 1) return surveys
  const memberCount = Math.max(...databases.map(({ members }) => members.length))
  const right = groups.majorityOf(memberCount)
  return surveys.map((survey) => {
    if (survey.database === undefined || right?.includes(survey) === true) return survey
    const fault = `${survey.database.path}: the data at revision ${revision} is not that of the other directories`
    const faults = [
      ...survey.faults,
      right === undefined ? `${fault}, and nobody can tell which is right` : fault,
    ]
    return { ...survey, database: right === undefined ? survey.database : undefined, faults }
  })
}

/** Hashes are comparable only after the same compaction. @returns undefined if one directory has compacted the revision */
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
  for (const { database } of surveys)
    hashes.push(await hashKvOf(database!.path, BigInt(revision), compacted, { isUnused: true }))
  return hashes
}
