import { parseJson, raftpb } from '@etcd-ts/api'
import { type RowEditor, writeConsistentIndex } from '@etcd-ts/backend'
import { type Disk, messageOf, systemDisk } from '@etcd-ts/platform'
import { SnapshotStore, Wal } from '@etcd-ts/wal'
import { lockMember } from '../lock-member.ts'
import {
  type AppliedState,
  type ReplayCluster,
  readAppliedState,
  takeSnapshot,
} from '../log/applied-state.ts'
import { isLeaveRecord, unsupportedBy } from '../log/entry-support.ts'
import { pointOf } from '../log/start-snapshot.ts'
import { holdsV2Data } from '../log/v2-content.ts'
import { type Rows, writeClusterState } from '../members/cluster-state.ts'
import { confStateJson, confStateOf } from '../members/conf-state.ts'
import { jsonFields } from '../members/json-fields.ts'
import type { DataPaths } from '../paths.ts'
import type { Reporter } from '../reporter.ts'
import { rewriteDatabase } from './copy-database.ts'
import { memberDatabase } from './member-database.ts'
import { withDatabase } from './read-database.ts'
import {
  MINOR_MAX,
  MINOR_WITH_VERSION,
  VERSION_ROW,
  checkStorageVersion,
  minorOf,
} from '../storage-version.ts'
import { MemberDisk } from '../ownership.ts'

const DOWNGRADE_ROW = Buffer.from('downgrade')
const CONF_STATE_ROW = Buffer.from('confState')
const TERM_ROW = Buffer.from('term')

export interface MigrationOptions {
  /** The N of the target release 3.N. */
  readonly minor: number
  /** Turns each reason to refuse into a warning. No keys are deleted either way. */
  readonly force: boolean
  readonly replay: ReplayCluster
  readonly logger: Reporter
}

/**
 * Converts a stopped member's data directory for etcd 3.N. The database becomes a bbolt file with that storage
 * version and the exact membership. If the release could not replay the applied entries, a new snapshot covers them.
 * etcd-ts can also start on the result.
 *
 * @throws Error if a member is running on the directory, or if that release could not take it over. Nothing is
 *   changed then
 */
export async function migrateDatabase(paths: DataPaths, options: MigrationOptions): Promise<void> {
  const { minor, logger } = options
  const lock = lockMember(paths)
  try {
    const source = await memberDatabase(paths)
    const plan = await withDatabase(source, (rows) => planMigration(paths, rows, options))
    let reportedRows = 0
    await rewriteDatabase(paths.db, {
      source,
      format: 'etcd',
      change: (copy) => changeRows(copy, plan, minor),
      onProgress({ rows }) {
        if (rows - reportedRows < 1_000_000) return
        reportedRows = rows
        logger.info('migrating', { rows })
      },
      async onCopied() {
        if (!plan.needsSnapshot) return
        const disk = new MemberDisk(source)
        try {
          await addSnapshot(disk, paths, plan, logger)
        } finally {
          await disk.close()
        }
      },
    })
    logger.info('updated storage version', { 'new-storage-version': `3.${minor}.0` })
  } finally {
    lock.release()
  }
}

/** The state that the directory will have. */
interface Plan extends AppliedState {
  readonly endsDowngrade: boolean
}

