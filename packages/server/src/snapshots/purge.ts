import type { SnapshotStore, Wal } from '@etcd-ts/wal'
import type { ServerConfig } from '../config/index.ts'
import type { Tasks } from '../raft/tasks.ts'

const INTERVAL_MS = 30_000

export interface PurgeParts {
  readonly snapshotStore: SnapshotStore
  readonly wal: Wal
  readonly tasks: Tasks
  /** How many files of each kind to keep; 0 keeps all. */
  readonly config: Pick<ServerConfig, 'maxSnapshots' | 'maxWals'>
}

/** Purges old snapshot files and WAL segments periodically, until the member stops. */
export function startPurge({ snapshotStore, wal, tasks, config }: PurgeParts): void {
  const { maxSnapshots, maxWals } = config
  const purge = async (): Promise<void> => {
    if (maxSnapshots > 0) await snapshotStore.purge({ keep: maxSnapshots })
    if (maxWals > 0) await wal.purge({ keep: maxWals })
  }
  tasks.every(INTERVAL_MS, () => tasks.track(purge().catch((error: unknown) => tasks.fail(error))))
}
