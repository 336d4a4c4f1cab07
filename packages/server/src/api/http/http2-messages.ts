/** Adapts HTTP/2 streams to the request and response interfaces that the HTTP/1.1 handlers use. */
import { EventEmitter } from 'node:events'
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import type { HttpHead, HttpStream, RequestMemory } from '@etcd-ts/grpc'
import type { Barrier } from '@etcd-ts/platform'
import type { HttpDate } from './http-date.ts'
import type { HttpHandler, StreamedRequest, StreamedResponse } from './messages.ts'

/** Creates the handler for HTTP/2 requests that are not gRPC calls. */
export function http2Handler(
  handle: HttpHandler,
  date: HttpDate,
  barrier: Barrier,
): (stream: HttpStream) => void {
  return (stream) => {
    const request = new Http2Request(stream)
    const response = new Http2Response(stream, date)
    // A Readable emits its events from callbacks of its own, outside the barrier of the stream.
    barrier.guardEvents(request, () => stream.cancel())
    stream.onClose = () => {
      request.destroy()
      response.onClose()
    }
    handle(request, response)
  }
}

class Http2Request extends Readable implements StreamedRequest {
  readonly method: string
  readonly url: string
  readonly headers: IncomingHttpHeaders
  readonly rawHeaders: string[]
  readonly socket: Socket
  readonly memory: RequestMemory
  readonly #stream: HttpStream

  constructor(stream: HttpStream) {
    super()
    const { method, target, fields } = stream.head
    this.method = method
    this.url = target
    this.headers = headersOf(fields)
    this.rawHeaders = fields.flat()
    this.socket = stream.socket
    this.memory = stream
    this.#stream = stream
    stream.onBody = (bytes) => void this.push(bytes)
    stream.onBodyEnd = () => void this.push(null)
  }

  override _read(): void {
    this.#stream.readMore()
  }
}

function headersOf(fields: HttpHead['fields']): IncomingHttpHeaders {
  const headers: IncomingHttpHeaders = {}
  for (const [name, value] of fields) {
    const before = headers[name]
    headers[name] =
      before === undefined ? value : `${String(before)}${name === 'cookie' ? '; ' : ', '}${value}`
  }
  return headers
}

/** Connection-specific headers, which HTTP/2 forbids (RFC 9113, 8.2.2). */
const CONNECTION_FIELDS: ReadonlySet<string> = new Set(['connection', 'keep-alive', 'transfer-encoding'])

/** As in Go's server, a longer body has no `content-length`. */
const SIZED_BODY_BYTES_MAX = 4096

class Http2Response extends EventEmitter implements StreamedResponse {
  statusCode = 200
  headersSent = false
  destroyed = false
  writableNeedDrain = false
  readonly #stream: HttpStream
  readonly #date: HttpDate
  /** Keyed by lower-case name. */
  readonly #fields = new Map<string, string | number | readonly string[]>()
  #trailers: HttpHead['fields'] = []

  constructor(stream: HttpStream, date: HttpDate) {
    super()
    this.#stream = stream
    this.#date = date
    stream.onDrain = () => {
      this.writableNeedDrain = false
      this.emit('drain')
    }
  }

  get writableLength(): number {
    return this.#stream.bufferedBytes
  }

  setHeader(name: string, value: string | number | readonly string[]): void {
    this.#fields.set(name.toLowerCase(), value)
  }

  addTrailers(trailers: HttpHead['fields']): void {
    this.#trailers = trailers.map(([name, value]) => [name.toLowerCase(), value])
  }

  writeHead(status: number, headers: OutgoingHttpHeaders): void {
    this.statusCode = status
    for (const [name, value] of Object.entries(headers)) if (value !== undefined) this.setHeader(name, value)
    this.flushHeaders()
  }

  flushHeaders(): void {
    if (!this.headersSent) this.#sendHead(false)
  }

  write(chunk: string): boolean {
    this.flushHeaders()
    if (!this.#hasBody) return true
    const accepts = this.#stream.write(Buffer.from(chunk))
    this.writableNeedDrain = !accepts
    return accepts
  }

  end(body: string | Uint8Array = ''): void {
    const whole =
      typeof body === 'string' ? Buffer.from(body) : Buffer.from(body.buffer, body.byteOffset, body.length)
    const bytes = this.#hasBody ? whole : Buffer.alloc(0)
    const hasTrailers = this.#trailers.length > 0
    if (!this.headersSent) {
      const isSized = !hasTrailers && whole.length <= SIZED_BODY_BYTES_MAX && this.statusCode !== 204
      if (isSized && !this.#fields.has('content-length')) this.setHeader('content-length', whole.length)
      const isWhole = bytes.length === 0 && !hasTrailers
      this.#sendHead(isWhole)
      if (isWhole) return
    }
    this.#stream.write(bytes, !hasTrailers)
    if (hasTrailers) this.#stream.end(this.#trailers)
  }

  destroy(): void {
    this.#stream.cancel()
  }

  onClose(): void {
    this.destroyed = true
    this.emit('close')
  }

  get #hasBody(): boolean {
    return this.#stream.head.method !== 'HEAD' && this.statusCode !== 204
  }

  #sendHead(isWhole: boolean): void {
    this.headersSent = true
    const fields = [...this.#fields]
      .filter(([name]) => !CONNECTION_FIELDS.has(name))
      .flatMap(([name, value]) => [value].flat().map((each) => [name, String(each)] as const))
    this.#stream.sendHead(this.statusCode, [...fields, ['date', this.#date.text]], isWhole)
  }
}
