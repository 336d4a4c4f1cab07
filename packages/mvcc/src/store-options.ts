import type { Backend } from '@etcd-ts/backend'
import type { Clock, Random, Scheduler } from '@etcd-ts/platform'
import type { PrefixRule } from './index/prefix-rules.ts'
import type { LeaseIndex } from './lease-index.ts'
import type { ColdRowsOptions } from './rows/cold-rows.ts'
import type { OperationCounts } from './write/operation-counts.ts'

export interface MvccStoreOptions extends ColdRowsOptions {
  /** The store does not close the backend. */
  readonly backend: Backend
  readonly clock: Clock
  /** Runs compactions, hashes and restores, and sets the size of every step. Default: a scheduler of the store's own. */
  readonly scheduler?: Scheduler
  /** Seeds the key table's hash function. It has no observable effect. */
  readonly random: Random
  readonly leases?: LeaseIndex
  /** The number of rows that a compaction removes between two pauses. */
  readonly compactionBatchRows?: number
  readonly compactionPauseMs?: number
  /** The prefixes whose usage the store sums. It enforces no limit. */
  readonly prefixRules?: readonly PrefixRule[]
  readonly cacheBytes?: number
  readonly counts?: OperationCounts
  onHashed?(of: 'backend' | 'history', tookMs: number): void
  /** Called with the duration of each slice of a compaction, during which it blocked other work. */
  onCompactionStep?(tookMs: number): void
  onCompacted?(compaction: Compacted): void
  /** Called when a compaction fails. That implies a violated invariant, so the member must stop. */
  onFailed(error: unknown): void
}

export interface Compacted {
  readonly revision: number
  readonly tookMs: number
  readonly removedRows: number
  /** The longest slice of the index compaction. */
  readonly indexPauseMs: number
}

export const COMPACTION_BATCH_ROWS = 1000
export const COMPACTION_PAUSE_MS = 10
