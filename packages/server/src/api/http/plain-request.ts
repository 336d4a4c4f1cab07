/**
 * Parses "plain" HTTP/1.1 requests (RFC 9112): the head arrives in one chunk, there is no transfer coding, and the
 * connection is kept alive. v2 clients send such requests. Anything else is passed to node:http unmodified.
 */
import { EventEmitter } from 'node:events'
import type { IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { HttpRequest } from './messages.ts'

/** The request line and headers. */
export interface PlainHead extends Pick<PlainFields, 'headers' | 'rawHeaders' | 'bodyBytes'> {
  readonly method: string
  readonly url: string
  /** Size of the head, including the empty line. */
  readonly headBytes: number
}

interface PlainFields {
  /** The raw header block. */
  readonly text: string
  readonly headers: IncomingHttpHeaders
  readonly rawHeaders: readonly string[]
  readonly bodyBytes: number
}

export const PLAIN_BODY_BYTES_MAX = 64 * 1024

const END_OF_HEAD = Buffer.from('\r\n\r\n')
/** Deliberately laxer than node:http, which rejects unknown methods and allows non-ASCII bytes only in the path. */
const REQUEST_LINE = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) (\/[!-~\x80-\xff]*) HTTP\/1\.1$/
const BAD_ESCAPE = /%(?![0-9a-fA-F]{2})/
const NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
// eslint-disable-next-line no-control-regex -- the characters that no field value may hold
const BAD_VALUE = /[\x00-\x08\x0a-\x1f\x7f]/
/** Headers that require node:http. So does a duplicate of a header in `SINGLE`. */
const NOT_PLAIN: ReadonlySet<string> = new Set(['transfer-encoding', 'upgrade', 'expect', 'te', 'trailer'])
const SINGLE: ReadonlySet<string> = new Set([
  'host',
  'content-length',
  'content-type',
  'authorization',
  'origin',
])

/** Parses the request heads of one connection. Clients repeat the same headers, so the last parsed block is cached. */
export class PlainHeads {
  #last: PlainFields | undefined

  /** Parses the head at the start of `bytes`. @returns undefined if it is incomplete or not plain */
  read(bytes: Buffer): PlainHead | undefined {
    const end = bytes.indexOf(END_OF_HEAD)
    if (end < 0) return undefined
    const head = bytes.toString('latin1', 0, end)
    const lineEnd = head.indexOf('\r\n')
    if (lineEnd < 0) return undefined
    const [, method, url] = REQUEST_LINE.exec(head.slice(0, lineEnd)) ?? []
    if (method === undefined || url === undefined || BAD_ESCAPE.test(url)) return undefined
    const text = head.slice(lineEnd + 2)
    const fields = text === this.#last?.text ? this.#last : parseFields(text)
    if (fields === undefined) return undefined
    this.#last = fields
    const { headers, rawHeaders, bodyBytes } = fields
    return { method, url, headers, rawHeaders, headBytes: end + END_OF_HEAD.length, bodyBytes }
  }
}

/** @returns undefined if the request is not plain */
function parseFields(text: string): PlainFields | undefined {
  const headers: IncomingHttpHeaders = {}
  const rawHeaders: string[] = []
  for (const line of text.split('\r\n')) if (!addField(headers, rawHeaders, line)) return undefined
  if (headers.host === undefined) return undefined
  if (headers.connection !== undefined && headers.connection.toLowerCase() !== 'keep-alive') return undefined
  const length = headers['content-length'] ?? '0'
  if (!/^\d{1,6}$/.test(length)) return undefined
  const bodyBytes = Number(length)
  return bodyBytes > PLAIN_BODY_BYTES_MAX ? undefined : { text, headers, rawHeaders, bodyBytes }
}

/** @returns false if the line is malformed or the header requires node:http */
function addField(headers: IncomingHttpHeaders, rawHeaders: string[], line: string): boolean {
  const colon = line.indexOf(':')
  const name = line.slice(0, Math.max(colon, 0)).toLowerCase()
  if (!NAME.test(name) || NOT_PLAIN.has(name)) return false
  if (BAD_VALUE.test(line)) return false
  const value = line.slice(colon + 1).trim()
  rawHeaders.push(line.slice(0, colon), value)
  if (headers[name] === undefined) headers[name] = value
  else if (SINGLE.has(name)) return false
  return true
}

/** Its body has already arrived. `emitBody` delivers it as events, after the handler has added its listeners. */
export class PlainRequest extends EventEmitter implements HttpRequest {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
  readonly rawHeaders: readonly string[]
  readonly socket: Socket
  /** Kept for a handler that waits for something else before it adds its listeners. */
  #unread: Buffer | undefined

  constructor({ method, url, headers, rawHeaders }: PlainHead, socket: Socket) {
    super()
    this.method = method
    this.url = url
    this.headers = headers
    this.rawHeaders = rawHeaders
    this.socket = socket
  }

  emitBody(body: Buffer): void {
    this.#unread = this.listenerCount('end') === 0 ? body : undefined
    if (this.#unread !== undefined) return
    if (body.length > 0) this.emit('data', body)
    this.emit('end')
  }

  override on(event: 'data' | 'end', listener: (chunk: Buffer) => void): this {
    super.on(event, listener)
    if (this.#unread !== undefined) this.emitBody(this.#unread)
    return this
  }
}
