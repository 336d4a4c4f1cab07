import { etcdserverpb, sizeOfVarint, sizeOfVarint64, writeVarint, writeVarint64 } from '@etcd-ts/api'
import { FramedMessages, type StreamCall, writeChunked, writeEach } from '@etcd-ts/grpc'
import { BATCH_HEAD_BYTES, type BatchPart, type WatchBatch } from '@etcd-ts/mvcc'
import { endLoan } from '@etcd-ts/platform'
import { type HeaderSource, HeaderWriter, memberHeader } from './header.ts'

const { WatchResponse } = etcdserverpb

/**
 * A watcher's id on its stream. It is a number, which needs no allocation and hashes faster, unless the client chose
 * one outside the safe integers.
 */
export type WatchId = number | bigint

export function watchIdOf(id: bigint): WatchId {
  return id >= 0n && id <= Number.MAX_SAFE_INTEGER ? Number(id) : id
}

/** The events of one response, or of one for each of the `parts`. */
export type WatchEvents = Omit<WatchBatch, 'isCatchUp' | 'to'>

/** Events up to this size are copied for each watcher, which is faster than queuing a reference to them. */
export const COPIED_BYTES_MAX = 64 * 1024

/** The events of a batch if streams queue them by reference, and undefined if they copy them. */
export function sharedEvents(batch: WatchEvents): readonly Uint8Array[] | undefined {
  return (
    batch.chunks ??
    (batch.bytes.length > COPIED_BYTES_MAX ? [batch.bytes.subarray(BATCH_HEAD_BYTES)] : undefined)
  )
}

const WATCH_ID_TAG = 0x10
const EVENT_LENGTH_AT = 1
/** The encoded field `created: true`. */
const CREATED = [0x18, 1] as const
/** The encoded field `fragment: true`. */
const FRAGMENT = [0x38, 1] as const

interface FramedResponses {
  readonly messages: FramedMessages
  /** The offset of each response's id field. */
  readonly idsAt: readonly number[]
  /** The id that they contain. */
  watchId: WatchId | undefined
}

/**
 * Encodes the responses of watch streams (`proto/etcdserverpb/rpc.proto`):
 *
 *     WatchResponse  1 header, 2 watch_id, 3 created, 4 canceled, 5 compact_revision, 6 cancel_reason, 7 fragment, 11 events*
 *
 * A batch's events are encoded once for all its watchers. Only the header and id differ, and are written into the
 * headroom. The responses of a batch with parts are framed once, and only the id is written for each watcher.
 */
export class WatchWriter {
  readonly #source: HeaderSource
  readonly #header: HeaderWriter
  /** A reused buffer for creation responses: headroom, then `CREATED`. */
  readonly #created = Buffer.from([...new Uint8Array(BATCH_HEAD_BYTES), ...CREATED])

  /** The responses for the latest batch with parts, by the size of their id field. Its watchers are mostly served in a row. */
  #framed: (FramedResponses | undefined)[] = []
  #framedParts: readonly BatchPart[] | undefined

  constructor(source: HeaderSource) {
    this.#source = source
    this.#header = new HeaderWriter(source.cluster.id, source.memberId)
  }

  /** Confirms a new watcher. This is a hot path: a reconnecting client may create tens of thousands. */
  created(call: StreamCall, watchId: WatchId): boolean {
    const out = this.#created
    const start = this.#writeHead(out, BATCH_HEAD_BYTES, watchId, this.#source.store.revision)
    const hasRoom = call.write(out, start, out.length)
    endLoan(out, start, BATCH_HEAD_BYTES)
    return hasRoom
  }

