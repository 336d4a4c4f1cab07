import type { etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import type { MvccStore } from '@etcd-ts/mvcc'
import { type Clock, type Recursion, type Task, inSteps, resultOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Proposals } from '../../consensus/raft/proposals.ts'

/** No warning is logged if the backend can hold this much data, even when the quota is larger. */
const AMPLE_BYTES = 512 * 1024 ** 3
/** Reclaimable space raises the reported size to at most this share of the quota, which is below the usual alerts. */
const RECLAIMABLE_SHARE_MAX = 0.75
/**
 * etcd checks a write against its size at the last commit, so a burst passes its quota for up to one batch interval.
 * Here it may for this many, so that as much fits even if this member writes more slowly.
 */
const BURST_INTERVALS = 2
/** A burst that has passed the quota only slightly may go on for longer, because a stall could have used up its time. */
const SLOW_BURST = { intervals: 10, shareMax: 1.1 }
/** No burst passes the quota by more than this, however long the batch interval. */
const BURST_BYTES_MAX = 64 * 1024 ** 2
/** The pages that an empty database of etcd has in use. They count, so that a tiny quota is reached as it is there. */
export const EMPTY_DATABASE_BYTES = 16 * 1024
/** etcd's estimate of the storage overhead per key-value pair. */
const KEY_VALUE_OVERHEAD_BYTES = 256
/** etcd's estimate of the size of a lease, in bytes. */
export const LEASE_GRANT_COST = 64

export function putCost(put: etcdserverpb.PutRequest): number {
  return KEY_VALUE_OVERHEAD_BYTES + put.key.length + put.value.length
}

/** The cost of the more expensive branch, since only one of them runs. */
export function* txnCost(txn: etcdserverpb.TxnRequest): Task<number> {
  const isFlat = !txn.success.some(isTxn) && !txn.failure.some(isTxn)
  return isFlat ? topLevelCost(txn) : yield* inSteps(nestedCost(txn))
}

function isTxn({ request }: etcdserverpb.RequestOp): boolean {
  return request?.case === 'requestTxn'
}

function* nestedCost({ success, failure }: etcdserverpb.TxnRequest): Recursion<number> {
  let most = 0
  for (const operations of [success, failure]) {
    let cost = costOfPuts(operations)
    for (const { request } of operations)
      if (request?.case === 'requestTxn') cost += yield* resultOf(nestedCost(request.value))
    most = Math.max(most, cost)
  }
  return most
}

/** Like `txnCost`, but ignores the puts of nested txns, as etcd 3.4 and early 3.5 releases do. */
export function topLevelCost({ success, failure }: etcdserverpb.TxnRequest): number {
  return Math.max(costOfPuts(success), costOfPuts(failure))
}

function costOfPuts(operations: readonly etcdserverpb.RequestOp[]): number {
  let cost = 0
  for (const { request } of operations) if (request?.case === 'requestPut') cost += putCost(request.value)
  return cost
}

export interface QuotaParts {
  readonly config: Pick<ServerConfig, 'quotaBackendBytes' | 'backendBatchIntervalMs' | 'backendBatchLimit'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly store: Pick<MvccStore, 'rowBytes' | 'keptTombstoneBytes' | 'isCompacting'>
  readonly proposals: Pick<Proposals, 'bytes'>
  readonly backend: Pick<Backend, 'size' | 'reclaimableBytes' | 'metadataBytes' | 'roomBytes' | 'capacity'>
}

/**
 * The limit on this member's data (`--quota-backend-bytes`), and the sizes that the member reports.
 *
 * Members compact at their own pace and may have different quotas, so the quota must never determine the result of an
 * apply. A member that exceeds it raises the NOSPACE alarm instead. The alarm is replicated, and stops writes on every
 * member at the same index.
 *
 * @see docs/internals/decisions/0025-quota.md
 */
export class Quota {
  /** Infinity if the quota is disabled. */
  readonly limitBytes: number
  readonly #parts: QuotaParts
  /** When a write last fitted, of those that came near the limit. */
  #fittedMs = -Infinity

  constructor(parts: QuotaParts) {
    const { quotaBackendBytes } = parts.config
    this.limitBytes = quotaBackendBytes < 0 ? Infinity : quotaBackendBytes
    this.#parts = parts
  }

  /**
   * What the quota counts, and `dbSizeInUse`: the rows of all buckets, without the unused space in the file.
   *
   * The tombstones that a compaction has to keep are exempt. Removing them takes a later revision, which a store that
   * they fill could never reach.
   */
  get inUseBytes(): number {
    const { store, backend } = this.#parts
    return EMPTY_DATABASE_BYTES + store.rowBytes - store.keptTombstoneBytes + backend.metadataBytes()
  }

  /**
   * `dbSize`, which tools compare with both the quota and `dbSizeInUse`. It includes the reclaimable space only while
   * that cannot be mistaken for a full store.
   */
  get sizeBytes(): number {
    const { inUseBytes } = this
    const ceilingBytes = Math.floor(RECLAIMABLE_SHARE_MAX * this.limitBytes)
    return Math.max(inUseBytes, Math.min(inUseBytes + this.reclaimableBytes, ceilingBytes))
  }

  /** The size of the database file. It can exceed the quota. */
  get fileBytes(): number {
    return this.#parts.backend.size()
  }

  /** An estimate of what a defragmentation would take off `fileBytes`. */
  get reclaimableBytes(): number {
    return this.#parts.backend.reclaimableBytes()
  }

  /** How much more data fits in both the quota and the address space. Zero or less if the member is full. */
  get roomBytes(): number {
    return Math.min(this.limitBytes - this.inUseBytes, this.#parts.backend.roomBytes())
  }

  /** Logs a warning if the address space may not hold the configured quota. */
  warnIfUnreachable(logger: Logger): void {
    const capacityBytes = this.#parts.backend.capacity()
    if (capacityBytes >= Math.min(this.limitBytes, AMPLE_BYTES)) return
    logger.warn('not enough address space for the backend quota; NOSPACE may be raised at a smaller size', {
      'quota-size-bytes': Number.isFinite(this.limitBytes) ? this.limitBytes : -1,
      'reachable-size-bytes': capacityBytes,
      advice: 'raise the limit on virtual memory (ulimit -v, LimitAS), or lower --quota-backend-bytes',
    })
  }

  /**
   * Decides on a write of `cost` bytes. It passes if it has no cost or fits, and within a bound if it closely follows one
   * that fitted or a compaction is running.
   */
  allows(cost: number): boolean {
    if (cost <= 0) return true
    const { backend, clock, config, proposals, store } = this.#parts
    if (cost >= this.limitBytes) return false
    // A commit beyond the address space stops the member, so writes that are on their way count too.
    if (cost + proposals.bytes >= backend.roomBytes()) return false
    const bytes = this.inUseBytes + cost
    if (bytes < this.limitBytes) {
      // Reading the clock costs a put about 2% of its time, and only matters near the limit.
      if (bytes >= this.limitBytes - BURST_BYTES_MAX) this.#fittedMs = clock.monotonicMs()
      return true
    }
    // etcd also commits when a batch is full, so a batch limit of 1 leaves no burst.
    const burstBytesMax = Math.min(BURST_BYTES_MAX, (config.backendBatchLimit - 1) * cost)
    if (bytes >= this.limitBytes + burstBytesMax) return false
    // The compaction may be about to make room, and nobody can tell how much.
    if (store.isCompacting) return true
    const intervals = bytes < SLOW_BURST.shareMax * this.limitBytes ? SLOW_BURST.intervals : BURST_INTERVALS
    return clock.monotonicMs() - this.#fittedMs <= intervals * config.backendBatchIntervalMs
  }
}
