import type { Backend } from '@etcd-ts/backend'
import { readClusterVersion } from '@etcd-ts/data-dir'
import { Lessor, minTtlSeconds } from '@etcd-ts/lease'
import type { Clock, Scheduler } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import { rulesAt } from '../../common/compat/rules.ts'
import { timingOf } from '../../consensus/raft/timeouts.ts'
import { CHECKPOINT_INTERVAL_MS } from './lease-expiry.ts'

export interface LessorParts {
  readonly backend: Backend
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly scheduler: Scheduler
}

export function openLessor(config: ServerConfig, { backend, clock, scheduler }: LessorParts): Lessor {
  const { LeaseCheckpoint, LeaseCheckpointPersist } = config.features
  const { electionTicks, heartbeatMs } = timingOf(config)
  return new Lessor({
    backend,
    clock,
    minTtlSeconds: minTtlSeconds(electionTicks, heartbeatMs),
    checkpointIntervalMs: LeaseCheckpoint ? CHECKPOINT_INTERVAL_MS : 0,
    // The leases of a snapshot are read before its membership, so the version comes from the same rows.
    persistsCheckpoints: (rows) =>
      LeaseCheckpointPersist || rulesAt(readClusterVersion(rows)).persistsLeaseCheckpoints,
    rowsPerStep: scheduler.limits.rowsPerStep,
  })
}
