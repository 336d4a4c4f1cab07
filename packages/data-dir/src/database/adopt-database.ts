import { dirname } from 'node:path'
import { type BackendImporter, BboltEditor, readConsistentIndex } from '@etcd-ts/backend'
import type { Clock, Disk } from '@etcd-ts/platform'
import { lockDatabase } from '../lock-member.ts'
import { readLog } from '../log/stored-log.ts'
import { type DataPaths, isBboltFile } from '../paths.ts'
import type { Reporter } from '../reporter.ts'

const PROGRESS_EVERY_MS = 5000

export interface AdoptionPorts {
  readonly disk: Disk
  readonly clock: Clock
  readonly logger: Reporter
  readonly importBackend: BackendImporter
}

/**
 * Converts etcd's database in place if there is one, and keeps the original as `db.etcd`. The original keeps its name
 * until the conversion is complete, so etcd can still start after an interrupted one.
 *
 * @param paths the database may already be converted, or missing
 * @throws BackendError if the database is corrupt, or as `readLog` if the WAL is. The directory is then unchanged
 */
export async function adoptDatabase(paths: DataPaths, ports: AdoptionPorts): Promise<void> {
  const { disk } = ports
  const path = paths.db
  const converted = convertedOf(path)
  if (isBboltFile(disk, path)) {
    // Check the WAL first. etcd accepts some WALs that etcd-ts rejects, but could not start once the database is
    // converted.
    readLog(disk, paths)
    await convert(path, converted, ports)
    disk.rename(path, originalOf(path))
  }
  // This also completes a start that was interrupted between the two renames.
  if (disk.exists(path) || !disk.exists(converted)) return
  disk.rename(converted, path)
  disk.syncDirectoryNow(dirname(path))
}

/**
 * Removes the empty database that etcd leaves if its first start fails before it creates a WAL.
 *
 * @returns false if etcd's database has data, in which case it is kept
 * @throws DirectoryInUseError if etcd has opened it since the directory was locked, for example during discovery
 */
export function removeUnusedDatabase(paths: DataPaths, disk: Disk): boolean {
  const lock = lockDatabase(disk, paths)
  if (lock === undefined) return true
  try {
    if (hasData(paths.db, disk)) return false
    disk.unlink(paths.db)
    return true
  } finally {
    lock.release()
  }
}

function hasData(path: string, disk: Disk): boolean {
  const file = disk.open(path, 'read')
  try {
    const rows = new BboltEditor(file)
    return readConsistentIndex(rows).index > 0 || rows.lastKey('key') !== undefined
  } finally {
    file.close()
  }
}

/** Removes the original that `adoptDatabase` kept, for when it was only a copy of a snapshot. */
export function removeAdopted(path: string, disk: Disk): void {
  const original = originalOf(path)
  if (disk.exists(original)) disk.unlink(original)
}

export function convertedOf(path: string): string {
  return `${path}.converted`
}

function originalOf(path: string): string {
  return `${path}.etcd`
}

async function convert(source: string, target: string, ports: AdoptionPorts): Promise<void> {
  const { disk, clock, logger, importBackend } = ports
  logger.info('converting the database from bbolt to LMDB', {
    path: source,
    'size-bytes': disk.stat(source)?.sizeBytes,
  })
  let reportedMs = clock.monotonicMs()
  const { rows, bytes, consistentIndex } = await importBackend({
    source,
    target,
    onProgress: (progress) => {
      if (clock.monotonicMs() - reportedMs < PROGRESS_EVERY_MS) return
      reportedMs = clock.monotonicMs()
      logger.info('converting the database from bbolt to LMDB', { ...progress })
    },
  })
  logger.info('converted the database from bbolt to LMDB', {
    rows,
    bytes,
    'consistent-index': consistentIndex,
  })
}
