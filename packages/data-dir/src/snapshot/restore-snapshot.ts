import { rm, stat, writeFile } from 'node:fs/promises'
import { join, relative, sep } from 'node:path'
import { etcdserverpb, hexId, quote } from '@etcd-ts/api'
import { type RowEditor, writeConsistentIndex } from '@etcd-ts/backend'
import { makeDurableDirectory, renameDurably, systemDisk } from '@etcd-ts/platform'
import { V2Store } from '@etcd-ts/v2store'
import { SnapshotStore, Wal } from '@etcd-ts/wal'
import { removeMembership } from '../backup/back-up-member.ts'
import { removeAlarms } from '../database/compact-rows.ts'
import { type CopyOptions, type DatabaseFormat, copyDatabase } from '../database/copy-database.ts'
import { clearMark } from '../database/marks.ts'
import { createLog } from '../log/create-log.ts'
import { holdsV2Data } from '../log/v2-content.ts'
import { confStateJson, confStateOf } from '../members/conf-state.ts'
import { clusterIdOf, restoredClusterId } from '../members/ids.ts'
import { type Member, memberJson, raftAttributesJson } from '../members/member.ts'
import { recordReplacement } from '../members/replaced-clusters.ts'
import { type DataPaths, dataPaths } from '../paths.ts'
import type { Reporter } from '../reporter.ts'
import { checkDigest, requireDigest } from './check-digest.ts'
import { MEMBER_DRAFT, fillNewDirectory } from './new-directory.ts'
import { readV2Section } from './v2-section.ts'
import { giveMemberToOwner } from '../ownership.ts'

export interface RestoreOptions {
  /** A file from `snapshot save`, or a database from a data directory. */
  readonly snapshot: string
  /** The bytes of a snapshot that cannot be read in place, such as a pipe. `snapshot` is then only its name. */
  readonly content?: AsyncIterable<Uint8Array> | undefined
  /** Must be missing or empty. */
  readonly dataDir: string
  /** A separate WAL directory, which must not exist; empty for the default location. */
  readonly walDir: string
  /** The member to create, one of `members`. */
  readonly memberId: bigint
  /** All members of the new cluster. Each is restored from the same snapshot. */
  readonly members: readonly Member[]
  /** Needed for a database copied from a data directory, which has no hash. */
  readonly skipHashCheck: boolean
  /**
   * Added to the current revision, with all earlier ones marked as compacted, so that clients notice the restore. 0
   * for no bump.
   */
  readonly bumpRevision: number
  /** Chooses the new revision from that of the snapshot, in place of `bumpRevision`. etcd's tools cannot do that. */
  readonly firstRevision?: ((revision: number) => number) | undefined
  /** The clusters that the new one replaces. Default: none */
  readonly replacedIds?: readonly bigint[]
  /** Edits the snapshot's rows, for example to replay later changes. */
  readonly prepare?: CopyOptions['prepare']
  /** Edits the snapshot's v2 store in the same way. */
  readonly prepareV2?: ((store: V2Store) => Promise<void>) | undefined
  /** For a recovery: the v2 store of the old members, as JSON. Default: that of the snapshot */
  readonly v2Store?: Uint8Array | undefined
  /** The format of the new database. Default: `etcd`, which both etcd and etcd-ts accept */
  readonly format?: DatabaseFormat
  /** Omits the snapshot's free pages. Default: false */
  readonly isCompact?: boolean
  readonly logger: Reporter
}

/** The term of the bootstrap entries. */
const TERM = 1
const REPORT_EVERY_MS = 1000
/** A member cannot count beyond 2^53 - 1. This leaves it 89 years at 100,000 writes per second. */
const REVISION_MAX = 2 ** 53 - 2 ** 48

/**
 * Creates the data directory of one member of a new cluster from a snapshot. Both etcd and etcd-ts can start on it,
 * except that etcd 3.6 rejects v2 data.
 *
 * @throws Error with etcd's text, BackendError
 */
export async function restoreSnapshot(options: RestoreOptions): Promise<void> {
  await fillNewDirectory(options.dataDir, () => restoreMember(options))
}

/** The body of `restoreSnapshot`. Must run inside `fillNewDirectory`. */
export async function restoreMember(options: RestoreOptions): Promise<void> {
  const { snapshot, content, dataDir, walDir, skipHashCheck, logger } = options
  const target = dataPaths(dataDir, walDir)
  if (walDir !== '' && systemDisk.exists(walDir)) throw new Error(`wal-dir ${quote(walDir)} exists`)
  const places = { path: snapshot, 'data-dir': dataDir, 'wal-dir': target.wal, 'snap-dir': target.snap }
  logger.info('restoring snapshot', places)
  const member = join(dataDir, MEMBER_DRAFT)
  const snap = join(member, 'snap')
  const walInMember = relative(target.member, target.wal)
  const wal = walInMember.split(sep)[0] === '..' ? target.wal : join(member, walInMember)
  const draft = { dataDir, member, wal, snap, db: join(snap, 'db') }
  makeDurableDirectory(systemDisk, snap)
  // A database needs random access. The copy goes here because /tmp is often small, or in memory.
  const file = content ? join(member, 'snapshot') : snapshot
  if (content) await writeFile(file, content, { mode: 0o600 })
  if (!skipHashCheck) requireDigest(file)
  else if ((await stat(file)).size === 0) throw new Error(`${snapshot} is empty`)
  const revisions = await fill(draft, { ...options, snapshot: file })
  const start = await startOf({ ...options, snapshot: file }, revisions)
  if (content) await rm(file)
  for (const { id, peerUrls } of options.members) {
    logger.info('added member', {
      'cluster-id': hexId(start.clusterId),
      'added-peer-id': hexId(id),
      'added-peer-peer-urls': peerUrls,
    })
  }
  if (Wal.exists(systemDisk, wal)) throw new Error(`a member has started on ${wal} during the restore`)
  try {
    await createMemberLog(draft, options, start)
    giveMemberToOwner(draft)
    await renameDurably(systemDisk, member, target.member)
  } catch (error) {
    await rm(wal, { recursive: true, force: true })
    throw error
  }
  logger.info('restored snapshot', places)
}

