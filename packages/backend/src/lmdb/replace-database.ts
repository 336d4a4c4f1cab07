/** The only way in which a database, of either format, gets its name. */
import { basename, dirname, join } from 'node:path'
import { type Disk, removeFile } from '@etcd-ts/platform'
import { lockFileOf } from './file.ts'

/** Both etcd and etcd-ts remove files with the prefix `tmp` at startup. */
export function draftOf(path: string): string {
  return join(dirname(path), `tmp.new.${basename(path)}`)
}

/** Removes a database and its lock file, as far as they exist. */
export async function removeDatabase(disk: Disk, path: string): Promise<void> {
  for (const file of [path, lockFileOf(path)]) await removeFile(disk, file)
}

/** Lists what an interrupted write of `path` has left. The drafts of etcd-ts 0.1.0 are named `<path>.tmp.*`. */
export function draftsOf(disk: Disk, path: string): string[] {
  const draft = basename(draftOf(path))
  const prefixes = [basename(path), draft].map((name) => `${name}.tmp.`)
  return disk
    .list(dirname(path))
    .filter(
      (name) =>
        name === draft || name === lockFileOf(draft) || prefixes.some((prefix) => name.startsWith(prefix)),
    )
    .map((name) => join(dirname(path), name))
}

async function removeDrafts(disk: Disk, path: string): Promise<void> {
  for (const draft of draftsOf(disk, path)) await removeFile(disk, draft)
}

/**
 * Durably renames a complete and durable database to `target`. After a crash or an error, `target` is either file.
 *
 * @param onRenamed for a file that LMDB has open, which keeps its lock file. Called as soon as it has its new name
 */
export async function replaceDatabase(
  disk: Disk,
  from: string,
  target: string,
  onRenamed?: () => void,
): Promise<void> {
  await disk.renameAsync(from, target)
  onRenamed?.()
  // A lock file describes one data file, and a tool may still be reading the old one.
  if (onRenamed !== undefined) await disk.renameAsync(lockFileOf(from), lockFileOf(target))
  else for (const lock of [from, target].map(lockFileOf)) await removeFile(disk, lock)
  for (const dir of new Set([dirname(target), dirname(from)])) await disk.syncDirectory(dir)
}

/**
 * Atomically creates or replaces the database `target`. A crash may leave a draft beside it; an error leaves none.
 *
 * @param write creates the draft and makes its content durable
 * @param replace for a caller that has to do more than `replaceDatabase`
 */
export async function writeDatabase<Result>(
  disk: Disk,
  target: string,
  write: (draft: string) => Promise<Result>,
  replace = (draft: string): Promise<void> => replaceDatabase(disk, draft, target),
): Promise<Result> {
  const isNew = !disk.exists(target)
  await removeDrafts(disk, target)
  try {
    const result = await write(draftOf(target))
    await replace(draftOf(target))
    return result
  } catch (error) {
    // Whoever finds a new file later takes its name for durable. One that has replaced another is the only copy.
    if (isNew) await removeDatabase(disk, target)
    await removeDrafts(disk, target)
    throw error
  }
}
