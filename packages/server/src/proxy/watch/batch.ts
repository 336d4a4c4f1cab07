/** Events pass through the proxy as the member has encoded them. As objects they would take thirty times the memory. */
import { etcdserverpb, mvccpb, readLength } from '@etcd-ts/api'

const { WatchResponse } = etcdserverpb

const EVENTS_TAG = 0x5a
const VARINT = 0
const LENGTH_DELIMITED = 2

/** @returns the response without its events, and a view of the fields that hold them @throws DecodeError */
export function splitEvents(bytes: Uint8Array): [response: etcdserverpb.WatchResponse, events: Uint8Array] {
  let start = 0
  while (start < bytes.length && bytes[start] !== EVENTS_TAG) start = fieldEnd(bytes, start)
  let end = start
  while (bytes[end] === EVENTS_TAG) end = fieldEnd(bytes, end)
  // Every release sends the events last, but protobuf allows any order.
  if (end !== bytes.length) return splitEvents(WatchResponse.encode(WatchResponse.decode(bytes)))
  return [WatchResponse.decode(bytes, 0, start), bytes.subarray(start)]
}

/** @returns Infinity for a wire type that no known field has */
function fieldEnd(bytes: Uint8Array, at: number): number {
  const wireType = bytes[at]! & 7
  if (wireType === LENGTH_DELIMITED) return readLength(bytes, varintEnd(bytes, at), bytes.length)
  return wireType === VARINT ? varintEnd(bytes, varintEnd(bytes, at)) : Infinity
}

function varintEnd(bytes: Uint8Array, at: number): number {
  while (bytes[at]! >= 0x80) at++
  return at + 1
}

/** The revision of the event whose field starts at `at`. */
function revisionAt(events: Uint8Array, at: number): number {
  return mvccpb.Event.decode(events, varintEnd(events, at + 1), fieldEnd(events, at)).kv?.modRevision ?? 0
}

/** The events of one complete response of a member: whole revisions, shared by all subscribers. */
export class Batch {
  readonly header: etcdserverpb.ResponseHeader
  /** The field `header` of a response. */
  readonly encodedHeader: Uint8Array
  readonly lastRevision: number
  readonly #fragments: readonly Uint8Array[]
  readonly #firstRevision: number
  /** For the latest subscriber that needed only the end. Its neighbours have often joined with it. */
  #late: { readonly next: number; readonly fragments: readonly Uint8Array[] } | undefined

  /** @param fragments the events as the member has split them, each from `splitEvents`; none is empty */
  constructor(header: etcdserverpb.ResponseHeader, fragments: readonly Uint8Array[]) {
    this.header = header
    this.encodedHeader = WatchResponse.encode({ header })
    this.#fragments = fragments
    const last = fragments.at(-1)!
    let lastAt = 0
    for (let at = 0; at < last.length; at = fieldEnd(last, at)) lastAt = at
    this.lastRevision = revisionAt(last, lastAt)
    const isSingle = lastAt === 0 && fragments.length === 1
    this.#firstRevision = isSingle ? this.lastRevision : revisionAt(fragments[0]!, 0)
  }

  /** Returns the fragments from revision `next` on, which must not exceed `lastRevision`. None is empty. */
  from(next: number): readonly Uint8Array[] {
    if (next <= this.#firstRevision) return this.#fragments
    if (this.#late?.next !== next) {
      const fragments = this.#fragments.flatMap((events) => {
        let at = 0
        while (at < events.length && revisionAt(events, at) < next) at = fieldEnd(events, at)
        return at < events.length ? [events.subarray(at)] : []
      })
      this.#late = { next, fragments }
    }
    return this.#late.fragments
  }
}
