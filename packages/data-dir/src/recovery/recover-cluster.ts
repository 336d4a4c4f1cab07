import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import { storeRevision } from '@etcd-ts/mvcc'
import { makeDurableDirectory, systemDisk } from '@etcd-ts/platform'
import { SnapshotStore, Wal } from '@etcd-ts/wal'
import { compactRows, removeAlarms } from '../database/compact-rows.ts'
import { copyDatabase, formatOf } from '../database/copy-database.ts'
import { checkStopped } from '../lock-member.ts'
import { lastEntryOf, salvageLog } from '../log/stored-log.ts'
import { bootstrapMemberId } from '../members/ids.ts'
import type { Member } from '../members/member.ts'
import { type DataPaths, dataPaths } from '../paths.ts'
import type { Reporter } from '../reporter.ts'
import { RECOVERY_DRAFT, fillNewDirectory } from '../snapshot/new-directory.ts'
import { restoreMember } from '../snapshot/restore-snapshot.ts'
import type { RecoveryPlan } from './plan.ts'

/** More than any cluster has written since a client last heard of it. */
export const SKIPPED_REVISIONS = 1_000_000_000

export interface RecoveryOptions {
  readonly plan: RecoveryPlan
  /** Must be missing or empty. */
  readonly dataDir: string
  /** The member that has the state, and the only one with a vote. */
  readonly name: string
  readonly peerUrls: readonly string[]
  /** Those that get the state from it, once they start with empty data directories. They are learners. */
  readonly others: readonly Member[]
  /**
   * Applies the whole log of a member that has lost its cluster to its database, as the member itself would do.
   *
   * @returns the store of API 2 as JSON
   */
  readonly applyLog: (dataDir: string) => Promise<string>
  readonly logger: Reporter
}

/**
 * Creates the data directory for the first member of a new cluster, with the state that `plan` has found. Clients learn that their
 * history is gone, and never see a revision twice. The directories of the old cluster stay as they are.
 *
 * After a failure, nothing is left.
 */
export async function recoverCluster(options: RecoveryOptions): Promise<void> {
  const { plan, dataDir, name, peerUrls, others, applyLog, logger } = options
  // Another token than before gives the members other ids, so that the old ones cannot take them for their own.
  const token = randomUUID()
  const id = bootstrapMemberId(peerUrls, token)
  const learners = others.map((other): Member => {
    // A member with a name counts as started, and could not join with an empty directory.
    return {
      ...other,
      id: bootstrapMemberId(other.peerUrls, token),
      isLearner: true,
      name: '',
      clientUrls: [],
    }
  })
  const draft = dataPaths(join(dataDir, RECOVERY_DRAFT))
  const { log, database } = plan
  await fillNewDirectory(dataDir, async () => {
    makeDurableDirectory(systemDisk, draft.snap)
    const { path, applied } = database?.database ?? {}
    if (path !== undefined) await copyDatabase({ source: path, target: draft.db })
    if (log !== undefined) await copyLog(log.paths, applied?.index ?? 0, draft)
    // What a member writes while it is copied would be half of something.
    for (const used of [log, database]) if (used !== undefined) checkStopped(used.paths)
    const v2Store = log === undefined ? newestV2Store(plan.from.paths) : await applyLog(draft.dataDir)
    await restoreMember({
      snapshot: draft.db,
      v2Store,
      format: formatOf(path ?? draft.db),
      // A log that is applied in one go leaves history and free pages that the old cluster never had at the same time.
      isCompact: true,
      async prepare(copy) {
        await compactRows(copy, storeRevision(copy))
        removeAlarms(copy)
      },
      dataDir,
      walDir: '',
      memberId: id,
      members: [{ id, name, peerUrls, isLearner: false, clientUrls: [] }, ...learners],
      skipHashCheck: true,
      bumpRevision: SKIPPED_REVISIONS,
      logger,
    })
  })
}

/** The keys of API 2 as of the newest snapshot, where the log after it cannot be used. */
function newestV2Store({ snap }: DataPaths): string | undefined {
  const data = new SnapshotStore(systemDisk, snap).readNewest(() => true)?.data
  return data && Buffer.from(data).toString('utf8')
}

/** Copies what can be used of a log, for a database that contains the entries up to `applied`. */
async function copyLog(from: DataPaths, applied: number, to: DataPaths): Promise<void> {
  const log = salvageLog(systemDisk, from, applied, () => undefined)
  const { memberId, clusterId, snapshot, entries } = log
  if (snapshot !== undefined) await new SnapshotStore(systemDisk, to.snap).save(snapshot)
  const metadata = etcdserverpb.Metadata.encode({ NodeID: memberId, ClusterID: clusterId })
  const wal = Wal.create(systemDisk, to.wal, { metadata })
  const { index, term } = lastEntryOf(log)
  wal.append(log.hardState ?? { term, vote: 0n, commit: index }, entries, snapshot?.metadata)
  await wal.close()
}
