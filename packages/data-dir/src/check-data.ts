import { isCorruptFile } from '@etcd-ts/backend'
import { messageOf, systemDisk } from '@etcd-ts/platform'
import { WalError, verifyWal } from '@etcd-ts/wal'
import { findCorruption } from './database/corruption.ts'
import { inspectDatabase } from './database/inspect-database.ts'
import { memberDatabase } from './database/member-database.ts'
import { withDataFile } from './database/read-database.ts'
import { checkMatch } from './log/check-match.ts'
import { readLog } from './log/stored-log.ts'
import { type DataPaths, isBboltFile } from './paths.ts'

export interface DataCheck {
  /** One line for each corruption, with its place. */
  readonly problems: readonly string[]
  /** False if the database is intact as far as can be told without checksums, which it lacks. */
  readonly hasChecksums: boolean
}

/** Verifies the database and the WAL of a stopped member, and changes nothing. @throws a file system error */
export async function checkData(paths: DataPaths): Promise<DataCheck> {
  const database = await memberDatabase(paths)
  const isBbolt = isBboltFile(systemDisk, database)
  const problems = isBbolt
    ? await inspectDatabase(database).then(
        () => [],
        (error: unknown) => [messageOf(error)],
      )
    : findCorruption(database)
  try {
    Array.from(verifyWal(systemDisk, paths.wal, { isStopped: true }), () => undefined)
    if (isBbolt || problems.length > 0) return { problems, hasChecksums: !isBbolt }
    return await withDataFile(database, (rows) => {
      checkMatch(rows, readLog(systemDisk, paths), paths)
      return { problems, hasChecksums: rows.hasChecksums }
    })
  } catch (error) {
    if (!(error instanceof WalError) && !isCorruptFile(error)) throw error
    return { problems: [...problems, error.message], hasChecksums: !isBbolt }
  }
}
