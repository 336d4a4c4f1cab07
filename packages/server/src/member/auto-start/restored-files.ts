/**
 * Puts a restored member in the place of the old one. Two directories in `member/` let a start continue after a crash:
 *
 *     restoring/   a data directory that is being created, in `pending/`. Once it has a `member`, the old files are set aside
 *     restored/    the same after that, while its files are moved into place
 */
import { join } from 'node:path'
import { type DataPaths, dataPaths } from '@etcd-ts/data-dir'
import { type Disk, makeDurableDirectory, writeDurably } from '@etcd-ts/platform'
import { Wal } from '@etcd-ts/wal'
import { giveUpIdentity, isGivenUp, move } from './volume.ts'

function draftOf({ member }: DataPaths): DataPaths {
  return dataPaths(join(member, 'restoring'))
}

function stagedOf({ member }: DataPaths): DataPaths {
  return dataPaths(join(member, 'restored'))
}

/** Creates the restore that `installRestored` installs. It counts only once `fill` has resolved, whatever that has written. */
export async function draftRestore(
  paths: DataPaths,
  disk: Disk,
  fill: (dataDir: string) => Promise<void>,
): Promise<void> {
  const draft = draftOf(paths)
  const pending = dataPaths(join(draft.dataDir, 'pending'))
  try {
    await fill(pending.dataDir)
    await move(disk, pending.member, draft.member)
  } finally {
    if (disk.exists(pending.dataDir)) removeTree(disk, pending.dataDir)
  }
}

export function hasRestoredFiles(paths: DataPaths, disk: Disk): boolean {
  return [draftOf(paths), stagedOf(paths)].some(({ dataDir }) => disk.exists(dataDir))
}

export function hasCompleteRestore(paths: DataPaths, disk: Disk): boolean {
  return [draftOf(paths), stagedOf(paths)].some(({ member }) => disk.exists(member))
}

/** Installs a complete restore, and deletes an incomplete one. @param setAside moves the files that were given up */
export async function installRestored(
  paths: DataPaths,
  disk: Disk,
  setAside: () => Promise<void>,
): Promise<void> {
  if (!hasRestoredFiles(paths, disk)) return
  const [draft, staged] = [draftOf(paths), stagedOf(paths)]
  if (disk.exists(draft.member)) {
    // An earlier process may have been killed between a rename and its sync, here and below.
    await disk.syncDirectory(draft.dataDir)
    if (Wal.exists(disk, paths.wal) || isGivenUp(paths, disk)) giveUpIdentity(paths, disk)
    await setAside()
    await move(disk, draft.dataDir, staged.dataDir)
  }
  const namesIn = (path: string): string[] => (disk.exists(path) ? disk.list(path) : [])
  for (const name of namesIn(staged.snap)) await move(disk, join(staged.snap, name), join(paths.snap, name))
  await disk.syncDirectory(paths.snap)
  // Copied, because `--wal-dir` may be another file system.
  for (const name of namesIn(staged.wal).filter((each) => each.endsWith('.wal'))) {
    makeDurableDirectory(disk, paths.wal)
    await writeDurably(disk, join(paths.wal, name), disk.readFile(join(staged.wal, name)))
  }
  for (const { dataDir } of [draft, staged]) if (disk.exists(dataDir)) removeTree(disk, dataDir)
  await disk.syncDirectory(paths.member)
}

function removeTree(disk: Disk, path: string): void {
  if (disk.stat(path)?.kind !== 'directory') return disk.unlink(path)
  for (const name of disk.list(path)) removeTree(disk, join(path, name))
  disk.removeDirectory(path)
}
