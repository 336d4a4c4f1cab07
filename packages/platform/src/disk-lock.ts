/**
 * Gives one process exclusive use of a directory.
 *
 * A process creates its own lock file, takes the kernel lock on it, and only then scans the other lock files. It
 * gives up if one is locked, and removes those that are not. Of two concurrent contenders, at least the later one
 * sees the other's file. Both may therefore give up, but both can never succeed.
 *
 *     .lock-<pid>-<start>-<boot>-<namespace>-<random>
 *
 * The name extends the one that development builds recognize (disk-lock-legacy.ts) with a random part.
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
    // Another process may have probed or removed our file before we locked it.
    if (lock === undefined || !existsSync(own)) throw new DirectoryInUseError(path, 'another process')
  } catch (error) {
    release()
    throw errorCode(error) === 'ENOENT' ? new DirectoryInUseError(path, 'another process') : error
  }
  return { release }
}

/** Describes the live process that holds a directory, if any. Does not modify the directory. */
export function directoryHolder(path: string): string | undefined {
  const name = lockFilesIn(path).find((name) => isHeld(path, name))
  return name && holderOf(name)
}

/** Whether any release uses this name for a lock file. The prefix is not enough: other programs use `.lock-` too. */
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
      // Another user's file may be unreadable. Fall back to its name and modification time.
      if (errorCode(error) !== 'EACCES') throw error
    }
  }
  return isLegacyMarkLive(path, name.slice(PREFIX.length))
}
