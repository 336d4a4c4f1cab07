import { join } from 'node:path'
import type { Disk } from '@etcd-ts/platform'

const NAME = /^([0-9a-f]{16})\.snap\.db$/

/** Removes received states, and their lock files. @param isWanted whether to keep the state of the snapshot at `index` */
export function removeReceivedDatabases(
  disk: Disk,
  folder: string,
  isWanted: (index: number) => boolean,
): void {
  for (const name of disk.list(folder)) {
    const match = NAME.exec(name.replace(/-lock$/, ''))
    if (match !== null && !isWanted(Number.parseInt(match[1] ?? '', 16))) disk.unlink(join(folder, name))
  }
}
