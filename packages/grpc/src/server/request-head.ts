import { unpooledCopy } from '@etcd-ts/platform/unpooled'
import { isGrpcContentType } from '../call/content-type.ts'
import { decodeTimeout } from '../call/grpc-timeout.ts'
import { isBinaryName, MetadataList } from '../call/metadata.ts'
import { Code } from '../call/status.ts'
import type { HpackDecoder } from '../http2/hpack/decoder.ts'
import { type HeaderField, isPseudo, Kind } from '../http2/hpack/header-field.ts'
import type { HttpHead } from './http-stream.ts'
import type { MethodEntry, MethodTable } from './method-table.ts'
import type { Pair } from './response-blocks.ts'

/** HTTP 415 Unsupported Media Type, which the gRPC protocol prescribes for other content types. */
const NOT_GRPC = 415

/** The error response to a request that reaches no handler: it is not valid gRPC, or names an unknown method. */
export interface Rejection {
  readonly httpStatus: number
  readonly code: number
  readonly message: string
}

/** A parsed request header block. Immutable, because identical blocks share one instance. */
export interface RequestHead {
  /** The request is malformed in the sense of RFC 9113, 8.1.1, which is a stream error. */
  readonly malformed: boolean
  readonly rejection: Rejection | undefined
  /** Set together with `rejection` if the content type is not gRPC. */
  readonly http: HttpHead | undefined
  readonly entry: MethodEntry | undefined
  readonly path: string
  readonly metadata: MetadataList
  /** `grpc-timeout` in milliseconds, or -1. */
  readonly timeoutMs: number
  /** `grpc-encoding`, or empty. */
  readonly encoding: string
  /** `content-length`, or -1. */
  readonly contentLength: number
  /** The size of the header list, measured as for SETTINGS_MAX_HEADER_LIST_SIZE. */
  readonly listBytes: number
}

const CACHED_BLOCK_BYTES_MAX = 512
/** Must be a power of two. A client typically repeats only a handful of blocks. */
const CACHE_SLOTS = 16

class CachedBlock {
  readonly bytes: Buffer
  readonly epoch: number
  readonly head: RequestHead

  constructor(bytes: Buffer, epoch: number, head: RequestHead) {
    this.bytes = bytes
    this.epoch = epoch
    this.head = head
  }

  equals(buffer: Buffer, start: number, end: number): boolean {
    const { bytes } = this
    if (bytes.length !== end - start) return false
    for (let i = 0, at = start; at < end; i++, at++) if (bytes[i] !== buffer[at]) return false
    return true
  }
}

/**
 * Parses request header blocks, with a cache keyed by their encoded bytes. Identical bytes decode identically as long
 * as the dynamic table is unchanged, so an entry is valid only for the table epoch in which it was created.
 */
export class RequestHeadReader {
  readonly #decoder: HpackDecoder
  readonly #methods: MethodTable
  readonly #headerListBytesMax: number
  #cache: (CachedBlock | undefined)[] | undefined

  constructor(decoder: HpackDecoder, methods: MethodTable, headerListBytesMax: number) {
    this.#decoder = decoder
    this.#methods = methods
    this.#headerListBytesMax = headerListBytesMax
  }

  /** @throws HpackError when the block cannot be decoded */
  read(buffer: Buffer, start: number, end: number): RequestHead {
    const { table } = this.#decoder
    if (end - start > CACHED_BLOCK_BYTES_MAX) return this.#decode(buffer, start, end)
    const slot = hash(buffer, start, end) & (CACHE_SLOTS - 1)
    const cached = this.#cache?.[slot]
    const { epoch } = table
    if (cached !== undefined && cached.epoch === epoch && cached.equals(buffer, start, end))
      return cached.head
    const head = this.#decode(buffer, start, end)
    // A block that modifies the dynamic table must be decoded every time.
    if (table.epoch === epoch) {
      this.#cache ??= new Array<CachedBlock | undefined>(CACHE_SLOTS).fill(undefined)
      this.#cache[slot] = new CachedBlock(unpooledCopy(buffer.subarray(start, end)), epoch, head)
    }
    return head
  }

  #decode(buffer: Buffer, start: number, end: number): RequestHead {
    const decoder = this.#decoder
    decoder.decode(buffer, start, end)
    if (decoder.overflowed)
      return rejected({
        httpStatus: 200,
        code: Code.ResourceExhausted,
        message: `request header list larger than max (${decoder.listBytes} vs. ${this.#headerListBytesMax})`,
      })
    return readHead(decoder, this.#methods)
  }
}

/** FNV-1a. */
function hash(buffer: Buffer, start: number, end: number): number {
  let value = 0x811c9dc5
  for (let at = start; at < end; at++) value = Math.imul(value ^ buffer[at]!, 0x01000193)
  return value ^ (value >>> 15)
}

const blankHead: RequestHead = {
  malformed: false,
  rejection: undefined,
  http: undefined,
  entry: undefined,
  path: '',
  metadata: new MetadataList(),
  timeoutMs: -1,
  encoding: '',
  contentLength: -1,
  listBytes: 0,
}

const malformedHead: RequestHead = { ...blankHead, malformed: true }

function rejected(rejection: Rejection): RequestHead {
  return { ...blankHead, rejection }
}

