/**
 * The four things that can be asked of etcd about keys, and what its answers mean: the same in a call of their own and
 * within a transaction.
 */
import { etcdserverpb, type mvccpb, textOf } from '@etcd-ts/api'
import { type Entry, type Missing, missing } from './entry.ts'
import type { Key, Keys } from './keys.ts'
import type { Keyspace } from './keyspace.ts'

const { SortOrder, SortTarget } = etcdserverpb

/** What a read may see. */
export interface ReadOptions {
  /** The state at that revision. Default: the newest. */
  readonly revision?: number | undefined
  /** The member answers from its own state, at once and without a leader, but it may be behind. Default: false. */
  readonly serializable?: boolean | undefined
}

/** Of `list`. */
export interface ListOptions extends ReadOptions {
  /** No more entries than that, at least 1. Default: all. */
  readonly limit?: number | undefined
  /** Order of the entries. Other orders than by key come in one answer, however many there are. Default: `key`. */
  readonly sort?: 'key' | 'value' | 'created' | 'revision' | 'version' | undefined
  /** The last one first. Default: false. */
  readonly reverse?: boolean | undefined
  /** Leaves the values away: they are undefined. Default: false. */
  readonly keysOnly?: boolean | undefined
}

/** Of a `put`, also within a transaction. */
export interface WriteOptions {
  /** The lease that the key ends with: a `Lease`, or its id. Default: none, also where the key had one. */
  readonly lease?: { readonly id: bigint } | bigint | undefined
  /** The key, which has to exist, keeps the lease that it has. Default: false. */
  readonly keepLease?: boolean | undefined
  /** The result holds what was there before. Default: false. */
  readonly previous?: boolean | undefined
}

/** What a `put` gives. */
export interface PutResult {
  /** Of this change: what `ifRevision` of the next one takes. */
  readonly revision: number
}

/** What a deletion gives. */
export interface DeleteResult {
  /** Of the store after the call. */
  readonly revision: number
  /** How many keys there were to delete. */
  readonly deleted: number
}

/** What a read of one key gives. */
export type Found<Value> = Entry<Value> | Missing

// ---- one key

export function getRequest(
  space: Keyspace<unknown, never>,
  key: Key,
  { revision, serializable }: ReadOptions,
): etcdserverpb.RangeRequestInit {
  return { key: space.keyOf(key), revision: wireNumber(revision), serializable }
}

export function found<Read>(
  space: Keyspace<Read, never>,
  key: Key,
  pair: mvccpb.KeyValue | undefined,
): Found<Read> {
  const name = typeof key === 'string' ? key : textOf(key)
  return pair === undefined ? missing(name) : space.entryOf(pair, name)
}

export function putRequest<Written>(
  space: Keyspace<unknown, Written>,
  key: Key,
  value: Written,
  { lease, keepLease, previous }: WriteOptions,
): etcdserverpb.PutRequestInit {
  return {
    key: space.keyOf(key),
    value: space.encode(key, value),
    lease: leaseIdOf(lease),
    ignoreLease: keepLease,
    prevKv: previous,
  }
}

export function putResult<Read>(
  space: Keyspace<Read, never>,
  key: Key,
  { previous }: WriteOptions,
  revision: number,
  { prevKv }: etcdserverpb.PutResponse,
): PutResult & { readonly previous?: Found<Read> } {
  return previous === true ? { revision, previous: found(space, key, prevKv) } : { revision }
}

// ---- one key or many

export function deleteResult<Previous>(
  revision: number,
  { deleted }: etcdserverpb.DeleteRangeResponse,
  previous: Previous | undefined,
): DeleteResult & { readonly previous?: Previous } {
  return previous === undefined ? { revision, deleted } : { revision, deleted, previous }
}

const sortTargets = {
  key: SortTarget.KEY,
  value: SortTarget.VALUE,
  created: SortTarget.CREATE,
  revision: SortTarget.MOD,
  version: SortTarget.VERSION,
} as const

export function listRequest(
  space: Keyspace<unknown, never>,
  keys: Keys,
  { revision, serializable, limit, sort = 'key', reverse = false, keysOnly }: ListOptions,
): etcdserverpb.RangeRequestInit {
  if (limit !== undefined && !(limit >= 1)) throw new RangeError(`a limit of ${limit} entries`)
  // Keys are in order as they are; asked to sort them, a member would read all before it counts to the limit.
  const isSorted = sort === 'key' && !reverse
  return {
    ...space.rangeOf(keys),
    revision: wireNumber(revision),
    serializable,
    limit: limit === Infinity ? undefined : wireNumber(limit),
    keysOnly,
    ...(!isSorted && {
      sortTarget: sortTargets[sort],
      sortOrder: reverse ? SortOrder.DESCEND : SortOrder.ASCEND,
    }),
  }
}

export function entriesOf<Read>(
  space: Keyspace<Read, never>,
  pairs: readonly mvccpb.KeyValue[],
  keysOnly = false,
): Entry<Read | undefined>[] {
  return pairs.map((pair) => (keysOnly ? space.keyEntryOf(pair) : space.entryOf(pair)))
}

export function leaseIdOf(lease: WriteOptions['lease']): bigint | undefined {
  return typeof lease === 'object' ? lease.id : lease
}

function wireNumber(value: number | undefined): bigint | undefined {
  return value === undefined ? undefined : BigInt(value)
}
