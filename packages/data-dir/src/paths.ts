import { join } from 'node:path'

/** The paths in a data directory, in etcd's layout. */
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