/** Validates the block against RFC 9113, 8.2 and 8.3, and then makes the gRPC checks in grpc-go's order. */
function readHead({ fields, count, listBytes }: HpackDecoder, methods: MethodTable): RequestHead {
  let method: string | undefined
  let path: string | undefined
  let scheme: string | undefined
  let authority: string | undefined
  let contentType: string | undefined
  let hostCount = 0
  let timeout: string | undefined
  let encoding = ''
  let contentLength = -1
  let badBinary: string | undefined
  let regular = false
  for (let i = 0; i < count; i++) {
    const field = fields[i]!
    const { kind, value } = field
    if (!field.valid) return malformedHead
    if (!isPseudo(kind)) regular = true
    else if (regular) return malformedHead
    switch (kind) {
      case Kind.Method:
        if (method !== undefined) return malformedHead
        method = value
        break
      case Kind.Path:
        if (path !== undefined) return malformedHead
        path = value
        break
      case Kind.Scheme:
        if (scheme !== undefined) return malformedHead
        scheme = value
        break
      case Kind.Authority:
        if (authority !== undefined) return malformedHead
        authority = value
        break
      case Kind.Status:
      case Kind.UnknownPseudo:
      case Kind.Connection:
      case Kind.ConnectionSpecific:
        return malformedHead
      case Kind.Te:
        if (value !== 'trailers') return malformedHead
        break
      case Kind.Host:
        hostCount++
        break
      case Kind.ContentType:
        contentType = value
        break
      case Kind.ContentLength: {
        const length = parseContentLength(value)
        if (length < 0 || (contentLength >= 0 && contentLength !== length)) return malformedHead
        contentLength = length
        break
      }
      case Kind.GrpcTimeout:
        timeout = value
        break
      case Kind.GrpcEncoding:
        encoding = value
        break
      default:
        if (badBinary === undefined && isBinaryName(field.name)) badBinary = binaryHeaderError(field)
    }
  }
  if (method === undefined || !path || !scheme) return malformedHead
  const rejection = rejectionOf({ method, contentType, hostCount, badBinary })
  if (rejection?.httpStatus === NOT_GRPC) {
    const http = { method, target: path, fields: httpFields(fields, count, authority) }
    return { ...blankHead, rejection, http, contentLength, listBytes }
  }
  if (rejection !== undefined) return rejected(rejection)
  const metadata = MetadataList.ofBlock(fields, count)
  const timeoutMs = timeout === undefined ? -1 : decodeTimeout(timeout)
  if (typeof timeoutMs === 'string')
    return rejected({ httpStatus: 400, code: Code.Internal, message: `malformed grpc-timeout: ${timeoutMs}` })
  if (method !== 'POST')
    return rejected({
      httpStatus: 405,
      code: Code.Internal,
      message: `Received a HEADERS frame with :method ${JSON.stringify(method)} which should be POST`,
    })
  const entry = methods.entries.get(path)
  const head = { ...blankHead, entry, path, metadata, timeoutMs, encoding, contentLength, listBytes }
  if (entry === undefined) return { ...head, rejection: unimplemented(methods.explainMissing(path)) }
  if (encoding !== '' && encoding !== 'identity' && encoding !== 'gzip')
    return {
      ...head,
      rejection: unimplemented(`grpc: Decompressor is not installed for grpc-encoding "${encoding}"`),
    }
  return head
}

/** Converts the fields to their HTTP/1.1 form: no pseudo-headers, and `:authority` as `host`. */
function httpFields(fields: readonly HeaderField[], count: number, authority: string | undefined): Pair[] {
  const pairs: Pair[] = authority === undefined ? [] : [['host', authority]]
  for (const { kind, name, value } of fields.slice(0, count)) {
    if (!isPseudo(kind) && (kind !== Kind.Host || authority === undefined)) pairs.push([name, value])
  }
  return pairs
}

function unimplemented(message: string): Rejection {
  return { httpStatus: 200, code: Code.Unimplemented, message }
}

function rejectionOf(head: {
  method: string
  contentType: string | undefined
  hostCount: number
  badBinary: string | undefined
}): Rejection | undefined {
  if (head.hostCount > 1)
    return {
      httpStatus: 400,
      code: Code.Internal,
      message: `num values of :authority: 1, num values of host: ${head.hostCount}, both must only have 1 value as per HTTP/2 spec`,
    }
  if (!isGrpcContentType(head.contentType))
    return {
      httpStatus: NOT_GRPC,
      code: Code.InvalidArgument,
      message: `invalid gRPC request content-type ${JSON.stringify(head.contentType ?? '')}`,
    }
  if (head.badBinary !== undefined) return { httpStatus: 400, code: Code.Internal, message: head.badBinary }
  return undefined
}

function parseContentLength(value: string): number {
  return /^\d{1,15}$/.test(value) ? Number(value) : -1
}

function binaryHeaderError(field: HeaderField): string | undefined {
  const { name, value } = field
  for (const part of value.split(',')) {
    const bad = /[^A-Za-z0-9+/]/.exec(part.replace(/={1,2}$/, ''))
    if (bad !== null || part.replace(/=+$/, '').length % 4 === 1)
      return `malformed binary metadata ${JSON.stringify(value)} in header ${JSON.stringify(name)}: illegal base64 data at input byte ${bad?.index ?? part.length}`
  }
  return undefined
}
