import { join } from 'node:path'
import { type Disk, removeFile } from '@etcd-ts/platform'

const NAME = /^([0-9a-f]{16})\.snap\.db$/

/** Removes received databases and their lock files, except those whose snapshot index `isWanted` accepts. */
export async function removeReceivedDatabases(
  disk: Disk,
  dir: string,
  isWanted: (index: number) => boolean,
): Promise<void> {
  for (const name of disk.list(dir)) {
    const match = NAME.exec(name.replace(/-lock$/, ''))
    if (match !== null && !isWanted(Number.parseInt(match[1] ?? '', 16)))
      await removeFile(disk, join(dir, name))
  }
}
