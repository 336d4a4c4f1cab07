import { etcdserverpb, joinBytes } from '@etcd-ts/api'
import { responsesTo } from '../server-stream.ts'
import type { CallOptions, Caller, StreamOptions } from '../caller.ts'

const { KVService } = etcdserverpb

/** The KV service. Reads are retried; writes only if no member has processed them. */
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
   * Streams a range in chunks, all from one revision. The last chunk has `header`, `more` and `count`; the others
   * have only `kvs`. A slow consumer applies backpressure to the member.
   *
   * @throws ApiError `compacted` if the revision is compacted before the last chunk; RpcError before etcd 3.7, which
   *   added the method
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

  /** Evaluates the compares, then executes the `success` or the `failure` operations atomically. */
  txn(request: etcdserverpb.TxnRequestInit, options?: CallOptions): Promise<etcdserverpb.TxnResponse> {
    return this.#caller.call(KVService.Txn, request, 'once', options)
  }

  /** Compacts the history before a revision. */
  compact(
    request: etcdserverpb.CompactionRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.CompactionResponse> {
    return this.#caller.call(KVService.Compact, request, 'once', options)
  }
}

/**
 * Returns the `rangeEnd` that selects all keys with `prefix`: the smallest key greater than all of them, or a single
 * zero byte (no upper bound) if there is none.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff)
  if (last < 0) return Uint8Array.of(0)
  const end = joinBytes([prefix.subarray(0, last + 1)])
  end[last]!++
  return end
}
