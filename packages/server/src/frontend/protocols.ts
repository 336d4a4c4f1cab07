/** Connections, which may speak HTTP/1.1 or HTTP/2, with TLS or without. */
import { type Server as HttpServer, type RequestListener, createServer } from 'node:http'
import type { Socket } from 'node:net'
import { type GrpcServer, isTls, sniff } from '@etcd-ts/grpc'
import type { Listener } from '../listen/listener.ts'

/** How long a new connection may take to show its protocol. */
const SNIFF_TIMEOUT_MS = 10_000
/** Large, because a request's target may hold the value of a v2 key. */
const HEADERS_BYTES_MAX = 1024 * 1024
/** How long an HTTP connection may be idle between two requests. */
export const IDLE_TIMEOUT_MS = 5 * 60_000

/** An HTTP server for connections that a listener accepts. Bodies have no time limit, since streams are endless. */
export function createHttpServer(handle: RequestListener): HttpServer {
  const server = createServer(
    {
      headersTimeout: SNIFF_TIMEOUT_MS,
      maxHeaderSize: HEADERS_BYTES_MAX,
      connectionsCheckingInterval: SNIFF_TIMEOUT_MS / 4,
      requestTimeout: 0,
      keepAliveTimeout: IDLE_TIMEOUT_MS,
    },
    handle,
  )
  // From this event on it enforces the timeouts of its connections.
  server.emit('listening')
  return server
}

export function serveByNode(server: HttpServer, socket: Socket): void {
  server.emit('connection', socket)
  socket.resume()
}

/** Hands a connection to the server that speaks its version of HTTP. */
export function split(
  listener: Listener,
  socket: Socket,
  grpc: GrpcServer,
  serveHttp: (socket: Socket) => void,
): void {
  if (isTls(socket)) {
    if (socket.alpnProtocol === 'h2') grpc.handle(socket)
    else serveHttp(socket)
    return
  }
  sniff(socket, {
    timeoutMs: SNIFF_TIMEOUT_MS,
    onHttp2: (connection) => grpc.handle(connection),
    ...(listener.alsoTls ? { onTls: (connection: Socket) => listener.startTls(connection) } : {}),
    onHttp1: serveHttp,
  })
}
