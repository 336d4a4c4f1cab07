import { join } from 'node:path'
import { isBbolt } from '@etcd-ts/backend'
import type { Disk } from '@etcd-ts/platform'

export interface DataPaths {
  readonly dataDir: string
  /** The directory that a running member locks. */
  readonly member: string
  readonly wal: string
  /** The directory of the `.snap` files and the databases. */
  readonly snap: string
  readonly db: string
}

/** @param walDir a separate WAL directory; empty for the default location */
export function dataPaths(dataDir: string, walDir = ''): DataPaths {
  const member = join(dataDir, 'member')
  const snap = join(member, 'snap')
  return { dataDir, member, wal: walDir === '' ? join(member, 'wal') : walDir, snap, db: join(snap, 'db') }
}

/** @returns a sentence that says so if the file is missing or empty */
export function absenceOf(disk: Disk, path: string): string | undefined {
  const sizeBytes = disk.stat(path)?.sizeBytes
  if (sizeBytes === undefined) return `${path} is missing`
  return sizeBytes === 0 ? `${path} is empty` : undefined
}

/** Whether `path` is a bbolt database. */
export function isBboltFile(disk: Disk, path: string): boolean {
  if (!disk.exists(path)) return false
  const file = disk.open(path, 'read')
  try {
    return isBbolt(file)
  } finally {
    file.close()
  }
}
