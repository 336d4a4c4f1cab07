/** Dispatches connections by protocol: HTTP/1.1 or HTTP/2, with or without TLS. */
import { type Server as HttpServer, type RequestListener, createServer } from 'node:http'
import type { Socket } from 'node:net'
import { type GrpcServer, isTls, sniff } from '@etcd-ts/grpc'
import type { Listener } from '../listen/listener.ts'

/** Time limit for a new connection to send the bytes that identify its protocol. */
const SNIFF_TIMEOUT_MS = 10_000
/** Large, because a v2 client may send a whole value in the query string. */
const HEADERS_BYTES_MAX = 1024 * 1024
export const IDLE_TIMEOUT_MS = 5 * 60_000

/** A `Listener` feeds this server. Request bodies have no timeout, because streaming requests never end. */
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
  // node:http enforces its timeouts only after this event, and this server never calls `listen`.
  server.emit('listening')
  return server
}

export function serveByNode(server: HttpServer, socket: Socket): void {
  server.emit('connection', socket)
  socket.resume()
}

/** Hands a connection to the HTTP/2 or the HTTP/1.1 server, by ALPN with TLS and by sniffing without. */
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
