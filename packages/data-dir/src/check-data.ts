import { BackendError, isCorruptFile } from '@etcd-ts/backend'
import { errorCode, messageOf, systemDisk } from '@etcd-ts/platform'
import { Wal, verifyWal } from '@etcd-ts/wal'
import { findCorruption } from './database/corruption.ts'
import { inspectDatabase } from './database/inspect-database.ts'
import { memberDatabase } from './database/member-database.ts'
import { withBboltFile, withDataFile } from './database/read-database.ts'
import { readMatchingLog } from './log/applied-state.ts'
import { readLog } from './log/stored-log.ts'
import type { Rows } from './members/cluster-state.ts'
import { type DataPaths, absenceOf, isBboltFile } from './paths.ts'

export interface DataCheck {
  /** One line for each corruption or missing file, with its place. */
  readonly problems: readonly string[]
  /** False if the database is intact as far as can be told without checksums, which it lacks. */
  readonly hasChecksums: boolean
}

/**
 * Verifies the files of a stopped member, and that they fit together by the rules of a start. Changes nothing.
 *
 * @throws a file system error
 */
export async function checkData(paths: DataPaths): Promise<DataCheck> {
  const database = await memberDatabase(paths)
  const isBbolt = isBboltFile(systemDisk, database)
  const problems = await problemsOf(database, isBbolt)
  // A member opens its own database in order to install a received one.
  if (database !== paths.db && !isBboltFile(systemDisk, paths.db)) problems.push(...findCorruption(paths.db))
  let hasChecksums = !isBbolt
  if (!Wal.exists(systemDisk, paths.wal))
    return { problems: [...problems, `there is no log in ${paths.wal}`], hasChecksums }
  const checkLog = (rows?: Rows): void => {
    const { skipped } = rows ? readMatchingLog(systemDisk, paths, rows) : readLog(systemDisk, paths)
    // A repair from the log removes the `.snap` files, so one that is missing and not needed is no fault.
    if (skipped?.isMissing === false) problems.push(skipped.problem)
  }
  try {
    Array.from(verifyWal(systemDisk, paths.wal, { isStopped: true }), () => undefined)
    if (problems.length > 0) checkLog()
    else if (isBbolt) withBboltFile(database, checkLog)
    else {
      await withDataFile(database, (rows) => {
        hasChecksums = rows.hasChecksums
        checkLog(rows)
      })
    }
  } catch (error) {
    const isOfSystem = error instanceof BackendError ? !isCorruptFile(error) : errorCode(error) !== undefined
    if (isOfSystem) throw error
    problems.push(messageOf(error))
  }
  return { problems, hasChecksums }
}

async function problemsOf(database: string, isBbolt: boolean): Promise<string[]> {
  const absence = absenceOf(systemDisk, database)
  if (absence !== undefined) return [absence]
  if (!isBbolt) return findCorruption(database)
  return inspectDatabase(database).then(
    () => [],
    (error: unknown) => [messageOf(error)],
  )
}
