import { type etcdserverpb, joinBytes } from '@etcd-ts/api'
import type { Keys } from '../etcd/keys.ts'
import type { KeyRange } from '../history/key-values-at.ts'
import { isTooLarge, type Target } from '../history/requests.ts'

/** The first page is short, because value sizes are unknown. */
const KEYS_AT_FIRST = 64
/** The estimated overhead per key, on top of its key and value bytes. */
const KEY_BYTES = 250
const ZERO = Uint8Array.of(0)

export interface PageOptions {
  readonly keysOnly?: boolean
  /** Reads without a quorum, so the keys may be stale. */
  readonly serializable?: boolean
  /** By default, each page is read at the then current revision. */
  readonly revision?: number | undefined
  /** The size to aim for. The default is large, because etcd counts the rest of the range for every page. */
  readonly pageBytes?: number
}

/** Reads a range of any size in pages whose key limit adapts to the value sizes. @throws ApiError, RpcError */
export async function* pagesOf(
  target: Target,
  { from, to }: Keys,
  { keysOnly = false, serializable = false, revision = 0, pageBytes = 2_000_000 }: PageOptions,
): AsyncGenerator<etcdserverpb.RangeResponse['kvs'], void, undefined> {
  let limit = KEYS_AT_FIRST
  for (let next = from; ;) {
    const page = {
      ...wireRange({ from: next, to }),
      keysOnly,
      serializable,
      limit: BigInt(limit),
      revision: BigInt(revision),
    }
    const response = await target(({ kv }, options) => kv.range(page, options)).catch((error: unknown) => {
      if (limit === 1 || !isTooLarge(error)) throw error
    })
    if (response === undefined) {
      limit = Math.ceil(limit / 8)
      continue
    }
    const { kvs, more } = response
    yield kvs
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    next = joinBytes([last.key, ZERO])
    const bytes = kvs.reduce((sum, { key, value }) => sum + KEY_BYTES + key.length + value.length, 0)
    limit = Math.min(Math.ceil((kvs.length * pageBytes) / bytes), 4 * limit)
  }
}

/** In wire format, the key must not be empty, and a zero byte as `rangeEnd` means no upper bound. */
export function wireRange({ from, to }: Keys): Required<KeyRange> {
  return { key: from.length === 0 ? ZERO : from, rangeEnd: to ?? ZERO }
}
