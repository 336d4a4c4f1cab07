/**
 * Encoding of v3 requests as log entries: an `InternalRaftRequest` with one request and a header. The header holds
 * the request id and, when authentication is enabled, the user and auth revision.
 *
 *     put        22 <len> PutRequest | a2 06 <len> 08 <request id> [12 <len> <user> 18 <auth revision>]
 *     txn        32 <len> TxnRequest | the same
 *
 * The envelope is encoded and decoded by hand because it is on the path of every write. All other fields use the
 * generated codec.
 */
import { type Codec, etcdserverpb, sizeOfVarint, writeVarint } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import { allocateShortLived } from '@etcd-ts/platform'
import type { RequestIds } from './request-id.ts'

/** `InternalRaftRequest` field numbers of the requests that this server proposes. */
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
 * Whether the entry holds a request listed in `ProposalField`; these affect only the backend. The first tag decides,
 * because all other entries start with a lower or a higher field number.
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
 * Allocates an entry from a shared slab. The log releases entries in the order in which they were appended, so a slab
 * is freed soon after its entries. Node's buffer pool is too small for this: one or two transactions fill it.
 */
function allocateEntry(length: number): Buffer {
  if (length > CHUNK_BYTES / 8) return allocateShortLived(length)
  if (chunkNext + length > chunk.length) {
    chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
    chunkNext = 0
  }
  const at = chunkNext
  chunkNext += length
  return chunk.subarray(at, chunkNext)
}

/** Copies the data of a received entry, which the log keeps for longer than the buffer that it arrived in. */
export function copyEntryData(data: Uint8Array): Uint8Array {
  const copy = allocateEntry(data.length)
  copy.set(data)
  return copy
}

/** Writes the id `prefix << 48 | suffix` as a varint without a bigint. The seventh byte has bits of both. */
function writeRequestId(out: Uint8Array, at: number, prefix: number, suffix: number): number {
  if (prefix === 0) return writeVarint(out, at, suffix)
  let low = suffix
  for (let i = 0; i < 6; i++) {
    out[at++] = (low % 128) | 128
    low = Math.floor(low / 128)
  }
  // 42 bits are written; 6 bits of the suffix and 16 of the prefix remain.
  return writeVarint(out, at, low + prefix * 64)
}

/** There is one `Requester` object per token, so all writes with that token share its encoded header fields. */
const encoded = new WeakMap<Requester, Uint8Array>()

function encodeRequester(requester: Requester): Uint8Array {
  let bytes = encoded.get(requester)
  if (bytes === undefined) {
    const { user, authRevision } = requester
    bytes = etcdserverpb.RequestHeader.encode({ username: user, authRevision })
    encoded.set(requester, bytes)
  }
  return bytes
}

/** One-entry cache: consecutive log entries often come from the same user. */
let lastDecoded: { readonly bytes: Uint8Array; readonly requester: Requester | undefined } | undefined

/** Inverse of `encodeRequester`; reads from `at` to the end of `bytes`. */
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

/** The user named in an entry's header, or undefined if authentication was disabled when it was proposed. */
export function requesterOf(header: etcdserverpb.RequestHeader | undefined): Requester | undefined {
  if (header === undefined || header.username === '') return undefined
  return { user: header.username, authRevision: header.authRevision }
}

/** Allocates an entry and writes the envelope. The caller writes the `size` request bytes at `messageAt(size)`. */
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

/** Offset of a request of `size` bytes within its entry. */
function messageAt(size: number): number {
  return 1 + sizeOfVarint(size)
}

/** Encodes `request` as a log entry. `field` must be lower than the header's field number. */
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

/** Like `encodeProposal`, for a request that is already encoded. */
export function wrapProposal(
  ids: RequestIds,
  requestId: number,
  field: number,
  request: Uint8Array,
  requester?: Requester,
): Uint8Array {
  const out = newProposal(ids, requestId, field, request.length, requester)
  out.set(request, messageAt(request.length))
  return out
}

/** A client's request, copied as received into the entry that may propose it. */
export interface SentRequest<Message extends Init, Init = Message> {
  readonly field: number
  readonly codec: Codec<Message, Init>
  readonly requestId: number
  readonly entry: Uint8Array
  /** Its byte fields are views into `entry`. */
  readonly request: Message
  /**
   * Equal to `request` if the client's encoding is as short as `codec`'s, so that every member decodes it
   * identically. Otherwise undefined, and the request must be encoded again.
   */
  readonly kept: Message | undefined
}

/** Copies a request into a new entry and decodes it in place. @throws DecodeError */
export function decodeSent<Message extends Init, Init>(
  ids: RequestIds,
  field: number,
  codec: Codec<Message, Init>,
  bytes: Uint8Array,
): SentRequest<Message, Init> {
  const requestId = ids.next()
  const { length } = bytes
  const at = messageAt(length)
  const entry = wrapProposal(ids, requestId, field, bytes)
  const request = codec.decode(entry, at, at + length)
  // Explicit defaults, unknown fields and padded varints all make the encoding longer than the canonical one.
  const kept = codec.encodedSize(request) === length ? request : undefined
  return { field, codec, requestId, entry, request, kept }
}

/** The envelope of an entry in the format of `encodeProposal`. The request itself is not decoded yet. */
export interface EntryEnvelope {
  readonly messageAt: number
  readonly messageEnd: number
  /** Counter of the request id, or -1 if the id has another member's prefix. */
  readonly requestId: number
  readonly requester: Requester | undefined
}

/** Whether an entry in the format of `encodeProposal` holds a put. */
export function isPut(bytes: Uint8Array): boolean {
  return bytes[0] === PUT_TAG
}

/**
 * Fast path for puts and transactions: parses the envelope without decoding the request.
 *
 * @returns undefined for any other request or header layout; use `InternalRaftRequest.decode` for those
 */
export function envelopeOf(bytes: Uint8Array, ids: RequestIds): EntryEnvelope | undefined {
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
