import { type OutgoingHttpHeader, type OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { SIZED_BODY_BYTES_MAX } from './chunks.ts'
import type { HttpResponse } from './messages.ts'

type Headers = OutgoingHttpHeaders | OutgoingHttpHeader[]

/** A response of node:http with the status line, `Connection` header and framing of Go's server. */
export class NodeResponse extends ServerResponse implements HttpResponse {
  /** The head as node:http will send it. Nothing public sets the version in the status line. */
  declare _header: string
  /** Set by node:http after a half-close, and reset by it if the `Connection` header has been removed. */
  declare _last: boolean

  override writeHead(status: number, reason?: string | Headers, headers?: Headers): this {
    const isHttp10 = this.req.httpVersion === '1.0'
    // node:http would take `TE: chunked` for permission to send chunks.
    if (isHttp10) this.useChunkedEncodingByDefault = false
    const isSized = this.hasHeader('Content-Length') || this.req.method === 'HEAD' || status === 204
    if (this._last || (isHttp10 && !isSized)) this.shouldKeepAlive = false
    // The header appears only where the connection departs from the default of its version.
    if (!this.hasHeader('Connection')) {
      if (this.shouldKeepAlive !== isHttp10) this.removeHeader('Connection')
      else if (isHttp10) this.setHeader('Connection', 'keep-alive')
    }
    super.writeHead(status, reason as string, headers)
    if (isHttp10) this._header = this._header.replace('HTTP/1.1', 'HTTP/1.0')
    return this
  }

  override end(body?: unknown, ...rest: unknown[]): this {
    if (!this.headersSent && !this.hasHeader('Content-Length') && this.statusCode !== 204) {
      const bytes = typeof body === 'string' || body instanceof Uint8Array ? Buffer.byteLength(body) : 0
      // Removing the header keeps node:http from adding it.
      if (bytes > SIZED_BODY_BYTES_MAX) this.removeHeader('Content-Length')
      else if (bytes > 0 || this.req.method !== 'HEAD') this.setHeader('Content-Length', bytes)
    }
    return super.end(body, ...(rest as []))
  }

  cancelOnHalfClose(): void {
    const { socket } = this.req
    const cancel = (): void => void socket.end()
    if (socket.readableEnded) return cancel()
    socket.on('end', cancel)
    this.on('close', () => socket.off('end', cancel))
  }
}
