import { isBbolt } from '@etcd-ts/backend'
import type { Disk } from '@etcd-ts/platform'

/** Whether `path` is a bbolt database. */
export function isOfEtcd(disk: Disk, path: string): boolean {
  if (!disk.exists(path)) return false
  const file = disk.open(path, 'read')
  try {
    return isBbolt(file)
  } finally {
    file.close()
  }
}
