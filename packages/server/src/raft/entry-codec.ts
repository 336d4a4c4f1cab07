/**
 * Log entries of v3 requests: `InternalRaftRequest` with one request and a header that holds the request id and, once
 * authentication is on, who asks.
 *
 *     put        22 <len> PutRequest | a2 06 <len> 08 <request id> [12 <len> <user> 18 <auth revision>]
 *     txn        32 <len> TxnRequest | the same
 *
 * Hand-written code encodes and decodes them, because every write needs it. All other fields are left to the message's codec.
 */
import { type Codec, etcdserverpb, sizeOfVarint, writeVarint } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { RequestIds } from './request-id.ts'

/** The field numbers in `InternalRaftRequest` of the requests that this server proposes. */
export const ProposalField = {
  put: 4,
  deleteRange: 5,
  txn: 6,
  compaction: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  leaseCheckpoint: 11,
} as const

/**
 * Whether an entry holds one of these requests, all of whose effects are in the backend. The messages of other entries begin with
 * lower or higher fields.
 */
export function changesOnlyBackend(bytes: Uint8Array): boolean {
  const tag = bytes[0]!
  return tag >= ProposalField.put << 3 && tag <= ((ProposalField.leaseCheckpoint << 3) | 7)
}

const HEADER_TAG_0 = 0xa2 // field 100, length-delimited
const HEADER_TAG_1 = 0x06
const PUT_TAG = 0x22
const TXN_TAG = 0x32
const NO_BYTES = new Uint8Array(0)

const CHUNK_BYTES = 64 * 1024
let chunk = Buffer.alloc(0)
let chunkNext = 0

/**
 * Cuts the memory of an entry out of a larger piece. The log keeps entries in their order, and lets them go in their order, so a
 * piece does not outlive its entries for long. Node's own pieces are so small that a transaction or two fill one.
 */
function allocateEntry(length: number): Buffer {
  if (length > CHUNK_BYTES / 8) return Buffer.allocUnsafeSlow(length)
  if (chunkNext + length > chunk.length) {
    chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
    chunkNext = 0
  }
  const at = chunkNext
  chunkNext += length
  return chunk.subarray(at, chunkNext)
}

/** Writes an id as a varint, from its two halves. Its groups of seven bits cross their border at bit 48. */
function writeRequestId(out: Uint8Array, at: number, prefix: number, suffix: number): number {
  if (prefix === 0) return writeVarint(out, at, suffix)
  let low = suffix
  for (let i = 0; i < 6; i++) {
    out[at++] = (low % 128) | 128
    low = Math.floor(low / 128)
  }
  // 42 bits are out; six are left of the suffix, sixteen of the prefix.
  return writeVarint(out, at, low + prefix * 64)
}

/** By requester, of whom there is one for each token: all his writes have the same bytes. */
const encoded = new WeakMap<Requester, Uint8Array>()

/** The fields of a header that say who asks. */
function encodeRequester(requester: Requester): Uint8Array {
  let bytes = encoded.get(requester)
  if (bytes === undefined) {
    const { user, authRevision } = requester
    bytes = etcdserverpb.RequestHeader.encode({ username: user, authRevision })
    encoded.set(requester, bytes)
  }
  return bytes
}

/** The requester that was decoded last. The next entry is often his, too. */
let lastDecoded: { readonly bytes: Uint8Array; readonly requester: Requester | undefined } | undefined

/** Reverses `encodeRequester`, for the bytes from `at` to the end. */
function decodeRequester(bytes: Uint8Array, at: number): Requester | undefined {
  if (lastDecoded === undefined || !endsWith(bytes, at, lastDecoded.bytes)) {
    const requester = requesterOf(etcdserverpb.RequestHeader.decode(bytes, at))
    lastDecoded = { bytes: Uint8Array.from(bytes.subarray(at)), requester }
  }
  return lastDecoded.requester
}

function endsWith(bytes: Uint8Array, at: number, end: Uint8Array): boolean {
  if (bytes.length - at !== end.length) return false
  for (let i = 0; i < end.length; i++) if (bytes[at + i] !== end[i]) return false
  return true
}

/** Who asked for an entry, as its header says: nobody while authentication was off. */
export function requesterOf(header: etcdserverpb.RequestHeader | undefined): Requester | undefined {
  if (header === undefined || header.username === '') return undefined
  return { user: header.username, authRevision: header.authRevision }
}

