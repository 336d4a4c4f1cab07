import type { Codec } from './codec.ts'
import { InternalRaftRequest, Request } from './generated/etcdserverpb.ts'
import { DEPTH_MAX, DecodeError } from './wire.ts'

/** The request in a normal log entry: a v3 request, or a v2 request in either of its two encodings. */
export type Proposal =
  | { readonly kind: 'v3'; readonly request: InternalRaftRequest }
  | { readonly kind: 'v2'; readonly request: Request }

/** The deepest nesting that etcd decodes. */
const COMMITTED_DEPTH_MAX = 10_000

/**
 * Decodes a message in a log entry. `DEPTH_MAX` limits only what clients send to this server: etcd proposes deeper
 * transactions, and the entry itself adds a level.
 *
 * @throws DecodeError
 */
export function decodeCommitted<Message, Init>(
  codec: Codec<Message, Init>,
  data: Uint8Array,
  start = 0,
  end = data.length,
): Message {
  const message = codec.create()
  codec.merge(message, data, start, end, DEPTH_MAX - COMMITTED_DEPTH_MAX)
  return message
}

/**
 * Decodes the data of a non-empty normal log entry.
 *
 * Nothing marks the message type, so the v3 type is tried first. Field 2 of a v2 request holds an ASCII method (PUT,
 * POST, DELETE, QGET, SYNC), which is never a valid nested message, so decoding it as v3 always fails. This relies on
 * the decoder rejecting groups, and wrong wire types for known fields.
 *
 * @throws DecodeError if it is neither
 */
export function decodeProposal(data: Uint8Array): Proposal {
  if (beginsWithMethod(data)) return { kind: 'v2', request: Request.decode(data) }
  let request: InternalRaftRequest
  try {
    request = decodeCommitted(InternalRaftRequest, data)
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    return { kind: 'v2', request: Request.decode(data) }
  }
  return request.v2 === undefined ? { kind: 'v3', request } : { kind: 'v2', request: request.v2 }
}

const ID_TAG = 0x08
const METHOD_TAG = 0x12
const METHODS: ReadonlySet<string> = new Set(['PUT', 'POST', 'DELETE', 'QGET', 'SYNC'])

/** Recognizes the usual prefix of a v2 request, to avoid the cost of a failed v3 decode. */
function beginsWithMethod(data: Uint8Array): boolean {
  if (data[0] !== ID_TAG) return false
  let at = 1
  while ((data[at] ?? 0) >= 0x80) at++
  if (data[at + 1] !== METHOD_TAG) return false
  const methodFrom = at + 3
  return METHODS.has(String.fromCharCode(...data.subarray(methodFrom, methodFrom + (data[at + 2] ?? 0))))
}
