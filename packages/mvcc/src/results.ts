/**
 * The results of a store's operations. Key-value pairs are encoded mvccpb.KeyValue messages, ready to be sent. Their bytes
 * never change, so the caller may keep them. But a small pair may keep a megabyte of its neighbours in memory.
 */
import type { etcdserverpb } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import type { PackedPairs } from './rows/packed-pairs.ts'

/** Pairs in the order of the answer; very many of them are packed. */
export type Pairs = readonly Uint8Array[] | PackedPairs

export interface RangeResult<Kvs extends Pairs = readonly Uint8Array[]> {
  readonly kind: 'range'
  /** Revision of the store when the range was read. */
  readonly revision: number
  /** Keys in the range at the asked revision, whatever limit and filters say. */
  readonly count: number
  /** Whether the limit has cut off pairs. */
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
  /** The oldest revision that it reads. Pin it (`MvccStore.pin`) before the next write, and release the pin after the task. */
  readonly revision: number
  /** The ranges that it reads, for estimating the size of the response. */
  readonly ranges: readonly etcdserverpb.RangeRequest[]
  /** Throws ApiError `stopped` if the store has closed or its rows were replaced. */
  readonly task: Task<Result>
}

export interface DeleteRangeResult {
  readonly kind: 'deleteRange'
  readonly revision: number
  readonly deleted: number
  readonly prevKvs: Pairs
  /** Reads `prevKvs`, if they are missing in this result. */
  readonly unread?: DeferredRead<PackedPairs>
}

export interface TxnResult {
  readonly kind: 'txn'
  readonly revision: number
  /** All compares held. */
  readonly succeeded: boolean
  /** Of the branch that ran, one for each operation. */
  readonly responses: readonly OperationResult[]
  /** Reads the whole result if pairs are missing in this one. */
  readonly unread?: DeferredRead<TxnResult>
}

export type OperationResult = RangeResult<Pairs> | PutResult | DeleteRangeResult | TxnResult

/** A change of a key by a transaction. */
export interface Change {
  readonly deleted: boolean
  /** The encoded pair. For a deletion it has only the key and the revision of the deletion. */
  readonly kv: Uint8Array
}

export interface HashKvResult {
  /** CRC-32C. */
  readonly hash: number
  /** The revision that the hash belongs to. */
  readonly revision: number
  /** The revision of the last compaction, or -1. Hashes can be compared only if this is equal. */
  readonly compactRevision: number
}
