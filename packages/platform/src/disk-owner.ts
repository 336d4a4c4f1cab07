/** Keeps a member's files usable by its service when another user, usually root, runs a tool on them. */
import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  lchownSync,
  openSync,
  statSync,
} from 'node:fs'
import { errorCode } from './disk.ts'

/** This user may not make the change, the ID is not mapped in this namespace, or the file system has no owners. */
const REFUSALS: readonly unknown[] = ['EPERM', 'EACCES', 'EINVAL', 'ENOTSUP', 'ENOSYS']

/**
 * Gives a new file the owner, group and mode of `model`, if that exists, as far as this user may. The caller must hold no
 * POSIX lock on the file, because closing any descriptor releases those.
 *
 * @param addedMode permissions that the file needs even if `model` lacks them
 */
export function copyAccess(model: string, path: string, addedMode = 0): void {
  const wanted = statSync(model, { throwIfNoEntry: false })
  if (wanted === undefined) return
  // The owner of the directory could have put a link there.
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW)
  try {
    // A systemd unit may kill the process for calling chown, so a member never does for its own files.
    const { uid, gid, mode } = fstatSync(descriptor)
    const wantedMode = (wanted.mode & 0o777) | addedMode
    const mayChown = uid === 0 || uid !== wanted.uid
    if (mayChown && gid !== wanted.gid) ifPermitted(() => fchownSync(descriptor, -1, wanted.gid))
    if ((mode & 0o777) !== wantedMode) ifPermitted(() => fchmodSync(descriptor, wantedMode))
    if (uid === 0 && wanted.uid !== 0) ifPermitted(() => fchownSync(descriptor, wanted.uid, -1))
  } finally {
    closeSync(descriptor)
  }
}

/** If root has created `paths` for a directory of another user, gives them that directory's owner and group. */
export function giveToOwnerOf(directory: string, paths: readonly string[]): void {
  const { uid, gid } = statSync(directory)
  if (process.geteuid?.() !== 0 || uid === 0) return
  for (const path of paths) ifPermitted(() => lchownSync(path, uid, gid))
}

function ifPermitted(change: () => void): void {
  try {
    change()
  } catch (error) {
    if (!REFUSALS.includes(errorCode(error))) throw error
  }
}
