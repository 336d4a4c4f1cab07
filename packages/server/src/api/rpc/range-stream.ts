import { etcdserverpb, sizeOfVarint, writeVarint } from '@etcd-ts/api'
import { Code, type Method, type Status, type StreamCall, writeChunked } from '@etcd-ts/grpc'
import { type PackedPairs, type RangeResult, checkRange, hasFilter, isInKeyOrder } from '@etcd-ts/mvcc'
import type { Task } from '@etcd-ts/platform'
import { unpooledCopy } from '@etcd-ts/platform/unpooled'
import type { ServerConfig } from '../../common/config/index.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { NOT_READING, type RangeParts, checkPermission } from './range-responder.ts'
import { onBehalfOf, statusOf } from './respond.ts'
import type { ResponseWriter } from './response-writer.ts'

const { SortOrder, SortTarget } = etcdserverpb

/** `range_response` of RangeStreamResponse. */
const RESPONSE_TAG = 0x0a
/** As in etcd, the first chunk has this many keys, and later ones grow to about the maximum request size. */
const FIRST_CHUNK_KEYS = 10
/** Without this limit, chunks of small keys would take a client long to decode. */
const CHUNK_KEYS_MAX = 5000
/** The status of a call that ends without a request. */
const NO_REQUEST: Status = { code: Code.Unknown, message: 'EOF' }

export interface RangeStreamParts extends RangeParts {
  readonly loop: Pick<RaftLoop, 'term' | 'catchUp'>
  readonly config: Pick<ServerConfig, 'maxRequestBytes'>
}

/**
 * etcd 3.7's RangeStream: a range at one revision, in chunks. Each chunk is read only after the client has consumed
 * the previous one and the `ResponseBudget` has room for it. A compaction does not wait for the stream, but fails it.
 *
 * Chunks follow each other in key order. A sort target without a sort order sorts each of them, as in etcd.
 */
export function rangeStream(parts: RangeStreamParts, writer: ResponseWriter): Method {
  const handle = (call: StreamCall): void => {
    call.onHalfClose = () => call.end(NO_REQUEST)
    call.onMessage = (bytes) => {
      call.onMessage = undefined
      call.onHalfClose = undefined
      try {
        const request = etcdserverpb.RangeRequest.decode(unpooledCopy(bytes))
        respond(call, request, parts, writer).catch((error: unknown) => call.end(statusOf(error)))
      } catch (error) {
        call.end(statusOf(error))
      }
    }
  }
  return { kind: 'stream', handle }
}

async function respond(
  call: StreamCall,
  request: etcdserverpb.RangeRequest,
  parts: RangeStreamParts,
  writer: ResponseWriter,
): Promise<void> {
  const { store, loop, scheduler, responseBudget, config, clock, metrics } = parts
  checkRange(request)
  parts.activity.countKey(request.key, false)
  const rejection = rejectionOf(request)
  if (rejection !== undefined) {
    call.end(rejection)
    return
  }
  if (!request.serializable) await loop.catchUp()
  /** The store's revision at the first read: the one in the header, and the default one to read. */
  let revision: number | undefined
  function* read(part: Partial<etcdserverpb.RangeRequest>): Task<RangeResult<PackedPairs>> {
    checkPermission(call, request, parts)
    revision ??= store.revision
    const pinned = request.revision > 0n ? request.revision : BigInt(revision)
    const startedMs = clock.monotonicMs()
    let success = false
    try {
      const result = yield* store.rangeInSteps(
        { ...request, ...part, revision: pinned },
        part.countOnly === true,
      )
      success = true
      return result
    } finally {
      metrics.mvcc.ranges++
      metrics.requests.rangeReads.observe(success, clock.monotonicMs() - startedMs)
    }
  }
  const run = (part: Partial<etcdserverpb.RangeRequest>): Promise<RangeResult<PackedPairs>> =>
    scheduler.run(read(part), onBehalfOf(call))
  const sendLast = async (last?: RangeResult<PackedPairs>): Promise<void> => {
    const counted = await run({ countOnly: true })
    writer.range(
      { ...counted, revision: revision!, more: last?.more ?? false, kvs: last?.kvs ?? [] },
      loop.term,
    )
    write(call, writer.takeChunks())
    call.end()
  }
  if (request.countOnly) return sendLast()
  let { key } = request
  let left = request.limit > 0n ? Number(request.limit) : Infinity
  let keys = FIRST_CHUNK_KEYS
  let draining: Promise<void> | undefined
  const sendChunk = async (page: { key: Uint8Array; limit: bigint }): Promise<void> => {
    const chunk = await run({ ...page, sortTarget: SortTarget.KEY })
    left -= Number(page.limit)
    if (!chunk.more || left === 0) return sendLast(isInKeyOrder(request) ? chunk : await run(page))
    key = chunk.kvs.nextKey()
    const { kvs } = isInKeyOrder(request) ? chunk : await run({ key: page.key, rangeEnd: key, limit: 0n })
    if (kvs.bytes < config.maxRequestBytes / 2) keys = Math.min(keys * 2, CHUNK_KEYS_MAX)
    else if (kvs.bytes > config.maxRequestBytes * 2) keys = Math.ceil(keys / 2)
    if (!write(call, kvs.finish())) draining = drained(call)
  }
  while (!call.ended) {
    const page = { key, limit: BigInt(Math.min(keys, left)) }
    const bytes = store.rangeBytes({ ...request, ...page, sortTarget: SortTarget.KEY })
    if (!(await responseBudget.reserve(call.reader, bytes))) return call.end(NOT_READING)
    try {
      await sendChunk(page)
    } finally {
      responseBudget.release(call.reader)
    }
    await draining
  }
}

/** Returns etcd's error for options that RangeStream does not support. */
function rejectionOf(request: etcdserverpb.RangeRequest): Status | undefined {
  const unsupported = (what: string): Status => {
    return { code: Code.Unimplemented, message: `RangeStream does not support ${what}` }
  }
  if (request.sortOrder !== SortOrder.NONE && !isInKeyOrder(request)) return unsupported('custom sort orders')
  return hasFilter(request) ? unsupported('revision filters') : undefined
}

/** Sends a chunked RangeResponse. @returns false if the stream's buffer is full */
function write(call: StreamCall, chunks: readonly Uint8Array[]): boolean {
  const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
  const prefix = new Uint8Array(1 + sizeOfVarint(length))
  prefix[0] = RESPONSE_TAG
  writeVarint(prefix, 1, length)
  return writeChunked(call, [prefix, ...chunks])
}

/** Resolves when the buffer has drained or the call is cancelled. */
function drained(call: StreamCall): Promise<void> {
  return new Promise((resolve) => {
    call.onDrain = resolve
    call.onCancel = () => resolve()
  })
}
