/** Serves the URLs of a member that cannot open or serve yet. Each function returns one that ends that. */
import type { Socket } from 'node:net'
import { GrpcServer } from '@etcd-ts/grpc'
import type { Barrier } from '@etcd-ts/platform'
import type { WaitingMember } from '../auto-start/auto-ports.ts'
import { HttpDate } from '../http/http-date.ts'
import { http2Handler } from '../http/http2-messages.ts'
import type { HttpHandler } from '../http/messages.ts'
import { createHttpServer, serveByNode } from '../http/node-server.ts'
import { sendError, sendOk, targetOf } from '../http/responses.ts'
import type { Listener } from '../listen/listener.ts'
import { createBarrier } from '../log/index.ts'
import type { MemberPorts } from '../member/member-ports.ts'
import type { Listeners } from './listeners.ts'
import { split } from './protocols.ts'

/** Closes HTTP/2 connections, because a gRPC client sends requests to every open connection. */
export const NO_HTTP2: Pick<GrpcServer, 'handle'> = { handle: (socket) => void socket.destroy() }

/** Clients are told to go elsewhere, and a liveness probe passes, because a restart would not help. */
export function turnClientsAway(
  { client, clientHttp, metrics }: Listeners,
  ports: MemberPorts,
  reason: string,
): () => void {
  const barrier = createBarrier(ports)
  const probe: HttpHandler = (request, response) => {
    if (targetOf(request).pathname === '/livez') sendOk(response, 'text/plain', 'ok\n')
    else sendError(response, 503, reason)
  }
  const onRequest = http2Handler(probe, new HttpDate(ports.clock), barrier)
  const http2 = new GrpcServer({ services: new Map(), barrier, onRequest })
  const stops = [
    serveForNow(client, barrier, probe),
    serveForNow([...clientHttp, ...metrics], barrier, probe, http2),
  ]
  return () => {
    for (const stop of stops) stop()
    void http2.close(0)
  }
}

/** A 404 would tell a peer that this member runs etcd. As always, browsers get no access to the peer protocol. */
export function servePeersWith(
  { peer }: Listeners,
  ports: MemberPorts,
  reason: string,
  handle: WaitingMember['handlePeerRequest'],
): () => void {
  return serveForNow(peer, createBarrier(ports), (request, response) => {
    if (request.headers.origin !== undefined || !handle(request, response)) sendError(response, 503, reason)
  })
}

/** @returns a function that closes all connections, and lets new ones wait again */
function serveForNow(
  listeners: readonly Listener[],
  barrier: Barrier,
  handle: Parameters<typeof createHttpServer>[0],
  http2 = NO_HTTP2,
): () => void {
  const server = createHttpServer(handle, { barrier })
  const sockets = new Set<Socket>()
  for (const listener of listeners) {
    listener.serve((socket) => {
      sockets.add(socket)
      socket.on('error', () => socket.destroy()).once('close', () => sockets.delete(socket))
      split(listener, socket, http2, (connection) => serveByNode(server, connection))
    })
  }
  return () => {
    for (const listener of listeners) listener.pause()
    for (const socket of sockets) socket.destroy()
    server.close()
  }
}
