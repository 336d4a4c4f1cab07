/** Dispatches connections by protocol: HTTP/1.1 or HTTP/2, with or without TLS. */
import type { Socket } from 'node:net'
import { type GrpcServer, isTls, sniff } from '@etcd-ts/grpc'
import type { Listener } from '../../transport/listen/listener.ts'

/** Time limit for a new connection to send the bytes that identify its protocol. */
const SNIFF_TIMEOUT_MS = 10_000

/** Closes HTTP/2 connections, because a gRPC client sends requests to every open connection. */
export const NO_HTTP2: Pick<GrpcServer, 'handle'> = { handle: (socket) => void socket.destroy() }

/** Hands a connection to the HTTP/2 or the HTTP/1.1 server, by ALPN with TLS and by sniffing without. */
export function split(
  listener: Listener,
  socket: Socket,
  grpc: Pick<GrpcServer, 'handle'>,
  serveHttp: (socket: Socket) => void,
): void {
  if (isTls(socket)) {
    if (socket.alpnProtocol === 'h2') grpc.handle(socket)
    else serveHttp(socket)
    return
  }
  const handlers = {
    timeoutMs: SNIFF_TIMEOUT_MS,
    onHttp2: (connection: Socket) => grpc.handle(connection),
    ...(listener.alsoTls ? { onTls: (connection: Socket) => listener.startTls(connection) } : {}),
    onHttp1: serveHttp,
  }
  sniff(socket, handlers, listener.network.clock)
}