interface Revisions {
  /** That of the snapshot. */
  readonly old: number
  readonly bump: number
}

/** Copies the database, replacing the old cluster's members with the new ones. */
async function fill(draft: DataPaths, options: RestoreOptions): Promise<Revisions> {
  const { snapshot, members, firstRevision, format = 'etcd', isCompact = false, logger } = options
  let reportedMs = Date.now()
  let revisions!: Revisions
  await copyDatabase({
    source: snapshot,
    target: draft.db,
    format,
    isCompact,
    verify: options.skipHashCheck ? undefined : checkDigest,
    prepare: options.prepare,
    change(copy) {
      replaceMembers(copy, members)
      // CORRUPT stays, because it may be about this very data.
      removeAlarms(copy, etcdserverpb.AlarmType.NOSPACE)
      // This data is now that of all members.
      clearMark(copy, 'stateDiverged')
      const old = copy.revision()
      const bump = firstRevision ? firstRevision(old) - old : options.bumpRevision
      revisions = { old, bump }
      checkFirstRevision(old + bump)
      if (bump === 0) return
      logger.info('marking revision compacted', { revision: copy.skipRevisions(bump), 'bump-amount': bump })
    },
    onProgress(progress) {
      if (Date.now() - reportedMs < REPORT_EVERY_MS) return
      reportedMs = Date.now()
      logger.info('restoring snapshot', { ...progress })
    },
  })
  return revisions
}

/** @throws Error if a restored cluster cannot start at this revision */
export function checkFirstRevision(revision: number): void {
  if (revision > REVISION_MAX)
    throw new Error(`revision ${revision} is too high: a cluster can start at ${REVISION_MAX} at most`)
}

function replaceMembers(rows: RowEditor, members: readonly Member[]): void {
  removeMembership(rows)
  for (const member of members) {
    rows.put('members', Buffer.from(hexId(member.id)), Buffer.from(memberJson(member)))
  }
  rows.put('meta', Buffer.from('confState'), Buffer.from(confStateJson(confStateOf(members))))
  writeConsistentIndex(rows, { index: members.length, term: TERM })
}

/** What a member starts from, besides its database. */
interface Start {
  readonly clusterId: bigint
  /** The v2 store as JSON, with the new membership. */
  readonly data: Uint8Array
}

/**
 * Where etcd's tools give the same state for the same flags, the cluster has their ID, so that both can be used.
 * Otherwise the ID covers the v2 store, and through its index the bump. Members that differ in either then reject each
 * other, even if they run etcd.
 */
async function startOf(options: RestoreOptions, { old, bump }: Revisions): Promise<Start> {
  const { members, firstRevision, v2Store, replacedIds = [], logger } = options
  const store = await oldV2Store(options)
  if (holdsV2Data(store))
    logger.info(
      'restoring the v2 keys, users and roles; etcd 3.6 cannot start on them, and 3.7 ignores them',
      {},
    )
  const isLikeEtcd = firstRevision === undefined && store.index === 0
  if (bump > 0 && !isLikeEtcd) {
    // A snapshot of an empty store has no index. After an earlier restore, that was close to the revision.
    store.skipTo(Math.max(store.index, old) + bump)
    store.clearHistory()
  }
  for (const member of members) {
    store.create(`/0/members/${hexId(member.id)}/raftAttributes`, { value: raftAttributesJson(member) })
  }
  recordReplacement(store, replacedIds, v2Store !== undefined)
  const data = store.format()
  const ids = members.map(({ id }) => id)
  return { clusterId: isLikeEtcd ? clusterIdOf(ids) : restoredClusterId(ids, data), data }
}

/** Returns the old cluster's v2 store without its membership and version. */
async function oldV2Store({ snapshot, v2Store, prepareV2 }: RestoreOptions): Promise<V2Store> {
  const store = new V2Store({ nowNs: () => 0n })
  const json = v2Store ?? readV2Section(snapshot)
  if (json !== undefined) store.restore(json)
  await prepareV2?.(store)
  if (store.index === 0) return store
  // After a recovery, members that were told to leave still stay out.
  const kept = v2Store === undefined ? [] : ['wanted', 'replaced']
  for (const name of store.namesIn('/0'))
    if (!kept.includes(name)) store.delete(`/0/${name}`, { dir: true, recursive: true })
  // An absent member would take its old invitation for a request to give up its data.
  for (const name of store.hasEntries('/0/wanted') ? store.namesIn('/0/wanted') : [])
    if (store.fileAt(`/0/wanted/${name}`)?.value === 'true')
      store.delete(`/0/wanted/${name}`, { dir: false, recursive: false })
  return store
}

/** Creates a WAL with one bootstrap entry per member, and a snapshot that covers them. */
async function createMemberLog(
  { wal, snap }: DataPaths,
  { memberId, members }: RestoreOptions,
  { clusterId, data }: Start,
): Promise<void> {
  const point = { index: members.length, term: TERM, confState: confStateOf(members) }
  await new SnapshotStore(systemDisk, snap).save({ data, metadata: point })
  await createLog(systemDisk, wal, { memberId, clusterId, members, snapshot: point })
}
