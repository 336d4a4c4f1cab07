import { decodeProposal, raftpb } from '@etcd-ts/api'
import { type RowEditor, readConsistentIndex } from '@etcd-ts/backend'
import { systemDisk } from '@etcd-ts/platform'
import { lockMember } from '../lock-member.ts'
import { readLog } from '../log/stored-log.ts'
import type { DataPaths } from '../paths.ts'
import type { Reporter } from '../reporter.ts'
import { rewriteDatabase } from './copy-database.ts'
import { memberDatabase } from './member-database.ts'

/** The latest etcd 3.N whose storage format is known. */
const MINOR_MAX = 7
/** The first etcd 3.N that records a storage version. */
const MINOR_WITH_VERSION = 6
export const VERSION_ROW = Buffer.from('storageVersion')

export interface MigrationOptions {
  /** The N of the target release 3.N. */
  readonly minor: number
  readonly force: boolean
  readonly logger: Reporter
}

/**
 * Converts a stopped member's data directory for etcd 3.N: the database becomes a bbolt file with that storage
 * version. The WAL and snapshots are already in etcd's format. etcd-ts can also start on the result.
 *
 * @throws Error if a member is running on the directory, or if that release could not read it. Nothing is changed
 *   then
 */
export async function migrateDatabase(
  paths: DataPaths,
  { minor, force, logger }: MigrationOptions,
): Promise<void> {
  const lock = lockMember(paths)
  try {
    const { snapshotIndex, entries } = readLog(systemDisk, paths)
    const fault = faultOf(minor, entries)
    if (fault !== undefined && !force) throw new Error(fault)
    if (fault !== undefined) logger.warn('normal migrate failed, trying with force', { error: fault })
    let reportedRows = 0
    await rewriteDatabase(paths.db, {
      source: await memberDatabase(paths),
      format: 'etcd',
      change(copy) {
        checkComplete(copy, snapshotIndex)
        if (minor < MINOR_WITH_VERSION) copy.delete('meta', VERSION_ROW)
        else copy.put('meta', VERSION_ROW, Buffer.from(`3.${minor}.0`))
      },
      onProgress({ rows }) {
        if (rows - reportedRows < 1_000_000) return
        reportedRows = rows
        logger.info('migrating', { rows })
      },
    })
    logger.info('updated storage version', { 'new-storage-version': `3.${minor}.0` })
  } finally {
    lock.release()
  }
}

/** Returns the error with which etcd would reject the migration, if any. */
function faultOf(minor: number, entries: readonly raftpb.Entry[]): string | undefined {
  if (minor > MINOR_MAX) return `cannot create migration plan: version "3.${minor}.0" is not supported`
  return minor < MINOR_WITH_VERSION && entries.some(needsVersion)
    ? 'cannot downgrade storage, WAL contains newer entries'
    : undefined
}

/** Whether the entry requires etcd 3.6 or later. */
function needsVersion({ type, data }: raftpb.Entry): boolean {
  if (type !== raftpb.EntryType.EntryNormal || data === undefined || data.length === 0) return false
  const proposal = decodeProposal(data)
  return proposal.kind === 'v3' && proposal.request.downgradeVersionTest !== undefined
}

/** A member cannot start on a database that is older than its WAL's snapshot. */
function checkComplete(copy: RowEditor, snapshotIndex: number): void {
  const { index } = readConsistentIndex(copy)
  if (index >= snapshotIndex) return
  throw new Error(
    `the database ends at entry ${index}, before the snapshot at ${snapshotIndex}: it does not belong to this log`,
  )
}