  /** Sends a response without events. @param revision for the header */
  control(
    call: StreamCall,
    response: etcdserverpb.WatchResponseInit,
    revision = this.#source.store.revision,
  ): boolean {
    return call.write(
      WatchResponse.encode({ header: { ...memberHeader(this.#source), revision }, ...response }),
    )
  }

  /** Sends a batch in one response. @returns the result of `StreamCall.write` */
  batch(call: StreamCall, watchId: WatchId, batch: WatchEvents): boolean {
    const shared = sharedEvents(batch)
    if (shared !== undefined) return writeChunked(call, [this.#head(watchId, batch, false), ...shared])
    const { bytes, revision } = batch
    const start = this.#writeHead(bytes, BATCH_HEAD_BYTES, watchId, revision)
    const hasRoom = call.write(bytes, start, bytes.length)
    endLoan(bytes, start, BATCH_HEAD_BYTES)
    return hasRoom
  }

  /** Sends a response for each part of a batch. */
  parts(call: StreamCall, watchId: WatchId, { bytes }: WatchEvents, parts: readonly BatchPart[]): boolean {
    if (parts !== this.#framedParts) this.#framed = []
    this.#framedParts = parts
    const idSize = sizeOfIdField(watchId)
    const responses = (this.#framed[idSize] ??= this.#frame(bytes, parts, idSize))
    const { messages, idsAt } = responses
    if (responses.watchId !== watchId)
      for (let i = 0; i < idsAt.length; i++) writeIdField(messages.bytes, idsAt[i]!, watchId)
    responses.watchId = watchId
    return writeEach(call, messages)
  }

  #frame(events: Uint8Array, parts: readonly BatchPart[], idSize: number): FramedResponses {
    const { term } = this.#source.loop
    const startOf = (i: number): number => (i === 0 ? BATCH_HEAD_BYTES : parts[i - 1]!.end)
    const messages = new FramedMessages(
      parts.map(({ revision, end }, i) => this.#header.size(revision, term) + idSize + end - startOf(i)),
    )
    const idsAt = parts.map(({ revision, end }, i) => {
      const idAt = this.#header.write(messages.bytes, messages.starts[i]!, revision, term)
      messages.bytes.set(events.subarray(startOf(i), end), idAt + idSize)
      return idAt
    })
    return { messages, idsAt, watchId: undefined }
  }

  /** Sends a batch in responses below `bytesMax`, unless a single event is larger. They all refer to the batch. */
  fragments(call: StreamCall, watchId: WatchId, batch: WatchEvents, bytesMax: number): boolean {
    const { chunks } = batch
    if (chunks === undefined && batch.bytes.length < bytesMax) return this.batch(call, watchId, batch)
    const fragments = fragmentsOf(
      chunks ?? [batch.bytes.subarray(BATCH_HEAD_BYTES)],
      bytesMax - BATCH_HEAD_BYTES,
    )
    let accepts = true
    for (const fragment of fragments) {
      const response = [this.#head(watchId, batch, fragment !== fragments.at(-1)), ...fragment]
      accepts = writeChunked(call, response)
    }
    return accepts
  }

  /** Returns the fields that precede the events of a response. */
  #head(watchId: WatchId, { revision }: WatchEvents, isFragment: boolean): Uint8Array {
    const out = new Uint8Array(BATCH_HEAD_BYTES)
    const end = isFragment ? BATCH_HEAD_BYTES - FRAGMENT.length : BATCH_HEAD_BYTES
    if (isFragment) out.set(FRAGMENT, end)
    return out.subarray(this.#writeHead(out, end, watchId, revision))
  }

  /** Writes the header and id so that they end at `end`. @returns their start offset */
  #writeHead(out: Uint8Array, end: number, watchId: WatchId, revision: number): number {
    const { term } = this.#source.loop
    const start = end - sizeOfIdField(watchId) - this.#header.size(revision, term)
    writeIdField(out, this.#header.write(out, start, revision, term), watchId)
    return start
  }
}

function sizeOfIdField(watchId: WatchId): number {
  if (watchId === 0) return 0
  return 1 + (typeof watchId === 'number' ? sizeOfVarint(watchId) : sizeOfVarint64(watchId))
}

function writeIdField(out: Uint8Array, at: number, watchId: WatchId): void {
  if (watchId === 0) return
  out[at] = WATCH_ID_TAG
  if (typeof watchId === 'number') writeVarint(out, at + 1, watchId)
  else writeVarint64(out, at + 1, watchId)
}

/** Splits events into fragments below `bytesMax`, each with at least one event. Nothing is copied. */
function fragmentsOf(chunks: readonly Uint8Array[], bytesMax: number): Uint8Array[][] {
  const fragments: Uint8Array[][] = [[]]
  let room = bytesMax
  for (let rest of chunks) {
    while (rest.length > 0) {
      const fragment = fragments.at(-1)!
      let end = rest.length < room ? rest.length : fragment.length === 0 ? eventEnd(rest, 0) : 0
      while (end < rest.length && eventEnd(rest, end) < room) end = eventEnd(rest, end)
      if (end === 0) {
        fragments.push([])
        room = bytesMax
      } else {
        fragment.push(rest.subarray(0, end))
        room -= end
        rest = rest.subarray(end)
      }
    }
  }
  return fragments
}

/** Returns the end offset of the event that starts at `at`. */
function eventEnd(bytes: Uint8Array, at: number): number {
  at += EVENT_LENGTH_AT
  let length = 0
  let scale = 1
  for (; bytes[at]! >= 0x80; scale *= 0x80) length += (bytes[at++]! & 0x7f) * scale
  return at + 1 + length + bytes[at]! * scale
}
