import { etcdserverpb, joinBytes } from '@etcd-ts/api'
import { responsesTo } from './server-stream.ts'
import type { CallOptions, Caller, StreamOptions } from './caller.ts'

const { KVService } = etcdserverpb

/** Keys and values. Reads may be repeated; writes are sent again only if no member has seen them. */
export class KvClient {
  readonly #caller: Caller

  constructor(caller: Caller) {
    this.#caller = caller
  }

  /** Reads a key or range. */
  range(request: etcdserverpb.RangeRequestInit, options?: CallOptions): Promise<etcdserverpb.RangeResponse> {
    return this.#caller.call(KVService.Range, request, 'repeatable', options)
  }

  /**
   * A range in parts of one revision, as they come. The last part has the header, `more` and `count`; the others have pairs alone.
   * While nobody takes a part, the member waits with the next ones.
   *
   * @throws ApiError `compacted` when a compaction overtakes the reader; RpcError when the member does not know the call,
   * which etcd has since 3.7
   */
  async *rangeStream(
    request: etcdserverpb.RangeRequestInit,
    options?: StreamOptions,
  ): AsyncGenerator<etcdserverpb.RangeResponse, void, undefined> {
    for await (const { rangeResponse } of responsesTo(this.#caller, KVService.RangeStream, request, options))
      if (rangeResponse !== undefined) yield rangeResponse
  }

  /** Sets the value of a key. */
  put(request: etcdserverpb.PutRequestInit, options?: CallOptions): Promise<etcdserverpb.PutResponse> {
    return this.#caller.call(KVService.Put, request, 'once', options)
  }

  /** Deletes a key or range. */
  deleteRange(
    request: etcdserverpb.DeleteRangeRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.DeleteRangeResponse> {
    return this.#caller.call(KVService.DeleteRange, request, 'once', options)
  }

  /** Compares, and makes one of two lists of operations as one. */
  txn(request: etcdserverpb.TxnRequestInit, options?: CallOptions): Promise<etcdserverpb.TxnResponse> {
    return this.#caller.call(KVService.Txn, request, 'once', options)
  }

  /** Forgets the history before a revision. */
  compact(
    request: etcdserverpb.CompactionRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.CompactionResponse> {
    return this.#caller.call(KVService.Compact, request, 'once', options)
  }
}

/**
 * The `rangeEnd` for all keys that begin with `prefix`: the smallest key above them, or one zero byte ("no end") when
 * there is none.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff)
  if (last < 0) return Uint8Array.of(0)
  const end = joinBytes([prefix.subarray(0, last + 1)])
  end[last]!++
  return end
}
