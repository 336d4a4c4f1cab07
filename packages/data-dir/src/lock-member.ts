import {
  DirectoryInUseError,
  type DirectoryLock,
  directoryHolder,
  errorCode,
  systemDisk,
} from '@etcd-ts/platform'
import type { DataPaths } from './paths.ts'

/**
 * Reserves the data directory of a stopped member, so that no member starts on it meanwhile.
 *
 * @throws Error if a member is running on it, or if it is no data directory
 */
export function lockMember({ member }: DataPaths): DirectoryLock {
  try {
    return systemDisk.lockDirectory(member)
  } catch (error) {
    if (error instanceof DirectoryInUseError) throw inUse(member, error)
    if (errorCode(error) !== 'ENOENT') throw error
    throw new Error(`open ${member}: no such file or directory`, { cause: error })
  }
}

/** Whether a member is running on a data directory, which stays as it is. */
export function isMemberRunning({ member }: DataPaths): boolean {
  return systemDisk.exists(member) && directoryHolder(member) !== undefined
}

/** Checks that no member is running on a data directory, and leaves it as it is. @throws Error if one is */
export function checkStopped(paths: DataPaths): void {
  if (isMemberRunning(paths)) throw inUse(paths.member)
}

function inUse(member: string, cause?: unknown): Error {
  return new Error(`${member} is in use: stop the member first`, { cause })
}