function planMigration(
  paths: DataPaths,
  rows: Rows,
  { minor, force, replay, logger }: MigrationOptions,
): Plan {
  const refuse = (reason: string): void => {
    if (!force) throw new Error(reason)
    logger.warn('normal migrate failed, trying with force', { error: reason })
  }
  if (minor > MINOR_MAX) refuse(`cannot create migration plan: version "3.${minor}.0" is not supported`)
  try {
    checkStorageVersion(rows)
  } catch (error) {
    refuse(messageOf(error))
  }
  const state = readAppliedState(systemDisk, paths, rows, replay)
  const { log, applied, cluster } = state
  const release = `etcd 3.${minor}`

  // A member without peers has nobody to disagree with, so its versions can simply be rewritten.
  const isAlone =
    cluster.members.length === 1 &&
    !log.entries.some(({ index, type }) => index > applied.index && type === raftpb.EntryType.EntryConfChange)
  const lowersVersion = minorOf(cluster.version) > minor
  if (lowersVersion && !isAlone) {
    const next = minorOf(cluster.version) - 1
    const means = next < 5 ? `--cluster-version-max=3.${next}` : `"etcdctl downgrade enable 3.${next}"`
    refuse(
      `${release} cannot run at cluster version ${cluster.version}: lower it first with ${means}, ` +
        'or stop all members and migrate each with --force',
    )
  }
  const downgradeTarget = downgradeTargetOf(rows)
  // Only 3.5 stops if it is not the target.
  const isOtherDowngrade = minor === 5 && downgradeTarget !== undefined && minorOf(downgradeTarget) !== minor
  if (isOtherDowngrade && !isAlone) {
    refuse(
      `${release} cannot run during the downgrade to ${downgradeTarget}: finish it, or run "etcdctl downgrade cancel"`,
    )
  }
  if (minor >= MINOR_WITH_VERSION && holdsV2Data(state.v2)) {
    refuse(
      `${release} has no v2 API, but the member has v2 keys, users or roles: delete them first, or migrate to 3.5. ` +
        'With --force, etcd discards them (3.6 only if started with --v2-deprecation=write-only-skip-check)',
    )
  }
  // Recording a final snapshot again lets the WAL hide overwritten entries, which etcd would otherwise read after it.
  const endsWithSnapshot = log.snapshotIndex > 0 && log.entries.length === 0
  // etcd exits on the cluster version of its snapshot, even if a later entry lowers it.
  const startsAbove = minorOf(replay({ ...log, entries: [] }, cluster).cluster.version) > minor
  let needsSnapshot = state.needsSnapshot || lowersVersion || startsAbove || endsWithSnapshot
  for (const entry of log.entries) {
    const what = unsupportedBy(minor, entry)
    // A record would stop the next upgrade, of a cluster that has never used the v2 API.
    if (what === undefined && !isLeaveRecord(entry)) continue
    if (entry.index <= applied.index) needsSnapshot = true
    else {
      refuse(
        `entry ${entry.index} of the WAL holds ${what ?? 'a record of "member leave"'}, which ${what ? release : 'etcd 3.6'} cannot apply, and the database does not include it yet: ` +
          'start etcd-ts on the directory, wait until it is healthy, and stop it with SIGTERM',
      )
      break
    }
  }
  return {
    ...state,
    cluster: lowersVersion ? { ...cluster, version: `3.${minor}.0` } : cluster,
    needsSnapshot,
    // 3.4 can never end a downgrade, and 3.5 would refuse to start on it after the next upgrade.
    endsDowngrade: lowersVersion || isOtherDowngrade || minor < 5,
  }
}

/** The target version of the downgrade in progress, if any. */
function downgradeTargetOf(rows: Rows): string | undefined {
  const row = rows.get('cluster', DOWNGRADE_ROW)
  if (row === undefined) return undefined
  const { enabled, 'target-version': target } = jsonFields(parseJson(Buffer.from(row).toString('utf8')))
  return enabled === true && typeof target === 'string' ? target : undefined
}

function changeRows(rows: RowEditor, { applied, cluster, endsDowngrade }: Plan, minor: number): void {
  writeClusterState(rows, cluster)
  if (endsDowngrade) rows.delete('cluster', DOWNGRADE_ROW)
  if (minor < MINOR_WITH_VERSION) rows.delete('meta', VERSION_ROW)
  else rows.put('meta', VERSION_ROW, Buffer.from(`3.${minor}.0`))
  if (minor < 5) {
    // 3.4 would not update these, and a later release would trust the stale values.
    rows.delete('meta', TERM_ROW)
    rows.delete('meta', CONF_STATE_ROW)
  } else {
    writeConsistentIndex(rows, applied)
    rows.put('meta', CONF_STATE_ROW, Buffer.from(confStateJson(confStateOf(cluster.members))))
  }
}

async function addSnapshot(disk: Disk, paths: DataPaths, plan: Plan, logger: Reporter): Promise<void> {
  const { snapshot, hardState } = takeSnapshot(plan)
  await new SnapshotStore(disk, paths.snap).save(snapshot)
  const { wal } = Wal.open(disk, paths.wal, pointOf(plan.log.snapshot))
  try {
    wal.append(hardState, [], snapshot.metadata)
    await wal.sync()
  } finally {
    await wal.close()
  }
  logger.info('saved snapshot', {
    'snapshot-index': plan.applied.index,
    'cluster-version': plan.cluster.version,
  })
}
