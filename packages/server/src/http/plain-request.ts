/**
 * HTTP/1.1 requests of the simplest kind (RFC 9112): the whole head in one piece, no transfer coding, nothing asked of the
 * connection but that it stays. They are what clients of the v2 API send; whatever is not of this kind is for node:http, which
 * gets it byte by byte as it came.
 */
import { EventEmitter } from 'node:events'
import type { IncomingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { HttpRequest } from './messages.ts'

/** What is known of a request before its body. */
export interface PlainHead extends Pick<PlainFields, 'headers' | 'bodyBytes'> {
  readonly method: string
  readonly url: string
  /** Of the head itself, with the empty line. */
  readonly headBytes: number
}

interface PlainFields {
  /** As they came. */
  readonly text: string
  readonly headers: IncomingHttpHeaders
  readonly bodyBytes: number
}

export const PLAIN_BODY_BYTES_MAX = 64 * 1024

const END_OF_HEAD = Buffer.from('\r\n\r\n')
/** Methods that node:http refuses to know, and bytes in targets that it takes in paths alone, are answered here, too. */
const REQUEST_LINE = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+) (\/[!-~\x80-\xff]*) HTTP\/1\.1$/
const BAD_ESCAPE = /%(?![0-9a-fA-F]{2})/
const NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
// eslint-disable-next-line no-control-regex -- the characters that no field value may hold
const BAD_VALUE = /[\x00-\x08\x0a-\x1f\x7f]/
/** Fields that ask for more than a plain answer, or of which there must be one. */
const NOT_PLAIN: ReadonlySet<string> = new Set(['transfer-encoding', 'upgrade', 'expect', 'te', 'trailer'])
const SINGLE: ReadonlySet<string> = new Set([
  'host',
  'content-length',
  'content-type',
  'authorization',
  'origin',
])

/** Reads the heads of one connection. Clients send the same fields again and again, so those of the last request are kept. */
export class PlainHeads {
  #last: PlainFields | undefined

  /** Reads the head that `bytes` begin with; undefined when it is not whole, or not plain. */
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
    const { headers, bodyBytes } = fields
    return { method, url, headers, headBytes: end + END_OF_HEAD.length, bodyBytes }
  }
}

/** @returns undefined when they make the request another kind */
function parseFields(text: string): PlainFields | undefined {
  const headers: IncomingHttpHeaders = {}
  for (const line of text.split('\r\n')) if (!addField(headers, line)) return undefined
  if (headers.host === undefined) return undefined
  if (headers.connection !== undefined && headers.connection.toLowerCase() !== 'keep-alive') return undefined
  const length = headers['content-length'] ?? '0'
  if (!/^\d{1,6}$/.test(length)) return undefined
  const bodyBytes = Number(length)
  return bodyBytes > PLAIN_BODY_BYTES_MAX ? undefined : { text, headers, bodyBytes }
}

/** @returns false when the line is not a field, or one that makes the request another kind */
function addField(headers: IncomingHttpHeaders, line: string): boolean {
  const colon = line.indexOf(':')
  const name = line.slice(0, Math.max(colon, 0)).toLowerCase()
  if (!NAME.test(name) || NOT_PLAIN.has(name)) return false
  const value = line.slice(colon + 1).trim()
  if (BAD_VALUE.test(value)) return false
  if (headers[name] === undefined) headers[name] = value
  else if (SINGLE.has(name)) return false
  return true
}

/** A request whose body is at hand. It is told, as node:http would, once the handler has asked for it. */
export class PlainRequest extends EventEmitter implements HttpRequest {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
  readonly socket: Socket

  constructor({ method, url, headers }: PlainHead, socket: Socket) {
    super()
    this.method = method
    this.url = url
    this.headers = headers
    this.socket = socket
  }

  emitBody(body: Buffer): void {
    if (body.length > 0) this.emit('data', body)
    this.emit('end')
  }
}
