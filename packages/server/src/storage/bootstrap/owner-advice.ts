/** Explains a permission error in the data or WAL directory. etcd's image runs as root, so that is who owns most existing volumes. */
// oxlint-disable-next-line no-restricted-imports -- a `Disk` has no owners, and only the `etcd` program prints this advice
import { accessSync, constants, existsSync, statSync } from 'node:fs'
import { dirname, join, relative, resolve, sep } from 'node:path'
import type { DataPaths } from '@etcd-ts/data-dir'

const { R_OK, W_OK, X_OK } = constants

/**
 * @param denied the path of a call that has failed with EACCES
 * @returns who owns the obstacle, and the two remedies; undefined if `denied` is not the member's, or the owner is not the cause
 */
export function ownerAdvice(denied: string, { dataDir, wal }: DataPaths): string | undefined {
  const path = resolve(denied)
  const directories = [resolve(dataDir), resolve(wal)]
  // The call may have been for a missing parent.
  const directory =
    directories.find((it) => contains(it, path)) ?? directories.find((it) => contains(path, it))
  const obstacle = obstacleTo(path)
  if (directory === undefined || obstacle === undefined) return undefined
  const [owner, user] = [statSync(obstacle).uid, process.geteuid!()]
  if (owner === user) return undefined

  // A directory that this user can already write to may be shared, as /tmp is, so its other entries must keep their owners.
  const isShared = directory === sep || isUsable(directory)
  const target = isShared ? join(directory, relative(directory, path).split(sep)[0]!) : directory
  const commands = [
    ...(contains(target, obstacle) || isAllowed(obstacle, X_OK) ? [] : [`chmod a+x ${quote(obstacle)}`]),
    ...(existsSync(target) ? [] : [`mkdir -p ${quote(target)}`]),
    `chown -RH ${user}:${process.getegid!()} ${quote(target)}`,
  ]
  return (
    `${obstacle} is owned by ${nameOf(owner)}, but etcd runs as ${nameOf(user)}; either run \`${commands.join(' && ')}\` as root, ` +
    `or run etcd as the owner (docker run --user ${owner}, runAsUser: ${owner})`
  )
}

/** `path` itself or the nearest directory above it that is visible, if this user cannot use it. */
function obstacleTo(path: string): string | undefined {
  if (!existsSync(path)) return obstacleTo(dirname(path))
  if (!isUsable(path)) return path
  // Renaming or removing a file needs permission for its directory.
  return statSync(path).isDirectory() ? undefined : obstacleTo(dirname(path))
}

function isUsable(path: string): boolean {
  return existsSync(path) && isAllowed(path, R_OK | W_OK | (statSync(path).isDirectory() ? X_OK : 0))
}

function isAllowed(path: string, mode: number): boolean {
  try {
    accessSync(path, mode)
    return true
  } catch {
    return false
  }
}

function contains(directory: string, path: string): boolean {
  return relative(directory, path).split(sep)[0] !== '..'
}

/** Numbers mean the same inside and outside a container, and names do not. */
function nameOf(uid: number): string {
  return uid === 0 ? 'root (uid 0)' : `uid ${uid}`
}

function quote(path: string): string {
  return /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`
}
