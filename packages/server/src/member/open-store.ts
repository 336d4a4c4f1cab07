import type { Backend } from '@etcd-ts/backend'
import type { Lessor } from '@etcd-ts/lease'
import { MvccStore } from '@etcd-ts/mvcc'
import type { Clock, Scheduler, Random } from '@etcd-ts/platform'
import type { ServerConfig } from '../common/config/index.ts'
import type { Logger } from '../common/log/index.ts'
import type { Counters } from '../common/metrics/index.ts'
import type { Tasks } from '../consensus/raft/tasks.ts'

export interface StoreParts {
  readonly backend: Backend
  readonly lessor: Lessor
  readonly tasks: Tasks
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly random: Random
  readonly logger: Logger
  readonly metrics: Counters
}

/** Opens the MVCC store on the backend and resumes an interrupted compaction, if any. */
export function openStore(config: ServerConfig, parts: StoreParts): Promise<MvccStore> {
  const { backend, lessor, tasks, clock, scheduler, random, logger, metrics } = parts
  return MvccStore.open({
    backend,
    leases: lessor,
    clock,
    random,
    scheduler,
    compactionBatchRows: config.compactionBatchLimit,
    compactionPauseMs: config.compactionSleepIntervalMs,
    prefixRules: config.quotaPrefixRules,
    counts: metrics.mvcc,
    onHashed: (of, tookMs) =>
      (of === 'backend' ? metrics.mvcc.hashSeconds : metrics.mvcc.hashRevSeconds).observe(tookMs / 1000),
    onCompactionStep: (tookMs) => metrics.mvcc.compactionPauseMs.observe(tookMs),
    onColdRead: (waitedMs) => (metrics.disk.coldReadSeconds += waitedMs / 1000),
    onFailed: (error) => tasks.fail(error),
    onCompacted: ({ revision, tookMs, removedRows, indexPauseMs }) => {
      metrics.mvcc.lastCompactionSeconds = clock.wallMs() / 1000
      metrics.mvcc.compactionTotalMs.observe(tookMs)
      metrics.mvcc.indexCompactionPauseMs.observe(indexPauseMs)
      metrics.mvcc.compactedKeys += removedRows
      logger.info('finished scheduled compaction', {
        'compact-revision': revision,
        took: `${tookMs.toFixed(3)}ms`,
      })
    },
  })
}
