/** Folders for data that ends with its member. Those that dead processes have left are removed on the way. */
// oxlint-disable-next-line no-restricted-imports -- the folder is the program's, not a member's
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isLockFileName, systemClock, systemDisk } from '@etcd-ts/platform'

const PREFIX = 'etcd-ts-embedded-'
/** The holder of a folder touches its lock file once a second. */
const STALE_MS = 10_000

export interface TemporaryDirectory {
  readonly path: string
  remove(): Promise<void>
}

export async function makeTemporaryDirectory(): Promise<TemporaryDirectory> {
  const path = await mkdtemp(join(tmpdir(), PREFIX))
  const lock = systemDisk.lockDirectory(path)
  const swept = removeAbandoned()
  return {
    path,
    async remove() {
      await swept
      await rm(path, { recursive: true, force: true })
      lock.release()
    },
  }
}

async function removeAbandoned(): Promise<void> {
  const names = await readdir(tmpdir())
  const paths = names.filter((name) => name.startsWith(PREFIX)).map((name) => join(tmpdir(), name))
  // What cannot be looked at or removed belongs to another user, or somebody else is removing it.
  await Promise.allSettled(paths.map(removeIfAbandoned))
}

/** @throws DirectoryInUseError when a live process has the folder */
async function removeIfAbandoned(path: string): Promise<void> {
  const mark = (await readdir(path)).find(isLockFileName)
  if (mark === undefined) return
  const { mtimeMs } = await stat(join(path, mark))
  if (systemClock.wallMs() - mtimeMs < STALE_MS) return
  const lock = systemDisk.lockDirectory(path)
  try {
    await rm(path, { recursive: true, force: true })
  } finally {
    lock.release()
  }
}
