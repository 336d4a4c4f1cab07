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
import { firstRevisionAfter } from '../snapshot/first-revision.ts'
import { RECOVERY_DRAFT, fillNewDirectory } from '../snapshot/new-directory.ts'
import { type RestoreOptions, restoreMember } from '../snapshot/restore-snapshot.ts'
import type { RecoveryPlan } from './plan.ts'

export interface RecoveryOptions extends Pick<RestoreOptions, 'firstRevision' | 'replacedIds'> {
  readonly plan: RecoveryPlan
  /** Must be missing or empty. */
  readonly dataDir: string
  /** The member that holds the state and is the only voter. */
  readonly name: string
  readonly peerUrls: readonly string[]
  /** The members that join as learners, with empty data directories. */
  readonly others: readonly Member[]
  /**
   * Applies a member's entire WAL to its database, as the member itself would.
   *
   * @returns the v2 store as JSON
   */
  readonly applyLog: (dataDir: string) => Promise<Uint8Array>
  /** Whether the caller holds the locks of the old directories. Default: false */
  readonly isLocked?: boolean
  readonly logger: Reporter
}

/**
 * Creates the data directory of the first member of a new cluster, with the state of `plan`. The revision is bumped
 * and the history compacted, so clients notice the recovery and never see a revision reused. The old directories are
 * not modified.
 *
 * On failure, nothing is left behind.
 */
export async function recoverCluster(options: RecoveryOptions): Promise<void> {
  const { plan, dataDir, name, peerUrls, others, applyLog, logger } = options
  // A new token gives the members new ids, so surviving old members cannot mistake them for their peers.
  const token = randomUUID()
  const id = bootstrapMemberId(peerUrls, token)
  const learners = others.map((other): Member => {
    // A named member counts as started, and could not join with an empty data directory.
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
    if (log !== undefined) await copyLog(log.paths, applied?.index ?? 0, draft, plan.survivor)
    // If a member started during the copy, the copy may be inconsistent.
    for (const used of [log, database]) if (used !== undefined && !options.isLocked) checkStopped(used.paths)
    const v2Store = log === undefined ? newestV2Store(plan.from.paths) : await applyLog(draft.dataDir)
    await restoreMember({
      snapshot: draft.db,
      v2Store,
      format: formatOf(path ?? draft.db),
      // Applying the whole WAL at once accumulates more history and free pages than the old cluster ever had.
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
      bumpRevision: 0,
      firstRevision: options.firstRevision ?? ((revision) => firstRevisionAfter(revision, Date.now())),
      replacedIds: options.replacedIds ?? (log?.log === undefined ? [] : [log.log.clusterId]),
      logger,
    })
  })
}

/** Returns the v2 store of the newest snapshot, for when the WAL is unusable. */
function newestV2Store({ snap }: DataPaths): Uint8Array | undefined {
  return new SnapshotStore(systemDisk, snap).readNewest(() => true)?.data
}

/**
 * Copies the usable part of a WAL, for a database that has applied the entries through `applied`.
 *
 * @param owner the member that will apply the copy. The one that wrote the WAL cannot, if it has been removed
 */
async function copyLog(
  from: DataPaths,
  applied: number,
  to: DataPaths,
  owner: Member | undefined,
): Promise<void> {
  const log = salvageLog(systemDisk, from, applied, () => undefined)
  const { memberId, clusterId, snapshot, entries } = log
  if (snapshot !== undefined) await new SnapshotStore(systemDisk, to.snap).save(snapshot)
  const metadata = etcdserverpb.Metadata.encode({ NodeID: owner?.id ?? memberId, ClusterID: clusterId })
  const wal = Wal.create(systemDisk, to.wal, { metadata })
  const { index, term } = lastEntryOf(log)
  wal.append(log.hardState ?? { term, vote: 0n, commit: index }, entries, snapshot?.metadata)
  await wal.close()
}
