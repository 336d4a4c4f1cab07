import { JsonError, decodeBase64 } from '@etcd-ts/api'
import { Code, MetadataList } from '@etcd-ts/grpc'
import type { CallHead } from './exchange.ts'

/** Standard HTTP headers reach the service under this prefix. Host is passed as `x-forwarded-host` instead. */
const PERMANENT_PREFIX = 'grpcgateway-'
const PERMANENT_HEADERS: ReadonlySet<string> = new Set([
  'accept',
  'accept-charset',
  'accept-language',
  'accept-ranges',
  'authorization',
  'cache-control',
  'content-type',
  'cookie',
  'date',
  'expect',
  'from',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-schedule-tag-match',
  'if-unmodified-since',
  'max-forwards',
  'origin',
  'pragma',
  'referer',
  'user-agent',
  'via',
  'warning',
])

/** Marks a header as gRPC metadata, in requests and in responses. */
export const METADATA_PREFIX = 'Grpc-Metadata-'
const METADATA_PREFIX_LOWER = METADATA_PREFIX.toLowerCase()
export const TRAILER_PREFIX = 'Grpc-Trailer-'

/** Names that gRPC reserves. They are dropped if a client sends them as metadata. */
const RESERVED: ReadonlySet<string> = new Set([
  'content-type',
  'user-agent',
  'grpc-message-type',
  'grpc-encoding',
  'grpc-message',
  'grpc-status',
  'grpc-timeout',
  'te',
])

/**
 * A URL suffix equivalent to the header `Grpc-Metadata-Hasleader: true`. Browsers cannot send that header on a
 * WebSocket or in a cross-origin request.
 */
const HAS_LEADER = '?hasleader=true'

const METADATA_NAME = /^[0-9a-z\-_.]+$/
const METADATA_VALUE = /^[\x20-\x7e]*$/

/** Converts `foo-bar` to `Foo-Bar`. */
export function canonicalHeader(name: string): string {
  return name.toLowerCase().replace(/(^|-)[a-z]/g, (start) => start.toUpperCase())
}

/** A header that cannot be converted to metadata. Carries the status that a gRPC client would report. */
export class InvalidHeaderError extends Error {
  override readonly name = 'InvalidHeaderError'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

/** @throws InvalidHeaderError */
export function metadataOf(request: CallHead): MetadataList {
  const metadata = new MetadataList()
  const pairs = request.rawHeaders
  for (let i = 0; i + 1 < pairs.length; i += 2) {
    const header = pairs[i]!.toLowerCase()
    const value = pairs[i + 1]!
    if (header === 'authorization') add(metadata, header, value)
    if (PERMANENT_HEADERS.has(header)) add(metadata, PERMANENT_PREFIX + header, value)
    else if (header.startsWith(METADATA_PREFIX_LOWER)) {
      const name = header.slice(METADATA_PREFIX_LOWER.length)
      // The audit log and the password-check queues take the client address from this key, so a client must not set
      // it.
      if (name === 'x-forwarded-for') continue
      if (name.endsWith('-bin')) addBinary(metadata, name, value)
      else add(metadata, name, value)
    }
  }
  const forwardedHost = request.headers['x-forwarded-host'] ?? request.headers.host
  if (typeof forwardedHost === 'string' && forwardedHost !== '')
    add(metadata, 'x-forwarded-host', forwardedHost)
  if (request.url?.endsWith(HAS_LEADER) === true) metadata.add('hasleader', 'true')
  const address = request.socket.remoteAddress
  if (address !== undefined) {
    const forwardedFor = request.headers['x-forwarded-for']
    const before = typeof forwardedFor === 'string' && forwardedFor !== '' ? `${forwardedFor}, ` : ''
    add(metadata, 'x-forwarded-for', before + address)
  }
  return metadata
}

function add(metadata: MetadataList, name: string, value: string): void {
  if (RESERVED.has(name)) return
  const quoted = JSON.stringify(name)
  if (!METADATA_NAME.test(name)) {
    throw new InvalidHeaderError(
      Code.Internal,
      `header key ${quoted} contains illegal characters not in [0-9a-z-_.]`,
    )
  }
  if (!METADATA_VALUE.test(value)) {
    throw new InvalidHeaderError(
      Code.Internal,
      `header key ${quoted} contains value with non-printable ASCII characters`,
    )
  }
  addEntry(metadata, name, value.trim())
}

function addBinary(metadata: MetadataList, name: string, value: string): void {
  let bytes: Uint8Array
  try {
    bytes = decodeBase64(value)
  } catch (error) {
    if (!(error instanceof JsonError)) throw error
    const header = canonicalHeader(METADATA_PREFIX + name)
    throw new InvalidHeaderError(Code.InvalidArgument, `invalid binary header ${header}: ${error.message}`)
  }
  addEntry(metadata, name, bytes)
}

/** `MetadataList` has the last word on what is valid, so the checks above need not repeat its rules. */
function addEntry(metadata: MetadataList, name: string, value: string | Uint8Array): void {
  try {
    metadata.add(name, value)
  } catch {
    throw new InvalidHeaderError(Code.Internal, `header key ${JSON.stringify(name)} is not valid metadata`)
  }
}

const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 }

/** The Grpc-Timeout header in milliseconds, if there is one. @throws InvalidHeaderError */
export function timeoutOf(request: CallHead): number | undefined {
  const text = request.headers['grpc-timeout']
  if (typeof text !== 'string' || text === '') return undefined
  const unit = UNIT_MS[text.slice(-1)]
  const count = text.slice(0, -1)
  if (unit === undefined || !/^[+-]?\d+$/.test(count)) {
    throw new InvalidHeaderError(Code.InvalidArgument, `invalid grpc-timeout: ${text}`)
  }
  // Unlike in gRPC itself, 0 means no timeout.
  return Number(count) === 0 ? undefined : Number(count) * unit
}
