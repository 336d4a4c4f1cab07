/**
 * Creates a data directory. Staging directories go inside it, because it may be a mount point with a read-only
 * parent. A failure leaves nothing behind. A crash leaves only staging directories, which the next attempt removes.
 */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { quote } from '@etcd-ts/api'
import { isLockFileName, makeDurableDirectory, systemDisk } from '@etcd-ts/platform'

/** Renamed to `member` when complete. */
export const MEMBER_DRAFT = 'member.restoring'
/** A temporary data directory in which a WAL is applied. */
export const RECOVERY_DRAFT = 'member.recovering'
const DRAFTS = [MEMBER_DRAFT, RECOVERY_DRAFT]

/** @throws Error with etcd's text, unless `dataDir` is missing or empty */
function requireUnused(dataDir: string): void {
  const found = systemDisk.stat(dataDir)
  if (found === undefined) return
  const isLeftOver = (name: string): boolean => DRAFTS.includes(name) || isLockFileName(name)
  if (found.kind === 'directory' && systemDisk.list(dataDir).every(isLeftOver)) return
  throw new Error(`data-dir ${quote(dataDir)} not empty or could not be read`)
}

/** Runs `fill` while holding the lock on `dataDir`. @throws as `requireUnused`, DirectoryInUseError */
export async function fillNewDirectory(dataDir: string, fill: () => Promise<void>): Promise<void> {
  requireUnused(dataDir)
  const isNew = !systemDisk.exists(dataDir)
  makeDurableDirectory(systemDisk, dataDir)
  const lock = systemDisk.lockDirectory(dataDir)
  try {
    await removeDrafts(dataDir)
    await fill()
  } finally {
    await removeDrafts(dataDir).finally(() => lock.release())
    // After a failure, any remaining content belongs to a member that started concurrently.
    if (isNew && systemDisk.list(dataDir).length === 0) systemDisk.removeDirectory(dataDir)
  }
}

async function removeDrafts(dataDir: string): Promise<void> {
  for (const name of DRAFTS) await rm(join(dataDir, name), { recursive: true, force: true })
}
