import type { Backend } from '@etcd-ts/backend'
import type { Clock, Random, Scheduler } from '@etcd-ts/platform'
import type { LeaseIndex } from './lease-index.ts'
import type { OperationCounts } from './write/operation-counts.ts'

export interface MvccStoreOptions {
  /** Holds the rows. The store does not close it. */
  readonly backend: Backend
  readonly clock: Clock
  /** Runs compactions, hashes and restores, and sets the size of every step. Default: a scheduler of the store's own. */
  readonly scheduler?: Scheduler
  /** Provides the secret of the key table. It has no effect that others can see. */
  readonly random: Random
  /** The lessor. Without it there are no leases. */
  readonly leases?: LeaseIndex
  /** How many rows a compaction reads between two pauses. */
  readonly compactionBatchRows?: number
  readonly compactionPauseMs?: number
  /** Memory for rows that were written or read recently. */
  readonly cacheBytes?: number
  /** Where the store counts its operations. */
  readonly counts?: OperationCounts
  /** Is called with the time that a hash of the whole backend, or of the history, has taken. */
  onHashed?(of: 'backend' | 'history', tookMs: number): void
  /** Is called with the time for which a step of a compaction has held up other work. */
  onCompactionStep?(tookMs: number): void
  /** Is called when a compaction is complete. */
  onCompacted?(compaction: Compacted): void
  /** Is called when a compaction has failed. That only happens if an invariant is broken, so the member must stop. */
  onFailed(error: unknown): void
}

/** Describes a complete compaction. */
export interface Compacted {
  readonly revision: number
  readonly tookMs: number
  readonly removedRows: number
  /** The longest time that other work had to wait while the index was compacted. */
  readonly indexPauseMs: number
}

export const COMPACTION_BATCH_ROWS = 1000
export const COMPACTION_PAUSE_MS = 10
