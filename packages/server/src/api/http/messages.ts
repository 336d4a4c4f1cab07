import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { RequestMemory } from '@etcd-ts/grpc'

/** The subset of `IncomingMessage` that handlers use, so that `PlainRequest` can implement it too. */
export interface HttpRequest {
  readonly method?: string | undefined
  readonly url?: string | undefined
  readonly headers: IncomingHttpHeaders
  /** Names and values in turn, as the client spelled them. */
  readonly rawHeaders: readonly string[]
  readonly socket: Socket
  on(event: 'data', listener: (chunk: Buffer) => void): unknown
  on(event: 'end', listener: () => void): unknown
}

/** The subset of `ServerResponse` that handlers use, with the semantics of node:http. */
export interface HttpResponse {
  statusCode: number
  readonly headersSent: boolean
  readonly destroyed: boolean
  readonly writableNeedDrain: boolean
  /** Whether `write` frames the body as chunks. HTTP/2 lacks it. */
  chunkedEncoding?: boolean
  setHeader(name: string, value: string | number): unknown
  flushHeaders(): void
  write(chunk: string): boolean
  end(body?: string): unknown
  destroy(): unknown
  /** See `cancelOnHalfClose` in responses.ts. HTTP/2 lacks it. */
  cancelOnHalfClose?(): void
  on(event: 'close', listener: () => void): unknown
  once(event: 'drain', listener: () => void): unknown
}

/** A request whose body supports backpressure. */
export interface StreamedRequest extends HttpRequest {
  readonly rawHeaders: string[]
  /** Absent for HTTP/2. */
  readonly httpVersion?: string
  /** Undefined if the connection is not charged to a budget. */
  readonly memory?: RequestMemory | undefined
  pause(): unknown
  resume(): unknown
}

/** A response that supports streaming and trailers. */
export interface StreamedResponse extends HttpResponse {
  readonly writableLength: number
  end(body?: string | Uint8Array): unknown
  setHeader(name: string, value: string | number | readonly string[]): unknown
  writeHead(status: number, headers: OutgoingHttpHeaders): unknown
  addTrailers(trailers: readonly [name: string, value: string][]): void
  on(event: 'close' | 'drain', listener: () => void): unknown
  /** Absent for HTTP/2, where the connection itself resets stalled streams. */
  setTimeout?(timeoutMs: number, onTimeout: () => void): unknown
}

export type HttpHandler = (request: StreamedRequest, response: StreamedResponse) => void
