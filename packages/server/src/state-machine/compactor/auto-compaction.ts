import type { MvccStore } from '@etcd-ts/mvcc'
import type { Clock } from '@etcd-ts/platform'
import type { AutoCompaction } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'

/** The compactors run on every member, but only the leader proposes compactions. */
export interface CompactorParts {
  readonly store: Pick<MvccStore, 'revision'>
  readonly loop: Pick<RaftLoop, 'isLeader'>
  readonly proposer: Pick<Proposer, 'compaction'>
  readonly clock: Clock
  readonly logger: Logger
}

const HOUR_MS = 3_600_000
const REVISION_CHECK_MS = 300_000
/** How often the periodic compactor samples the revision in each compaction interval. */
const SAMPLES_PER_INTERVAL = 10

/**
 * Retains `periodMs` of history by compacting to the revision that was current that long ago. Compacts once per
 * period, or hourly if the period is longer. Runs until `signal` aborts.
 */
export async function runPeriodicCompaction(
  periodMs: number,
  parts: CompactorParts,
  signal: AbortSignal,
): Promise<void> {
  const { store, loop, proposer, clock, logger } = parts
  const intervalMs = Math.min(periodMs, HOUR_MS)
  const sampleMs = intervalMs / SAMPLES_PER_INTERVAL
  const samplesMax = Math.floor(periodMs / sampleMs) + 1
  const samples: number[] = [store.revision]
  // No sample is old enough until a full period has passed.
  let dueMs = clock.monotonicMs() + periodMs
  while (await clock.sleep(sampleMs, signal)) {
    const nowMs = clock.monotonicMs()
    const oldest = samples[0] ?? 0
    if (loop.isLeader && nowMs >= dueMs) {
      logger.info('starting auto periodic compaction', {
        revision: oldest,
        'compact-period': `${periodMs / 1000}s`,
      })
      if (await proposer.compaction(oldest)) {
        dueMs = nowMs + intervalMs
        logger.info('completed auto periodic compaction', { revision: oldest })
      } else {
        logger.warn('failed auto periodic compaction', { revision: oldest })
      }
    }
    samples.push(store.revision)
    if (samples.length > samplesMax) samples.shift()
  }
}

/** Retains the last `keep` revisions, compacting every five minutes. Runs until `signal` aborts. */
export async function runRevisionCompaction(
  keep: number,
  parts: CompactorParts,
  signal: AbortSignal,
): Promise<void> {
  const { store, loop, proposer, clock, logger } = parts
  let done = 0
  while (await clock.sleep(REVISION_CHECK_MS, signal)) {
    const revision = store.revision - keep
    if (!loop.isLeader || revision <= 0 || revision === done) continue
    logger.info('starting auto revision compaction', { revision, 'revision-compaction-retention': keep })
    if (await proposer.compaction(revision)) {
      done = revision
      logger.info('completed auto revision compaction', { revision })
    } else {
      logger.warn('failed auto revision compaction', { revision })
    }
  }
}

/** Runs the configured compactor, if any, until `signal` aborts. */
export async function runAutoCompaction(
  config: AutoCompaction,
  parts: CompactorParts,
  signal: AbortSignal,
): Promise<void> {
  if (config.mode === 'periodic') await runPeriodicCompaction(config.retentionMs, parts, signal)
  else if (config.mode === 'revision') await runRevisionCompaction(config.retentionRevisions, parts, signal)
}
