/**
 * Creates a data directory. Its drafts lie inside, because it may be a mount point whose parent is read-only. After a failure
 * nothing is left, and after a sudden end only drafts, which the next attempt removes.
 */
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { quote } from '@etcd-ts/api'
import { isLockFileName, makeDurableDirectory, systemDisk } from '@etcd-ts/platform'

/** Becomes `member` when it is complete. */
export const MEMBER_DRAFT = 'member.restoring'
/** A data directory for a member that only applies a log. */
export const RECOVERY_DRAFT = 'member.recovering'
const DRAFTS = [MEMBER_DRAFT, RECOVERY_DRAFT]

/** @throws Error with etcd's text, unless `dataDir` is missing or empty */
function refuseUsed(dataDir: string): void {
  const found = systemDisk.stat(dataDir)
  if (found === undefined) return
  const isLeftOver = (name: string): boolean => DRAFTS.includes(name) || isLockFileName(name)
  if (found.kind === 'directory' && systemDisk.list(dataDir).every(isLeftOver)) return
  throw new Error(`data-dir ${quote(dataDir)} not empty or could not be read`)
}

/** Runs `fill` while no other tool can write to `dataDir`. @throws as `refuseUsed`, DirectoryInUseError */
export async function fillNewDirectory(dataDir: string, fill: () => Promise<void>): Promise<void> {
  refuseUsed(dataDir)
  const isNew = !systemDisk.exists(dataDir)
  makeDurableDirectory(systemDisk, dataDir)
  const lock = systemDisk.lockDirectory(dataDir)
  try {
    await removeDrafts(dataDir)
    await fill()
  } finally {
    await removeDrafts(dataDir).finally(() => lock.release())
    // After a failure, what is there belongs to a member that has started in the meantime.
    if (isNew && systemDisk.list(dataDir).length === 0) systemDisk.removeDirectory(dataDir)
  }
}

async function removeDrafts(dataDir: string): Promise<void> {
  for (const name of DRAFTS) await rm(join(dataDir, name), { recursive: true, force: true })
}
