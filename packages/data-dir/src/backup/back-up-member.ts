import { randomBytes } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { etcdserverpb, quote } from '@etcd-ts/api'
import { type RowEditor, readConsistentIndex, writeConsistentIndex } from '@etcd-ts/backend'
import { errorCode, makeDurableDirectory, systemDisk } from '@etcd-ts/platform'
import { SnapshotStore, Wal, WalError } from '@etcd-ts/wal'
import { copyDatabase, formatOf } from '../database/copy-database.ts'
import { memberDatabase, ownDatabase } from '../database/member-database.ts'
import { withDataFile } from '../database/read-database.ts'
import { VERSION_ROW, checkStorageVersion } from '../storage-version.ts'
import { lockMember } from '../lock-member.ts'
import { checkMatch } from '../log/check-match.ts'
import { type StoredLog, readLog } from '../log/stored-log.ts'
import type { DataPaths } from '../paths.ts'
import type { Reporter } from '../reporter.ts'
import { backupLog } from './backup-log.ts'
import { giveMemberToOwner } from '../ownership.ts'

const READ_ATTEMPTS_MAX = 5

const MEMBERSHIP = ['members', 'members_removed', 'cluster'] as const

export interface BackupOptions {
  readonly from: DataPaths
  readonly to: DataPaths
  /** Also copies the v3 keyspace. The member must then be stopped. */
  readonly withV3: boolean
  readonly logger: Reporter
}

/**
 * Copies a data directory without its cluster membership. A member started on the copy with `--force-new-cluster`
 * forms a new cluster. The database keeps the format of the original.
 *
 * On failure, the partial copy is removed.
 */
export async function backUpMember({ from, to, withV3, logger }: BackupOptions): Promise<void> {
  const dirs = [to.dataDir, to.member, to.wal]
  const made = dirs.filter((path) => path !== '' && !systemDisk.exists(path))
  try {
    makeDurableDirectory(systemDisk, to.snap)
    requireEmpty(to)
    requireDirectory(from.snap)
    requireDirectory(from.wal)
    const lock = withV3 ? lockMember(from) : undefined
    try {
      await copy({ from, to, withV3, logger })
    } finally {
      lock?.release()
    }
  } catch (error) {
    for (const path of made) await rm(path, { recursive: true, force: true })
    throw error
  }
}

async function copy({ from, to, withV3, logger }: BackupOptions): Promise<void> {
  const stored = reread(() => readLog(systemDisk, from))
  const { snapshot, snapshotIndex, hardState, entries } = stored
  const { term: snapshotTerm = 0, confState } = snapshot?.metadata ?? {}
  const log = backupLog(entries, { withV3, note: (text) => logger.info(text) })
  const { term = snapshotTerm, vote = 0n } = hardState ?? {}
  // Treat all entries as committed: a write may have been acknowledged before the WAL recorded its commit.
  const last = log.entries.at(-1) ?? { index: snapshotIndex, term: snapshotTerm }
  if (snapshot !== undefined) await new SnapshotStore(systemDisk, to.snap).save(snapshot)
  const source = withV3 ? await memberDatabase(from) : undefined
  const format = formatOf(source ?? ownDatabase(from))
  // Nothing could start on the copy either. etcd has its own rules for its files.
  if (source !== undefined && format === 'etcd-ts')
    await withDataFile(source, (rows) => checkMatch(rows, stored, from))
  await copyDatabase({
    source,
    target: to.db,
    format,
    change(rows) {
      const { index, term: appliedTerm } = readConsistentIndex(rows)
      removeMembership(rows)
      writeConsistentIndex(rows, withV3 ? { index: log.indexOf(index), term: appliedTerm } : last)
    },
  })
  // The copy belongs to no cluster yet.
  const metadata = etcdserverpb.Metadata.encode({ NodeID: randomId(), ClusterID: randomId() })
  const wal = Wal.create(systemDisk, to.wal, { metadata })
  const point = snapshotIndex > 0 ? { index: snapshotIndex, term: snapshotTerm, confState } : undefined
  wal.append({ term, vote, commit: last.index }, log.entries, point)
  await wal.close()
  giveMemberToOwner(to)
}

/**
 * Also removes the storage version, which follows the cluster version. Any release can then start on the rows.
 *
 * @throws Error if the storage version is unknown
 */
export function removeMembership(rows: RowEditor): void {
  checkStorageVersion(rows)
  for (const bucket of MEMBERSHIP) for (const [key] of rows.range(bucket)) rows.delete(bucket, key)
  rows.delete('meta', VERSION_ROW)
}

/** Retries `read` on a corruption error, because a running member may be in the middle of a write. */
function reread(read: () => StoredLog): StoredLog {
  for (let attempt = 1; ; attempt++) {
    try {
      return read()
    } catch (error) {
      const mayBeHalf = error instanceof WalError && error.reason === 'corrupt'
      if (!mayBeHalf || attempt === READ_ATTEMPTS_MAX) throw error
    }
  }
}

function requireEmpty({ snap }: DataPaths): void {
  const present = systemDisk.list(snap)
  if (present.length === 0) return
  const names = present.map((name) => quote(name)).join(' ')
  throw new Error(
    `failed creating backup snapshot dir ${snap}: expected ${quote(snap)} to be empty, got [${names}]`,
  )
}

/** @throws Error with etcd's text if the directory does not exist */
function requireDirectory(path: string): void {
  try {
    systemDisk.list(path)
  } catch (error) {
    throw errorCode(error) === 'ENOENT'
      ? new Error(`open ${path}: no such file or directory`, { cause: error })
      : error
  }
}

function randomId(): bigint {
  return randomBytes(8).readBigUInt64BE()
}
