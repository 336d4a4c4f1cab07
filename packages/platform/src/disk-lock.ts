/**
 * Makes sure that only one process uses a directory.
 *
 * A process creates a lock file of its own there, takes the kernel's lock on it, and then looks at the other lock files. If one
 * is locked, it gives up; the others it removes. Of two processes that come at the same time, at least the later one sees the
 * other's file. So two never hold the directory, but both may give up.
 *
 *     .lock-<pid>-<start>-<boot>-<namespace>-<random>
 *
 * The name is the one by which earlier releases recognize a holder (disk-lock-legacy.ts), with one more part.
 */
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { lockFile } from './disk-kernel-lock.ts'
import { createLegacyMark, isLegacyMarkLive, keepTouching, processName } from './disk-lock-legacy.ts'
import { DirectoryInUseError, type DirectoryLock, errorCode } from './disk.ts'

const PREFIX = '.lock-'
const NAME_PARTS = 6
const NAME = /^\.lock-\d+(-\w+){3,4}$/

/** @see Disk.lockDirectory */
export function lockDirectory(path: string): DirectoryLock {
  const ownPrefix = `${PREFIX}${processName()}-`
  const own = join(path, ownPrefix + randomBytes(6).toString('hex'))
  createLegacyMark(own)
  const stopTouching = keepTouching(own)
  let lock: DirectoryLock | undefined
  const release = (): void => {
    stopTouching()
    try {
      rmSync(own, { force: true })
    } finally {
      lock?.release()
    }
  }
  try {
    lock = lockFile(own, { call: 'fcntl', isShared: false })
    for (const name of lockFilesIn(path)) {
      if (join(path, name) === own) continue
      if (!isHeld(path, name)) rmSync(join(path, name), { force: true })
      else if (name.startsWith(ownPrefix)) throw new DirectoryInUseError(path, 'this process', true)
      else throw new DirectoryInUseError(path, holderOf(name))
    }
    // Another process may have come upon the file before it was locked.
    if (lock === undefined || !existsSync(own)) throw new DirectoryInUseError(path, 'another process')
  } catch (error) {
    release()
    throw errorCode(error) === 'ENOENT' ? new DirectoryInUseError(path, 'another process') : error
  }
  return { release }
}

/** Returns the live process that holds a directory, if there is one, and leaves the directory as it is. */
export function directoryHolder(path: string): string | undefined {
  const name = lockFilesIn(path).find((name) => isHeld(path, name))
  return name && holderOf(name)
}

/** Whether `lockDirectory` of any release gives a file this name. Other programs' files may begin with `.lock-`, too. */
export function isLockFileName(name: string): boolean {
  return NAME.test(name)
}

function lockFilesIn(path: string): string[] {
  return readdirSync(path).filter(isLockFileName)
}

function holderOf(name: string): string {
  return `process ${name.split('-')[1]}`
}

function isHeld(directory: string, name: string): boolean {
  const path = join(directory, name)
  if (name.split('-').length === NAME_PARTS) {
    try {
      const lock = lockFile(path, { call: 'fcntl', isShared: true })
      lock?.release()
      return lock === undefined
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return false
      // The file of another user may be unreadable. Its name and its time still tell.
      if (errorCode(error) !== 'EACCES') throw error
    }
  }
  return isLegacyMarkLive(path, name.slice(PREFIX.length))
}
