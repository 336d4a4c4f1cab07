/**
 * One data directory, one process. There are three locks:
 *
 * - the directory `member` and a `--wal-dir`, against this project's members and tools;
 * - the newest segments of the log, against etcd, and whoever reaches the log by way of another data directory;
 * - a database in etcd's format, which is all that etcd's own tools lock, and all that shows etcd before it has a log, or to a
 *   tool that does not know its `--wal-dir`. etcd cannot open a database of this project.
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
import { isOfEtcd } from './is-of-etcd.ts'
import type { DataPaths } from './paths.ts'

export interface MemberLock extends DirectoryLock {
  /** For `WalOptions`. */
  readonly log: WalLock
  /** Unlocks the database of etcd once it has been replaced. Its space on the disk cannot be freed before. */
  releaseDatabase(): void
}

/**
 * Locks the data directory and the log of a member.
 *
 * @param options `isShared` is for a process that does not write to the log. Default: false
 * @throws DirectoryInUseError; a file system error if there is no directory `member`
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
 * Locks the database if it has etcd's format. A shared lock is enough: the file is only read and replaced, and those who write to
 * it lock it exclusively.
 *
 * @throws DirectoryInUseError
 */
export function lockDatabase(disk: Disk, { member, db }: DataPaths): DirectoryLock | undefined {
  if (!isOfEtcd(disk, db)) return undefined
  const lock = disk.lockFile(db, { call: 'flock', isShared: true })
  if (lock === undefined) throw new DirectoryInUseError(member, 'etcd or one of its tools')
  return lock
}

/**
 * Reserves the data directory of a stopped member, so that no member starts on it while a tool works there.
 *
 * @throws Error if a member is running on it, or if it is no data directory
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

/** Whether a member is running on a data directory, which stays as it is. */
export function isMemberRunning(paths: DataPaths): boolean {
  if (!systemDisk.exists(paths.member)) return false
  if (directoryHolder(paths.member) !== undefined) return true
  try {
    lockDatabase(systemDisk, paths)?.release()
    new WalLock(systemDisk, paths.wal, { isShared: true }).release()
    return false
  } catch (error) {
    // What cannot be read is reported by the work that needs it.
    return error instanceof DirectoryInUseError
  }
}

/** Checks that no member is running on a data directory, and leaves it as it is. @throws Error if one is */
export function checkStopped(paths: DataPaths): void {
  if (isMemberRunning(paths)) throw inUse(paths.member)
}

function inUse(member: string, cause?: unknown): Error {
  return new Error(`${member} is in use: stop the member first`, { cause })
}
