import type { SnapshotStore, Wal } from '@etcd-ts/wal'
import type { ServerConfig } from '../../common/config/index.ts'
import type { DiskGuard } from '../../state-machine/quota/disk-guard.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import type { Snapshots } from './snapshots.ts'

const INTERVAL_MS = 30_000
/** With less than two segments of room above its reserve, a disk keeps only the segments that a restart needs. */
const TIGHT_BYTES = 128_000_000
/** The last segment cannot be purged, and one of the usual size could fill such a disk for good. */
const TIGHT_SEGMENT_BYTES = 4_000_000

export interface PurgeParts {
  readonly snapshotStore: SnapshotStore
  readonly snapshots: Pick<Snapshots, 'index'>
  readonly wal: Wal
  readonly tasks: Tasks
  readonly diskGuard: Pick<DiskGuard, 'wal'>
  readonly spaceCheckMs: number
  /** How many files of each kind to keep; 0 keeps all. */
  readonly config: Pick<ServerConfig, 'maxSnapshots' | 'maxWals'>
}

/** Purges old snapshot files and WAL segments periodically, until the member stops. */
export function startPurge(parts: PurgeParts): void {
  const { snapshotStore, snapshots, wal, tasks, diskGuard, spaceCheckMs, config } = parts
  const { maxSnapshots, maxWals } = config
  const purge = async (): Promise<void> => {
    if (maxSnapshots > 0) await snapshotStore.purge({ keep: maxSnapshots, neededIndex: snapshots.index })
    if (maxWals > 0) await wal.purge({ keep: maxWals })
  }
  const purgeIfTight = async (): Promise<void> => {
    const { freeBytes, reserveBytes } = diskGuard.wal
    const isTight = maxWals > 0 && freeBytes < reserveBytes + TIGHT_BYTES
    wal.limitSegments(isTight ? TIGHT_SEGMENT_BYTES : Infinity)
    if (isTight) await wal.purge({ keep: 1 })
  }
  const run = (work: () => Promise<void>): void =>
    tasks.track(work().catch((error: unknown) => tasks.fail(error)))
  run(purgeIfTight)
  tasks.every(INTERVAL_MS, () => run(purge))
  tasks.every(spaceCheckMs, () => run(purgeIfTight))
}
