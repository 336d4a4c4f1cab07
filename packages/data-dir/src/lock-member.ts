/**
 * Only one process may use a data directory. Three locks enforce that:
 *
 * - The `member` directory and any `--wal-dir` exclude other etcd-ts members and tools.
 * - The newest WAL segments exclude etcd, and any process that reaches the WAL through another data directory.
 * - A bbolt database is the only thing that etcd's tools lock. Its lock also reveals an etcd that has no WAL yet, or
 *   whose `--wal-dir` is unknown. etcd cannot open an LMDB database, so that needs no lock.
 */
import { join, resolve } from 'node:path'
import {
  DirectoryInUseError,
  type DirectoryLock,
  type Disk,
  directoryHolder,
  errorCode,
  makeDurableDirectory,
  systemDisk,
} from '@etcd-ts/platform'
import { WalLock } from '@etcd-ts/wal'
import { type DataPaths, isBboltFile } from './paths.ts'

export interface MemberLock extends DirectoryLock {
  /** For `WalOptions`. */
  readonly log: WalLock
  /** Unlocks etcd's database after it has been replaced. Its disk space cannot be freed until then. */
  releaseDatabase(): void
}

/**
 * Locks a member's data directory and WAL.
 *
 * @param options `isShared` is for a process that only reads the WAL. Default: false
 * @throws DirectoryInUseError; a file system error if the `member` directory does not exist
 */
export function lockDataDirectory(
  disk: Disk,
  paths: DataPaths,
  { isShared = false }: { readonly isShared?: boolean } = {},
): MemberLock {
  const held: (DirectoryLock | undefined)[] = [disk.lockDirectory(paths.member)]
  const release = (): void => held.toReversed().forEach((lock) => lock?.release())
  try {
    if (!isShared && hasOwnWalDir(paths)) {
      makeDurableDirectory(disk, paths.wal)
      held.push(disk.lockDirectory(paths.wal))
    }
    const log = new WalLock(disk, paths.wal, { isShared })
    held.push(log)
    const database = lockDatabase(disk, paths)
    held.push(database)
    return { log, releaseDatabase: () => database?.release(), release }
  } catch (error) {
    release()
    throw error
  }
}

function hasOwnWalDir({ member, wal }: DataPaths): boolean {
  return ![member, join(member, 'wal')].some((path) => resolve(path) === resolve(wal))
}

/**
 * Locks the database if it is a bbolt file. A shared lock suffices, because etcd-ts only reads and replaces the file,
 * and its writers lock it exclusively.
 *
 * @throws DirectoryInUseError
 */
export function lockDatabase(disk: Disk, { member, db }: DataPaths): DirectoryLock | undefined {
  if (!isBboltFile(disk, db)) return undefined
  const lock = disk.lockFile(db, { call: 'flock', isShared: true })
  if (lock === undefined) throw new DirectoryInUseError(member, 'etcd or one of its tools')
  return lock
}

/**
 * Locks a stopped member's data directory, so that no member starts while a tool works on it.
 *
 * @throws Error if a member is running on it, or if it is not a data directory
 */
export function lockMember(paths: DataPaths): DirectoryLock {
  try {
    return lockDataDirectory(systemDisk, paths, { isShared: true })
  } catch (error) {
    if (error instanceof DirectoryInUseError) throw inUse(error.path, error)
    if (errorCode(error) !== 'ENOENT') throw error
    throw new Error(`open ${paths.member}: no such file or directory`, { cause: error })
  }
}

/** Whether a member is running on a data directory. Modifies nothing. */
export function isMemberRunning(paths: DataPaths): boolean {
  if (!systemDisk.exists(paths.member)) return false
  if (directoryHolder(paths.member) !== undefined) return true
  try {
    lockDatabase(systemDisk, paths)?.release()
    new WalLock(systemDisk, paths.wal, { isShared: true }).release()
    return false
  } catch (error) {
    // Other errors are left to the operation that needs the file.
    return error instanceof DirectoryInUseError
  }
}

/** @throws Error if a member is running on the data directory */
export function checkStopped(paths: DataPaths): void {
  if (isMemberRunning(paths)) throw inUse(paths.member)
}

function inUse(member: string, cause?: unknown): Error {
  return new Error(`${member} is in use: stop the member first`, { cause })
}
