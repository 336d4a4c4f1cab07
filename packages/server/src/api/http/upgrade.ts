import { type IncomingMessage, STATUS_CODES, type Server } from 'node:http'
import type { Duplex } from 'node:stream'

export function isWebSocketUpgrade({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket'
}

interface ParsedSocket extends Duplex {
  readonly parser: {
    onIncoming: (request: IncomingMessage & { upgrade: boolean }, keepsAlive: boolean) => number
  }
}

/** The result of `onIncoming` with which the parser stops after the headers. */
const STOP_AFTER_HEADERS = 2

/**
 * Leaves the body of an upgrade request on the socket, where `serveWithoutUpgrade` needs it. Node 26 would consume it.
 * Declining the upgrade with `shouldUpgradeCallback` would lose the requests that arrive in the same read.
 *
 * Call this right after node:http has taken the socket.
 */
export function keepUpgradeBodies(socket: Duplex): void {
  const { parser } = socket as ParsedSocket
  const { onIncoming } = parser
  parser.onIncoming = (request, keepsAlive) => {
    const result = onIncoming(request, keepsAlive)
    return request.upgrade ? STOP_AFTER_HEADERS : result
  }
}

const UPGRADE_HEADERS: ReadonlySet<string> = new Set(['upgrade', 'connection', 'http2-settings'])

/**
 * Serves a request as if it had no Upgrade header, as a server that does not support the protocol would.
 *
 * node:http has already detached the connection, so the request is re-serialized and the socket is fed back as a new
 * connection.
 *
 * @param head bytes that were read from the connection after the request headers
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

/** Rejects a WebSocket handshake, and advertises the supported version (RFC 6455, 4.4). */
export function rejectWebSocket(socket: Duplex, status: number, reason = STATUS_CODES[status]): void {
  const text = `${reason}\n`
  socket.on('error', () => undefined) // node:http has removed its handler, and we are closing anyway
  socket.once('finish', () => socket.destroy())
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n` +
      'Content-Type: text/plain; charset=utf-8\r\n' +
      'Sec-Websocket-Version: 13\r\n' +
      'X-Content-Type-Options: nosniff\r\n' +
      'Connection: close\r\n' +
      `Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
  )
}
