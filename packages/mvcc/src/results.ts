/**
 * The results of a store's operations. Key-value pairs are encoded mvccpb.KeyValue messages, ready to be sent. Their
 * bytes are immutable, so the caller may keep them, but a small pair can retain the chunk that contains it.
 */
import type { etcdserverpb } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import type { PackedPairs } from './rows/packed-pairs.ts'

/** Key-value pairs in response order. Large results are packed. */
export type Pairs = readonly Uint8Array[] | PackedPairs

export interface RangeResult<Kvs extends Pairs = readonly Uint8Array[]> {
  readonly kind: 'range'
  /** The store's revision at the time of the read. */
  readonly revision: number
  /** The number of keys in the range at the requested revision, regardless of limit and filters. */
  readonly count: number
  /** Whether the limit excluded any pairs. */
  readonly more: boolean
  readonly kvs: Kvs
}

export interface PutResult {
  readonly kind: 'put'
  readonly revision: number
  readonly prevKv: Uint8Array | undefined
}

/**
 * The large part of a write's response. It is read from the history after the write, so later writes do not wait for it, and
 * members without a waiting client skip it.
 */
export interface DeferredRead<Result> {
  /** The memory that it keeps until its task has run. It does not retain the request. */
  readonly heldBytes: number
  /** The oldest revision that it reads. Pin it (`MvccStore.pin`) before the next write, and release the pin after the task. */
  readonly revision: number
  /** The ranges that it reads, each with its revision, for estimating the size of the response. */
  readonly ranges: readonly etcdserverpb.RangeRequest[]
  /** Throws ApiError `stopped` if the store has closed or its rows were replaced. */
  readonly task: Task<Result>
}

export interface DeleteRangeResult {
  readonly kind: 'deleteRange'
  readonly revision: number
  readonly deleted: number
  readonly prevKvs: Pairs
  /** Present if `prevKvs` has not been read yet. */
  readonly unread?: DeferredRead<PackedPairs>
}

export interface TxnResult {
  readonly kind: 'txn'
  readonly revision: number
  /** Whether all compares were true. */
  readonly succeeded: boolean
  /** One result for each operation of the branch that ran. */
  readonly responses: readonly OperationResult[]
  /** Present if some responses have not been read yet. It returns the complete result. */
  readonly unread?: DeferredRead<TxnResult>
}

export type OperationResult = RangeResult<Pairs> | PutResult | DeleteRangeResult | TxnResult

/** A put or deletion of one key. */
export interface Change {
  readonly deleted: boolean
  /** The encoded key-value pair. For a deletion, it has only the key and the mod revision. */
  readonly kv: Uint8Array
}

export interface HashKvResult {
  /** CRC-32C. */
  readonly hash: number
  /** The revision up to which the history was hashed. */
  readonly revision: number
  /** The latest compaction, or -1. Two hashes are comparable only if this is equal. */
  readonly compactRevision: number
}
