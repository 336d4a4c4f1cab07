import type { mvccpb } from '@etcd-ts/api'
import type { Keys, KeyRange } from '@etcd-ts/client/web'
import { endOf } from '../access/key-order.ts'
import { request } from '../session/session.ts'

/**
 * The target size of a page, small enough to keep the UI responsive. The first page is short, because value sizes are
 * unknown.
 */
const PAGE_BYTES = 500_000
const KEYS_AT_FIRST = 64
const KEYS_MAX = 2000
/** The estimated overhead per key, on top of its key and value bytes. */
const KEY_BYTES = 150

export interface PageOptions {
  readonly keysOnly: boolean
  /** By default, each page is read at the then current revision. */
  readonly revision?: number | undefined
}

/** Reads a range of any size in pages whose key limit adapts to the value sizes. @throws EtcdError */
export async function* pagedKeys(
  { from, to }: Keys,
  { keysOnly, revision }: PageOptions,
): AsyncGenerator<readonly mvccpb.KeyValue[], void, undefined> {
  let limit = KEYS_AT_FIRST
  for (let next = from; ;) {
    const page = {
      ...wireRange({ from: next, to }),
      keysOnly,
      limit: BigInt(limit),
      ...(revision !== undefined && { revision: BigInt(revision) }),
    }
    const { kvs, more } = await request((_, { core }) => core.kv.range(page))
    yield kvs
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    next = endOf(last.key)
    const bytes = kvs.reduce((sum, { key, value }) => sum + KEY_BYTES + key.length + value.length, 0)
    const fitting = Math.ceil((kvs.length * PAGE_BYTES) / bytes)
    limit = Math.min(fitting, 4 * limit, KEYS_MAX)
  }
}

const ZERO = Uint8Array.of(0)

/** In wire format, the key must not be empty, and a zero byte as `rangeEnd` means no upper bound. */
export function wireRange({ from, to }: Keys): Required<KeyRange> {
  return { key: from.length === 0 ? ZERO : from, rangeEnd: to ?? ZERO }
}
