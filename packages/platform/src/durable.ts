/**
 * How a file that a later start or restore needs gets onto the disk. A file system may persist a name before the content, so
 * the content is synced under another name first.
 */
import { dirname } from 'node:path'
import { type Disk, type DiskFile, errorCode, removeFile } from './disk.ts'

/**
 * Creates or replaces a file without blocking. After an error or a power failure, `path` is as it was
 * or has all of `content`. The directory must be durable already: see `makeDurableDirectory`.
 *
 * @param content the bytes, or a function that writes them
 * @param draft the temporary name, on the same file system. A crash may leave this file; the next call overwrites it.
 *   So the caller must hold the directory's lock; elsewhere, see `temporaryFile`
 * @param permissions default: 0o600
 */
export async function writeDurably(
  disk: Disk,
  path: string,
  content: Uint8Array | ((file: DiskFile) => Promise<void>),
  draft = `${path}.tmp`,
  permissions?: number,
): Promise<void> {
  const file = await disk.openAsync(draft, 'replace', permissions)
  try {
    try {
      if (typeof content === 'function') await content(file).then(() => file.datasync())
      else await file.writeAsync([content], 0, true)
    } finally {
      file.close()
    }
    await renameDurably(disk, draft, path)
  } catch (error) {
    await removeFile(disk, draft).catch(() => {
      // The first error names the cause.
    })
    throw error
  }
}

/** The blocking form of `writeDurably`, for startup. An error may leave the draft too. */
export function writeDurablyNow(disk: Disk, path: string, content: Uint8Array, draft = `${path}.tmp`): void {
  disk.writeFile(draft, content)
  // Opening it for writing would start the disk's thread.
  const file = disk.open(draft, 'read')
  try {
    file.datasyncNow()
  } finally {
    file.close()
  }
  disk.rename(draft, path)
  disk.syncDirectoryNow(dirname(path))
}

/** The last step of `writeDurably`, for a file or directory whose content is already synced. */
export async function renameDurably(disk: Disk, from: string, to: string): Promise<void> {
  await disk.renameAsync(from, to)
  for (const directory of new Set([dirname(to), dirname(from)])) await disk.syncDirectory(directory)
}

/**
 * Creates a directory and any missing parents, and makes every entry on the path durable. Blocks.
 *
 * Call this before promising that a file in the directory is durable, because losing any ancestor loses the file.
 * Existing directories are synced too: the process that created them may have crashed before syncing.
 */
export function makeDurableDirectory(disk: Disk, path: string, permissions?: number): void {
  const above = dirname(path)
  if (above === path) return
  makeDurableDirectory(disk, above, permissions)
  if (!disk.exists(path)) disk.makeDirectory(path, permissions)
  try {
    disk.syncDirectoryNow(above)
  } catch (error) {
    const code = errorCode(error)
    // If the parent is unreadable or read-only, none of our processes can have just created an entry in it.
    if (code !== 'EACCES' && code !== 'EPERM' && code !== 'EROFS' && code !== 'EINVAL') throw error
  }
}
