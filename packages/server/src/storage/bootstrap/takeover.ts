import { hexId, raftpb } from '@etcd-ts/api'
import { type Backend, removeDatabase } from '@etcd-ts/backend'
import {
  type AdoptionPorts,
  type AppliedState,
  type DataPaths,
  type LogPosition,
  type MemberLock,
  type StoredLog,
  adoptDatabase,
  checkStorageVersion,
  convertDatabase,
  convertedOf,
  isRestored,
  memberDatabase,
  checkSupported,
  pointOf,
  proposalOf,
  readAppliedState,
  takeSnapshot,
  versionSetBy,
  withDatabase,
} from '@etcd-ts/data-dir'
import type { Entry, HardState } from '@etcd-ts/raft'
import { SnapshotStore, Wal, type WalOptions } from '@etcd-ts/wal'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import { isRemovedByPeers } from './removed-member.ts'
import { replayCluster } from './replay-cluster.ts'

/**
 * The first start on a directory whose database is etcd's.
 *
 * The member opens a converted copy of the database. etcd's files stay as they are until `complete`, which follows
 * the last check that can refuse the start.
 */
export class Takeover {
  /** The path of the converted database until `complete`. */
  readonly database: string
  readonly #paths: DataPaths
  readonly #ports: AdoptionPorts
  readonly #lock: MemberLock
  readonly #source: string
  readonly #isRestored: boolean
  /** Where the WAL is opened, which is before any new snapshot. */
  readonly #start: LogPosition
  #log: StoredLog | undefined
  #snapshot: raftpb.Snapshot | undefined
  #entries: readonly Entry[] = []
  #completion: Promise<void> | undefined

  private constructor(
    paths: DataPaths,
    ports: AdoptionPorts,
    lock: MemberLock,
    source: string,
    state: AppliedState,
  ) {
    this.database = convertedOf(paths.db)
    this.#paths = paths
    this.#ports = ports
    this.#lock = lock
    this.#source = source
    this.#isRestored = isRestored(state.log, state.applied.index)
    this.#start = pointOf(state.log.snapshot)
    this.#log = state.needsSnapshot ? takeSnapshot(state) : state.log
    this.#snapshot = state.needsSnapshot ? this.#log.snapshot : undefined
  }

  /** Checks the directory, and converts a copy of its database. @throws if etcd-ts cannot run on it */
  static async prepare(
    paths: DataPaths,
    ports: AdoptionPorts & { readonly peerHttp: PeerHttp },
    lock: MemberLock,
  ): Promise<Takeover> {
    const source = await memberDatabase(paths)
    const state = await withDatabase(source, (rows) => {
      checkStorageVersion(rows)
      return readAppliedState(ports.disk, paths, rows, replayCluster)
    })
    checkCanApply(state)
    await checkIsMember(state, ports.peerHttp)
    const takeover = new Takeover(paths, ports, lock, source, state)
    await convertDatabase(source, takeover.database, ports)
    return takeover
  }

  /** Opens the WAL, and returns its content as it will be after `complete`. Call only once. */
  openLog(options: WalOptions): StoredLog & { readonly wal: Wal } {
    const log = this.#log!
    // This object lives as long as the member, and the entries can take gigabytes.
    this.#log = undefined
    return { ...log, wal: Wal.open(this.#ports.disk, this.#paths.wal, this.#start, options).wal }
  }

  /** Holds back entries for the WAL, so that a refused start does not leave them there. */
  appendOnCompletion(entries: readonly Entry[]): void {
    this.#entries = entries
  }

  /** Replaces etcd's database. From then on, etcd can start on the directory only after `etcdutl migrate`. */
  complete(backend: Backend, wal: Wal, hardState: HardState): Promise<void> {
    return (this.#completion ??= this.#complete(backend, wal, hardState))
  }

  async #complete(backend: Backend, wal: Wal, hardState: HardState): Promise<void> {
    const { disk } = this.#ports
    const paths = this.#paths
    const snapshots = new SnapshotStore(disk, paths.snap)
    const snapshot = this.#snapshot
    this.#snapshot = undefined
    if (snapshot !== undefined) await snapshots.save(snapshot)
    await wal.appendCommitted(hardState, this.#entries, snapshot?.metadata)
    // A restored database is only a copy of a snapshot file.
    await adoptDatabase(paths, disk, backend, { keepsOriginal: !this.#isRestored })
    if (this.#source !== paths.db) disk.unlink(this.#source)
    this.#lock.releaseDatabase()
    snapshots.removeTemporaries()
  }

  /** Removes the converted copy, unless the takeover is complete. */
  async discard(): Promise<void> {
    this.#completion ??= Promise.resolve()
    await this.#completion.catch(() => undefined) // the caller of `complete` has the error
    await removeDatabase(this.#ports.disk, this.database)
  }
}

/** Rejects now what would otherwise stop the member while it applies its log. */
function checkCanApply({ log, applied, cluster }: AppliedState): void {
  checkSupported('cluster', cluster.version)
  for (const entry of log.entries) {
    if (entry.index <= applied.index) continue
    if (!isKnown(entry)) {
      throw new Error(
        `log entry ${entry.index} holds a request that this release cannot apply: start etcd on the directory, and stop it once it has caught up`,
      )
    }
    checkSupported('cluster', versionSetBy(proposalOf(entry)))
  }
}

async function checkIsMember({ log, applied, cluster }: AppliedState, peerHttp: PeerHttp): Promise<void> {
  // The members of a restored cluster start together, and would wait for each other's response.
  if (isRestored(log, applied.index)) return
  if (!cluster.removed.includes(log.memberId) && !(await isRemovedByPeers(peerHttp, log, cluster.members)))
    return
  throw new Error(
    `the member has been permanently removed from the cluster: delete the data of ${hexId(log.memberId)}, and add a new member`,
  )
}

/** The fields of a request that do not make it one that can be applied. */
const INERT_FIELDS: ReadonlySet<string> = new Set(['header', 'ID', 'downgradeVersionTest'])

function isKnown(entry: raftpb.Entry): boolean {
  if (entry.type === raftpb.EntryType.EntryConfChangeV2) return false
  const proposal = proposalOf(entry)
  if (proposal?.kind !== 'v3') return true
  return Object.entries(proposal.request).some(
    ([name, value]) => value !== undefined && !INERT_FIELDS.has(name),
  )
}
