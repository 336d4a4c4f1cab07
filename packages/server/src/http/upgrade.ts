import { type IncomingMessage, STATUS_CODES, type Server } from 'node:http'
import type { Duplex } from 'node:stream'

export function isWebSocketUpgrade({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket'
}

/** Headers that ask for another protocol. */
const UPGRADE_HEADERS: ReadonlySet<string> = new Set(['upgrade', 'connection', 'http2-settings'])

/**
 * Has a request answered as if it had not asked for another protocol, which is what a server does that does not speak it.
 *
 * node:http gives it away with the connection, so the connection is given back as if it were new.
 *
 * @param head what has been read of the connection after the request's headers
 */
export function serveWithoutUpgrade(server: Server, request: IncomingMessage, head: Buffer): void {
  const { method, url, httpVersion, rawHeaders, socket } = request
  let text = `${method} ${url} HTTP/${httpVersion}\r\n`
  for (let i = 0; i + 1 < rawHeaders.length; i += 2) {
    if (!UPGRADE_HEADERS.has(rawHeaders[i]!.toLowerCase()))
      text += `${rawHeaders[i]}: ${rawHeaders[i + 1]}\r\n`
  }
  socket.unshift(Buffer.concat([Buffer.from(`${text}\r\n`, 'latin1'), head]))
  server.emit('connection', socket)
  socket.resume()
}

/** Rejects a request for a WebSocket, and names the version that would do (RFC 6455, 4.4). */
export function rejectWebSocket(socket: Duplex, status: number, reason = STATUS_CODES[status]): void {
  const text = `${reason}\n`
  socket.on('error', () => undefined) // node:http no longer listens, and the connection ends anyway
  socket.once('finish', () => socket.destroy())
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n` +
      'Content-Type: text/plain; charset=utf-8\r\n' +
      'Sec-Websocket-Version: 13\r\n' +
      'X-Content-Type-Options: nosniff\r\n' +
      'Connection: close\r\n' +
      `Content-Length: ${text.length}\r\n\r\n${text}`,
  )
}
