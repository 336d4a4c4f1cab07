/**
 * The results of a store's operations. Key-value pairs are encoded mvccpb.KeyValue messages, ready to be sent. Their bytes
 * never change, so the caller may keep them. But a small pair may keep a megabyte of its neighbours in memory.
 */
import type { etcdserverpb } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import type { PackedPairs } from './packed-pairs.ts'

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
 * Reads pairs for the answer to a write, which are so many that the next write should not wait for them. The caller takes the first
 * step in the turn in which the write ends. That step only keeps compactions away, until the last step or `return`.
 *
 * @throws ApiError `stopped`
 */
export interface LateRead<Result> extends Task<Result> {
  /** What it reads, so that the caller can estimate the size. */
  readonly ranges: readonly etcdserverpb.RangeRequest[]
}

export interface DeleteRangeResult {
  readonly kind: 'deleteRange'
  readonly revision: number
  readonly deleted: number
  readonly prevKvs: Pairs
  /** Reads `prevKvs`, if they are missing in this result. */
  readonly unread?: LateRead<PackedPairs>
}

export interface TxnResult {
  readonly kind: 'txn'
  readonly revision: number
  /** All compares held. */
  readonly succeeded: boolean
  /** Of the branch that ran, one for each operation. */
  readonly responses: readonly OperationResult[]
  /** Reads the whole result if pairs are missing in this one. */
  readonly unread?: LateRead<TxnResult>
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
