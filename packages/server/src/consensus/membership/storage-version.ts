import type { Backend } from '@etcd-ts/backend'
import { MIN_CLUSTER_VERSION } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Tasks } from '../raft/tasks.ts'
import type { Cluster } from './cluster.ts'
import { rulesAt } from '../../common/compat/rules.ts'

export interface StorageVersionParts {
  readonly serverVersion: string
  readonly cluster: Pick<Cluster, 'version' | 'downgrade'>
  readonly backend: Backend
  readonly tasks: Tasks
  readonly logger: Logger
}

export interface SnapshotTaker {
  /** Resolves once a snapshot covers every entry that has been applied so far. */
  takeNow(): Promise<void>
}

const ROW = Buffer.from('storageVersion')
/** The storage version of a database that has no such row. */
const WITHOUT_ROW = '3.5.0'

/**
 * The oldest release of etcd that can start on this member's data. It follows the cluster version, outside the log.
 *
 * Invariant: it is lowered only after a snapshot. A restart replays the entries since the last snapshot, and etcd exits
 * on a cluster version above its own, even if a later entry lowers it again.
 */
export class StorageVersion {
  readonly #parts: StorageVersionParts
  /** Set by `start`. */
  #snapshots: SnapshotTaker | undefined
  #needsSnapshot = false
  #updating: Promise<void> = Promise.resolve()

  constructor(parts: StorageVersionParts) {
    this.#parts = parts
  }

  /** `X.Y.0`, at least 3.5.0. */
  get current(): string {
    const row = this.#parts.backend.get('meta', ROW)
    return row === undefined ? WITHOUT_ROW : Buffer.from(row).toString()
  }

  /** Call once the log has been replayed. Resolves after the first update. */
  start(snapshots: SnapshotTaker): Promise<void> {
    this.#snapshots = snapshots
    this.update()
    return this.#updating
  }

  /** Called when the cluster version may have changed. The update happens after the current batch of entries. */
  update(): void {
    const snapshots = this.#snapshots
    if (snapshots === undefined) return
    const { tasks } = this.#parts
    this.#updating = this.#updating
      .then(() => this.#follow(snapshots))
      .catch((error: unknown) => tasks.fail(error))
    tasks.track(this.#updating)
  }

  /** Like `update`, when the log holds an entry on which etcd of the cluster version would exit. */
  updateAfterSnapshot(): void {
    this.#needsSnapshot = true
    this.update()
  }

  async #follow(snapshots: SnapshotTaker): Promise<void> {
    const { serverVersion, cluster, tasks, logger } = this.#parts
    const isLowered = this.#needsSnapshot
    while (this.#needsSnapshot && !tasks.isStopped) {
      this.#needsSnapshot = false
      await snapshots.takeNow()
    }
    const { version, downgrade } = cluster
    // The minimum says only that a member has not responded yet.
    if (tasks.isStopped || version === undefined || version === MIN_CLUSTER_VERSION) return
    this.#store(rulesAt(version).recordsStorageVersion ? version : WITHOUT_ROW)
    if (isLowered && downgrade.enabled) {
      logger.info('The server is ready to downgrade', {
        'target-version': downgrade.targetVersion,
        'server-version': serverVersion,
      })
    }
  }

  #store(version: string): void {
    const { backend, logger } = this.#parts
    if (version === this.current) return
    if (version === WITHOUT_ROW) backend.delete('meta', ROW)
    else backend.put('meta', ROW, Buffer.from(version))
    logger.info('updated storage version', { 'new-storage-version': version })
  }
}
