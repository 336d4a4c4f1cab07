import { ApiError, type etcdserverpb, etcdts, joinBytes, mvccpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc/call'
import type { CallOptions } from '../core/caller.ts'
import { RpcError } from '../core/errors.ts'
import { type KvClient, prefixEnd } from '../core/services/kv.ts'
import type { DiagnosticsClient } from '../core/services/diagnostics.ts'
import { UsageTally } from './usage-tally.ts'

/** The options of `usageOf`. `timeoutMs` applies to each request. */
export interface UsageOptions extends CallOptions {
  /** Called after each page, if the keys have to be read. */
  readonly onProgress?: (keysRead: number, keysTotal: number) => void
}

/** What the quota of etcd-ts counts for a row in addition to its encoded key-value pair. */
const ROW_OVERHEAD_BYTES = 27
/** The size of the values is unknown at first, so pages start small and grow towards `PAGE_BYTES`. */
const PAGE_KEYS_FIRST = 8
const PAGE_KEYS_MAX = 4096
const PAGE_BYTES = 4 * 1024 * 1024
const ZERO = Uint8Array.of(0)

/**
 * Returns the number of keys under a prefix, the bytes of their values and of their history, and the largest prefixes and keys.
 * It needs no quorum, so the figures of a member that lags are as old as its data.
 *
 * etcd-ts counts the keys that the user may read. With etcd, this function reads all values at one revision instead, which
 * requires permission for the whole prefix, and sets `historyUnknown`.
 *
 * @throws ApiError with etcd: `permissionDenied`, or `compacted` if the revision is compacted before the last page
 */
export async function usageOf(
  client: { readonly diagnostics: Pick<DiagnosticsClient, 'usage'>; readonly kv: Pick<KvClient, 'range'> },
  request: etcdts.UsageRequestInit,
  options: UsageOptions = {},
): Promise<etcdts.UsageResponse> {
  try {
    return await client.diagnostics.usage(request, options)
  } catch (error) {
    if (!(error instanceof RpcError) || error.code !== Code.Unimplemented) throw error
    return usageFromReads(client.kv, etcdts.UsageRequest.create(request), options)
  }
}

async function usageFromReads(
  kv: Pick<KvClient, 'range'>,
  request: etcdts.UsageRequest,
  options: UsageOptions,
): Promise<etcdts.UsageResponse> {
  const tally = new UsageTally(request)
  const rangeEnd = prefixEnd(request.prefix)
  let key = request.prefix.length > 0 ? request.prefix : ZERO
  let first: etcdserverpb.RangeResponse | undefined
  for (let limit = PAGE_KEYS_FIRST, keysRead = 0, smallUntil = 0; ;) {
    const revision = BigInt(first?.header?.revision ?? 0)
    let page: etcdserverpb.RangeResponse
    try {
      page = await readPage(kv, { key, rangeEnd, revision, limit: BigInt(limit) }, options)
    } catch (error) {
      if (limit <= PAGE_KEYS_FIRST) throw error
      // Large values after many small ones can make a page too large or too slow. Any other error will recur.
      smallUntil = keysRead + limit
      limit = PAGE_KEYS_FIRST
      continue
    }
    first ??= page
    let pageBytes = 0
    for (const pair of page.kvs) {
      const bytes = mvccpb.KeyValue.encode(pair).length + ROW_OVERHEAD_BYTES
      tally.add(pair.key, 0, pair.key.length, bytes, 0)
      pageBytes += bytes
    }
    keysRead += page.kvs.length
    options.onProgress?.(keysRead, first.count)
    const last = page.kvs.at(-1)
    if (!page.more || last === undefined) break
    key = joinBytes([last.key, ZERO])
    const limitMax = keysRead < smallUntil ? PAGE_KEYS_FIRST : PAGE_KEYS_MAX
    limit = Math.min(2 * limit, Math.ceil((limit * PAGE_BYTES) / pageBytes), limitMax)
  }
  return etcdts.UsageResponse.create({ ...tally.finish(), header: first.header, historyUnknown: true })
}

/** Reads without a quorum, unless the page goes to a member that has yet to reach the revision. */
async function readPage(
  kv: Pick<KvClient, 'range'>,
  request: etcdserverpb.RangeRequestInit,
  options: CallOptions,
): Promise<etcdserverpb.RangeResponse> {
  try {
    return await kv.range({ ...request, serializable: true }, options)
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== 'futureRevision') throw error
    return kv.range(request, options)
  }
}
