import { joinBytes, type mvccpb } from '@etcd-ts/api'
import type { KvClient } from '../core/services/kv.ts'

/** A single `key`, or the range `[key, rangeEnd)`. */
export interface KeyRange {
  readonly key: Uint8Array
  /** The exclusive upper bound; a single zero byte for none. Default: only `key`. */
  readonly rangeEnd?: Uint8Array
}

const PAGE_KEYS = 1000n

/**
 * Yields the key-values of a range at `revision` (0 for the current one), in key order. Reads page by page, so the
 * range may be large.
 *
 * @throws ApiError `compacted` or `futureRevision` if the revision cannot be read
 */
export async function* keyValuesAt(
  kv: Pick<KvClient, 'range'>,
  { key, rangeEnd }: KeyRange,
  revision: bigint,
): AsyncGenerator<mvccpb.KeyValue, void, undefined> {
  let from = key
  let at = revision
  for (;;) {
    const request = { key: from, revision: at, limit: PAGE_KEYS, ...(rangeEnd && { rangeEnd }) }
    const { kvs, more, header } = await kv.range(request)
    yield* kvs
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    // Continue after the last key, at the revision of the first page.
    from = joinBytes([last.key, Uint8Array.of(0)])
    if (at === 0n) at = BigInt(header?.revision ?? 0)
  }
}
