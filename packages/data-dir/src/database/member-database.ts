/**
 * Locates, without modifying anything, the database that a member would start from. After a crash it is not always
 * `db`.
 */
import { dirname, join, resolve } from 'node:path'
import { readConsistentIndex } from '@etcd-ts/backend'
import { systemDisk } from '@etcd-ts/platform'
import { Wal } from '@etcd-ts/wal'
import { isMemberRunning } from '../lock-member.ts'
import { proposalOf } from '../log/entry-support.ts'
import { lastEntryOf, readLog, salvageLog } from '../log/stored-log.ts'
import { type DataPaths, dataPaths } from '../paths.ts'
import { convertedOf } from './adopt-database.ts'
import { withDatabase } from './read-database.ts'

/** The file name of a received database until it is installed. @param index the index of its snapshot */
export function receivedDatabaseName(index: number): string {
  return `${index.toString(16).padStart(16, '0')}.snap.db`
}

/** Returns the path of `db`, or of the converted file if a conversion was interrupted before its final rename. */
export function ownDatabase({ db }: DataPaths): string {
  return !systemDisk.exists(db) && systemDisk.exists(convertedOf(db)) ? convertedOf(db) : db
}

/**
 * Returns the path of a stopped member's database: its own, or a received one that the WAL records but that was not
 * yet installed. The file may be missing or corrupt.
 */
export async function memberDatabase(paths: DataPaths): Promise<string> {
  const own = ownDatabase(paths)
  if (
    !systemDisk.exists(paths.snap) ||
    !systemDisk.list(paths.snap).some((name) => name.endsWith('.snap.db'))
  )
    return own
  let index: number
  try {
    index = lastSnapshotIndex(paths)
  } catch {
    return own // a caller that needs the WAL will report the error
  }
  const received = join(paths.snap, receivedDatabaseName(index))
  if (!systemDisk.exists(received)) return own
  return (await consistentIndexOf(own).catch(() => 0)) < index ? received : own
}

function lastSnapshotIndex(paths: DataPaths): number {
  try {
    return Wal.snapshotsIn(systemDisk, paths.wal).at(-1)?.index ?? 0
  } catch {
    // A corrupt WAL cannot list its snapshots, but their files may still exist.
    return salvageLog(systemDisk, paths, Infinity, () => undefined).snapshotIndex
  }
}

/**
 * Checks whether the WAL of a data directory has requests that its database does not include yet.
 *
 * @returns the last index of each; undefined unless `path` is the `db` of a stopped member whose WAL is readable and
 *   ahead
 */
export async function entriesBeyond(
  path: string,
): Promise<{ readonly applied: number; readonly last: number } | undefined> {
  const paths = dataPaths(dirname(dirname(dirname(resolve(path)))))
  if (paths.db !== resolve(path)) return undefined
  try {
    if (isMemberRunning(paths)) return undefined
    const applied = await consistentIndexOf(path)
    const log = readLog(systemDisk, paths)
    // etcd does not advance its consistent index for a new leader's empty entry or for membership entries.
    const hasMore =
      log.snapshotIndex > applied ||
      log.entries.some((entry) => entry.index > applied && proposalOf(entry)?.kind === 'v3')
    return hasMore ? { applied, last: lastEntryOf(log).index } : undefined
  } catch {
    return undefined // the caller needs only the file itself
  }
}

async function consistentIndexOf(path: string): Promise<number> {
  return (await withDatabase(path, readConsistentIndex)).index
}