/** Makes the entry of a message of `size` bytes, with all but the message, which has to be written at `messageAt`. */
function newProposal(
  ids: RequestIds,
  requestId: number,
  field: number,
  size: number,
  requester?: Requester,
): Buffer {
  const idSize = ids.prefix === 0 ? sizeOfVarint(requestId) : 6 + sizeOfVarint(ids.prefix * 64)
  const identity = requester === undefined ? NO_BYTES : encodeRequester(requester)
  const headerSize = 1 + idSize + identity.length
  const messageEnd = messageAt(size) + size
  const out = allocateEntry(messageEnd + 2 + sizeOfVarint(headerSize) + headerSize)
  out[0] = (field << 3) | 2
  writeVarint(out, 1, size)
  out[messageEnd] = HEADER_TAG_0
  out[messageEnd + 1] = HEADER_TAG_1
  let at = writeVarint(out, messageEnd + 2, headerSize)
  out[at++] = 0x08
  at = writeRequestId(out, at, ids.prefix, requestId)
  if (identity.length > 0) out.set(identity, at)
  return out
}

/** Where the message of `size` bytes begins in its entry. */
function messageAt(size: number): number {
  return 1 + sizeOfVarint(size)
}

/** Encodes an entry that proposes `request`. Its field number must be below that of the header. */
export function encodeProposal<Message, Init>(
  ids: RequestIds,
  requestId: number,
  field: number,
  codec: Codec<Message, Init>,
  request: Init,
  requester?: Requester,
): Uint8Array {
  const size = codec.encodedSize(request)
  const out = newProposal(ids, requestId, field, size, requester)
  codec.write(request, out, messageAt(size))
  return out
}

/** A request as its client has encoded it, in the entry that may propose it. */
export interface SentRequest<Message extends Init, Init = Message> {
  readonly field: number
  readonly codec: Codec<Message, Init>
  readonly requestId: number
  readonly entry: Uint8Array
  /** Its bytes are those of the entry. */
  readonly request: Message
  /** The same request, if the entry has the bytes that `codec` would write: all members read these alike. */
  readonly kept: Message | undefined
}

/** Copies a request into an entry, and decodes it there. @throws DecodeError */
export function decodeSent<Message extends Init, Init>(
  ids: RequestIds,
  field: number,
  codec: Codec<Message, Init>,
  bytes: Uint8Array,
): SentRequest<Message, Init> {
  const requestId = ids.next()
  const { length } = bytes
  const at = messageAt(length)
  const entry = newProposal(ids, requestId, field, length)
  entry.set(bytes, at)
  const request = codec.decode(entry, at, at + length)
  // Defaults that are written out, unknown fields and long numbers all take more bytes.
  const kept = codec.encodedSize(request) === length ? request : undefined
  return { field, codec, requestId, entry, request, kept }
}

/** An entry in the form of `encodeProposal`, whose message is not decoded yet. */
export interface EntryParts {
  readonly messageAt: number
  readonly messageEnd: number
  /** The counter of the id, or -1 when its prefix is not that of this member. */
  readonly requestId: number
  readonly requester: Requester | undefined
}

/** Whether an entry in the form of `encodeProposal` is a put. */
export function isPut(bytes: Uint8Array): boolean {
  return bytes[0] === PUT_TAG
}

/**
 * Finds the parts of a put or a transaction, as most entries are. Undefined for any other, and for one with another header, which
 * `InternalRaftRequest.decode` can read.
 */
export function partsOf(bytes: Uint8Array, ids: RequestIds): EntryParts | undefined {
  if (bytes[0] !== PUT_TAG && bytes[0] !== TXN_TAG) return undefined
  let at = 1
  let length = 0
  for (let scale = 1; ; scale *= 128) {
    const byte = bytes[at++]
    if (byte === undefined || scale > 2 ** 28) return undefined
    length += (byte & 127) * scale
    if (byte < 128) break
  }
  const end = at + length
  const idAt = end + 4
  if (bytes[end] !== HEADER_TAG_0 || bytes[end + 1] !== HEADER_TAG_1 || bytes[end + 3] !== 0x08)
    return undefined
  if ((bytes[end + 2] ?? 0) !== bytes.length - end - 3) return undefined
  let suffix = 0
  let scale = 1
  let position = idAt
  for (; position < idAt + 6; position++) {
    const byte = bytes[position]
    if (byte === undefined || byte < 128) return undefined
    suffix += (byte & 127) * scale
    scale *= 128
  }
  let high = 0
  for (scale = 1; ; scale *= 128) {
    const byte = bytes[position++]
    if (byte === undefined) return undefined
    high += (byte & 127) * scale
    if (byte < 128) break
  }
  suffix += (high % 64) * 2 ** 42
  const requestId = Math.floor(high / 64) === ids.prefix ? suffix : -1
  const requester = position === bytes.length ? undefined : decodeRequester(bytes, position)
  return { messageAt: at, messageEnd: end, requestId, requester }
}
