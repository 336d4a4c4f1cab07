import {
  type Backend,
  BackendError,
  type BackendImporter,
  BboltEditor,
  readConsistentIndex,
  replaceDatabase,
} from '@etcd-ts/backend'
import type { Clock, Disk } from '@etcd-ts/platform'
import { lockDatabase } from '../lock-member.ts'
import type { DataPaths } from '../paths.ts'
import type { Reporter } from '../reporter.ts'

const PROGRESS_EVERY_MS = 5000

export interface AdoptionPorts {
  readonly disk: Disk
  readonly clock: Clock
  readonly logger: Reporter
  readonly importBackend: BackendImporter
}

/**
 * Replaces etcd's database with its conversion.
 *
 * @param converted open on the file that `convertedOf` names
 * @param options `keepsOriginal` leaves etcd's file as `db.etcd`
 */
export async function adoptDatabase(
  { db }: DataPaths,
  disk: Disk,
  converted: Backend,
  { keepsOriginal }: { readonly keepsOriginal: boolean },
): Promise<void> {
  if (keepsOriginal) disk.rename(db, originalOf(db))
  try {
    await converted.moveTo(db)
  } catch (error) {
    if (!disk.exists(db)) disk.rename(originalOf(db), db)
    throw error
  }
}

/** Completes an `adoptDatabase` that a crash interrupted between its two renames, if there was one. */
export async function finishAdoption({ db }: DataPaths, disk: Disk): Promise<void> {
  if (!disk.exists(db) && disk.exists(convertedOf(db))) await replaceDatabase(disk, convertedOf(db), db)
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

export function convertedOf(path: string): string {
  return `${path}.converted`
}

function originalOf(path: string): string {
  return `${path}.etcd`
}

/** Converts a bbolt file to LMDB, and logs the progress. @throws BackendError */
export async function convertDatabase(source: string, target: string, ports: AdoptionPorts): Promise<void> {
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
  }).catch((error: unknown) => {
    if (!(error instanceof BackendError) || error.reason !== 'transferFailed') throw error
    // LMDB reports a full disk as an I/O error.
    const text = `cannot convert ${source}: ${error.message}; check that the disk has room for a second copy`
    throw new BackendError('transferFailed', text, { cause: error })
  })
  logger.info('converted the database from bbolt to LMDB', {
    rows,
    bytes,
    'consistent-index': consistentIndex,
  })
}
