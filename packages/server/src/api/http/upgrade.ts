import { type IncomingMessage, STATUS_CODES, type ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'

export function isWebSocketUpgrade({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === 'websocket'
}

/** The WebSockets of an HTTP/1.1 server. Any other request is served as if it had no Upgrade header. */
export interface Upgrades {
  accepts(request: IncomingMessage): boolean
  /** @param head bytes that were read from the connection after the request headers */
  handle(request: IncomingMessage, head: Buffer): void
}

type ParsedRequest = IncomingMessage & { upgrade: boolean }

interface Parser {
  readonly incoming: ParsedRequest | null
  onIncoming: (request: ParsedRequest, keepsAlive: boolean) => number
  /** @returns how many bytes it has parsed */
  execute(chunk: Buffer): number | Error
  /** The head of a request at which the parser has stopped, without its Upgrade header. */
  declinedHead?: Buffer | undefined
}

interface ParsedSocket extends Duplex {
  readonly parser: Parser
  /** The response that is being sent. */
  readonly _httpMessage?: ServerResponse | null
}

/** The result of `onIncoming` with which the parser stops after the headers, and takes what follows for the next request. */
const STOP_AFTER_HEADERS = 2

/**
 * Makes the parser of a connection that node:http has just taken go on after an upgrade that is declined.
 *
 * node:http's own `shouldUpgradeCallback` loses the requests that arrive in the same read, and ignores the errors in the next one.
 * So the parser is stopped, and gets the request again without its Upgrade header. The request thereby keeps its place among the
 * pipelined ones.
 *
 * Call `correctBareNewlines` first. Its listener makes node:http pass the bytes to `execute`, and not to the parser's native code.
 */
export function declineUpgrades(socket: Duplex, accepts: Upgrades['accepts']): void {
  const { parser } = socket as ParsedSocket
  const { onIncoming } = parser
  /** The latest request, if it had to wait for an earlier response. An idle connection must not keep its headers in memory. */
  let queued: WeakRef<IncomingMessage> | undefined
  // node:http reuses its parsers, also for other servers.
  parser.execute = executeAll
  parser.onIncoming = (request, keepsAlive) => {
    const sending = (socket as ParsedSocket)._httpMessage
    if (!request.upgrade || request.method === 'CONNECT') {
      queued = sending ? new WeakRef(request) : undefined
      return onIncoming(request, keepsAlive)
    }
    // An upgrade would overtake the responses that are still due.
    const isNext =
      !sending || (sending.writableEnded && (queued === undefined || queued.deref() === sending.req))
    if (isNext && accepts(request)) return STOP_AFTER_HEADERS
    request.upgrade = false
    // The parser would take no second head after a connection's last request, and nothing behind that request counts.
    if (!keepsAlive) return onIncoming(request, keepsAlive)
    parser.declinedHead = headWithoutUpgrade(request)
    return STOP_AFTER_HEADERS
  }
}

function executeAll(this: Parser, chunk: Buffer): number | Error {
  const parser = Object.getPrototypeOf(this) as Parser
  for (let offset = 0; ;) {
    const parsed = parser.execute.call(this, offset === 0 ? chunk : chunk.subarray(offset))
    const { declinedHead } = this
    this.declinedHead = undefined
    if (parsed instanceof Error) return parsed
    offset += parsed
    if (declinedHead === undefined) {
      // node:http does not report an error in the body of a last request that has kept its Upgrade header.
      const hasFailed = offset < chunk.length && this.incoming?.upgrade === false && !this.incoming.complete
      return hasFailed ? new Error('invalid body') : offset
    }
    const repeated = parser.execute.call(this, declinedHead)
    if (repeated instanceof Error) return repeated
  }
}

function headWithoutUpgrade({ method, url, httpVersion, rawHeaders }: IncomingMessage): Buffer {
  let text = `${method} ${url} HTTP/${httpVersion}\r\n`
  for (let i = 0; i + 1 < rawHeaders.length; i += 2)
    if (rawHeaders[i]!.toLowerCase() !== 'upgrade') text += `${rawHeaders[i]}: ${rawHeaders[i + 1]}\r\n`
  return Buffer.from(`${text}\r\n`, 'latin1')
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
