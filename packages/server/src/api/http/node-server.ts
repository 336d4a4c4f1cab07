import { type IncomingMessage, type Server, type ServerResponse, createServer } from 'node:http'
import type { Socket } from 'node:net'
import type { MemoryBudget } from '@etcd-ts/grpc'
import type { Barrier } from '@etcd-ts/platform'
import { correctBareNewlines, hadBareNewline, hasBody } from './bare-newlines.ts'
import { MeteredConnection } from './metered-connection.ts'
import { NodeResponse } from './node-response.ts'
import { sendInternalError } from './responses.ts'
import { sendBadRequest } from './target.ts'
import { type Upgrades, declineUpgrades } from './upgrade.ts'

const HEADERS_TIMEOUT_MS = 10_000
/** Large, because a v2 client may send a whole value in the query string. */
const HEADERS_BYTES_MAX = 1024 * 1024
export const IDLE_TIMEOUT_MS = 5 * 60_000

export interface HttpServerParts {
  readonly barrier: Barrier
  /** Undefined for peers, whose connections are not charged. */
  readonly budget?: MemoryBudget | undefined
}

/**
 * Creates an HTTP/1.1 server that a `Listener` feeds. `handle`, and every listener on a request or response, runs behind
 * the barrier. Request bodies have no timeout, because streaming requests never end.
 */
export function createHttpServer(
  handle: (request: IncomingMessage, response: ServerResponse) => void,
  { barrier, budget }: HttpServerParts,
  upgrades?: Upgrades,
): Server {
  const server = createServer({
    ServerResponse: NodeResponse as typeof ServerResponse,
    headersTimeout: HEADERS_TIMEOUT_MS,
    maxHeaderSize: HEADERS_BYTES_MAX,
    connectionsCheckingInterval: HEADERS_TIMEOUT_MS / 4,
    requestTimeout: 0,
    keepAliveTimeout: IDLE_TIMEOUT_MS,
  })
  // Without this, node:http closes a connection whose client has closed its sending side before the response is ready.
  Object.assign(server, { httpAllowHalfOpen: true })
  server.on('connection', correctBareNewlines)
  const accepts = (request: IncomingMessage): boolean => upgrades?.accepts(request) === true
  server.on('connection', (socket) => declineUpgrades(socket, accepts))
  server.on('upgrade', (request, socket, head) =>
    barrier.run(
      () => upgrades!.handle(request, head),
      () => socket.destroy(),
    ),
  )
  if (budget !== undefined)
    server.on('connection', (socket: Socket) => MeteredConnection.attach(socket, budget))
  server.on('request', (request, response) => {
    const { socket } = request
    const memory = MeteredConnection.of(socket)
    memory?.open(request, response)
    const end = (): void => sendInternalError(response)
    barrier.guardEvents(request, end)
    barrier.guardEvents(response, end)
    if (hasTwoHosts(request)) return sendBadRequest(response)
    if (hadBareNewline(socket)) {
      if (hasBody(request)) return sendBadRequest(response)
      response.shouldKeepAlive = false
    }
    const serve = (): void => {
      if (!socket.destroyed) barrier.run(() => handle(Object.assign(request, { memory }), response), end)
    }
    // A pipelined request waits for the response before it, as in etcd. Until then its response has no socket, and would
    // not emit `close` if the client disconnected.
    if (response.socket === null) response.once('socket', serve)
    else serve()
  })
  // node:http enforces its timeouts only after this event, and this server never calls `listen`.
  server.emit('listening')
  return server
}

/** node:http keeps the first `Host`, but a proxy may have checked another. RFC 9112, 3.2, requires status 400. */
export function hasTwoHosts({ rawHeaders }: IncomingMessage): boolean {
  let count = 0
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i]!
    if (name.length === 'host'.length && name.toLowerCase() === 'host') count++
  }
  return count > 1
}

export function serveByNode(server: Server, socket: Socket): void {
  server.emit('connection', socket)
  socket.resume()
}
