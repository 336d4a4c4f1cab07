import { LongChunk, writeChunk } from './chunks.ts'
import type { Ending, Exchange, ExchangeLimits, Pairs } from './exchange.ts'
import { BodyValues, type ValueSink } from './json-body.ts'
import { collectBody } from './whole-body.ts'
import { METADATA_PREFIX, TRAILER_PREFIX, canonicalHeader } from './json-metadata.ts'
import type { StreamedRequest, StreamedResponse } from './messages.ts'
import { cancelOnHalfClose, sendInternalError } from './responses.ts'

/** etcd's gateway copies this gRPC header into every response. In a trailers-only response it is a trailer. */
const GRPC_CONTENT_TYPE = ['content-type', 'application/grpc'] as const
const JSON_TYPE = { 'Content-Type': 'application/json' }

/** A gateway call over HTTP. The request body holds the requests; the response has one line and one chunk per message. */
export class HttpExchange implements Exchange {
  readonly head: StreamedRequest
  onDrain: (() => void) | undefined
  onGone: (() => void) | undefined
  readonly announce: Exchange['announce']

  readonly #response: StreamedResponse
  readonly #limits: ExchangeLimits
  /** Where gRPC and HTTP share a TLS listener, etcd has no trailers-only responses. Some clients fail on a trailer. */
  readonly #hasTrailersOnly: boolean
  #values: BodyValues | undefined
  #announced: LongChunk | undefined

  constructor(
    request: StreamedRequest,
    response: StreamedResponse,
    limits: ExchangeLimits,
    hasOwnListener: boolean,
  ) {
    this.head = request
    this.#response = response
    this.#limits = limits
    this.#hasTrailersOnly = hasOwnListener || !('encrypted' in request.socket)
    if ('chunkedEncoding' in response) {
      this.announce = (bytes, metadata, lastPart) => {
        this.#writeHead(metadata)
        this.#announced = new LongChunk(response, lastPart === 'write' ? bytes + '\n'.length : bytes)
      }
    }
    // etcd cancels the call too.
    cancelOnHalfClose(response)
    const { socket } = request
    // The timeout fires on any idle socket, but an idle watch is legitimate: disconnect only if output is pending.
    response.setTimeout?.(limits.stallTimeoutMs, () => {
      if (socket.writableLength > 0) socket.destroy()
    })
    response.on('drain', () => this.onDrain?.())
    response.on('close', () => {
      request.resume()
      this.onGone?.()
    })
  }

  readOne(onText: (text: string | undefined) => void): void {
    collectBody(this.head, this.#limits.requestBytesMax, (body) => onText(body?.toString()))
  }

  readAll(sink: ValueSink): void {
    this.#values = new BodyValues(this.head, this.#limits, sink)
  }

  resume(): void {
    this.#values?.resume()
  }

  get bufferedBytes(): number {
    return this.#response.writableLength
  }

  get needsDrain(): boolean {
    return this.#response.writableNeedDrain
  }

  write(json: string, metadata: Pairs): boolean {
    this.#writeHead(metadata)
    const line = `${json}\n`
    const announced = this.#announced
    this.#announced = undefined
    return announced === undefined ? writeChunk(this.#response, line) : announced.end(line)
  }

  writePart(text: string, metadata: Pairs): boolean {
    this.#writeHead(metadata)
    return (this.#announced ?? this.#response).write(text)
  }

  #writeHead(metadata: Pairs): void {
    if (!this.#response.headersSent) this.#response.writeHead(200, headersOf(metadata))
  }

  end(ending: Ending): void {
    if (!this.#hasTrailersOnly && ending.trailers !== undefined) ending = { metadata: [], ...ending }
    const response = this.#response
    const { status, metadata, challenge, isLast = false, isStream = false } = ending
    const body = isStream && ending.body !== '' ? `${ending.body}\n` : ending.body
    if (!response.headersSent) {
      if (isLast) response.setHeader('Connection', 'close')
      if (challenge !== undefined) response.setHeader('Www-Authenticate', challenge.replace(/[^ -~]/g, ' '))
      const headers = metadata === undefined ? JSON_TYPE : headersOf(metadata)
      if (isStream) response.writeHead(status, body === '' ? {} : headers)
      else if (this.#wantsTrailers()) {
        const trailers = trailersOf(ending)
        const names = [...new Set(trailers.map(([name]) => name))]
        response.writeHead(status, { ...headers, ...(names.length > 0 && { Trailer: names }) })
        response.addTrailers(trailers)
      } else {
        // The response decides on a Content-Length when it gets the body.
        response.statusCode = status
        for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
      }
    }
    this.#announced?.end(body)
    response.end(this.#announced === undefined ? body : '')
    // Discard the unread part of the body, which would block the next request on this connection.
    this.head.resume()
  }

  abort(): void {
    sendInternalError(this.#response)
  }

  /** HTTP/1.0 has none, and node:http would throw. */
  #wantsTrailers(): boolean {
    return this.head.httpVersion !== '1.0' && /trailers/i.test(String(this.head.headers['te']))
  }
}

function headersOf(metadata: Pairs): Record<string, string | string[]> {
  const headers: Record<string, string | string[]> = { ...JSON_TYPE }
  for (const [name, value] of [GRPC_CONTENT_TYPE, ...metadata]) {
    const header = canonicalHeader(METADATA_PREFIX + name)
    headers[header] = header in headers ? [headers[header]!, value].flat() : value
  }
  return headers
}

function trailersOf({ metadata, trailers }: Ending): [name: string, value: string][] {
  if (trailers === undefined) return []
  const all = metadata === undefined ? [...trailers, GRPC_CONTENT_TYPE] : trailers
  return all.map(([name, value]) => [canonicalHeader(TRAILER_PREFIX + name), value])
}
