/** Opens a member, after repairing its database if that is corrupt. */
import type { Socket } from 'node:net'
import { GrpcServer } from '@etcd-ts/grpc'
import type { Barrier } from '@etcd-ts/platform'
import type { ServerConfig } from '../config/index.ts'
import { HttpDate } from '../http/http-date.ts'
import { http2Handler } from '../http/http2-messages.ts'
import type { HttpHandler } from '../http/messages.ts'
import { createHttpServer, serveByNode } from '../http/node-server.ts'
import { sendError, sendOk, targetOf } from '../http/responses.ts'
import type { Listener } from '../listen/listener.ts'
import { createBarrier } from '../log/index.ts'
import type { MemberPorts } from '../member/member-ports.ts'
import { Member } from '../member/member.ts'
import type { FetchPorts } from '../repair/fetch-snapshot.ts'
import { isRepairable, repairDatabase } from '../repair/repair-database.ts'
import type { Listeners } from './listeners.ts'
import { split } from './protocols.ts'

/** A disk that corrupts each new copy must not keep the other members busy. */
const PAUSE_MS_PER_ATTEMPT = 1000
const PAUSE_MS_MAX = 60_000
const REPAIRING = 'this member is repairing its database'

/**
 * @param cause the corruption that stopped the member's previous run in this process, if any
 * @throws as `Member.open` and `repairDatabase`
 */
export async function openRepaired(
  config: ServerConfig,
  ports: MemberPorts,
  listeners: Listeners,
  cause: unknown,
): Promise<Member> {
  for (let attempts = 0; ;) {
    if (cause !== undefined) await repair(config, ports, listeners, cause, attempts++)
    try {
      return await Member.open(config, ports)
    } catch (error) {
      if (!isRepairable(error, config, ports.disk)) throw error
      cause = error
    }
  }
}

/** Meanwhile clients are told to go elsewhere, and a liveness probe passes, so that it does not interrupt the repair. */
async function repair(
  config: ServerConfig,
  ports: MemberPorts,
  { client, clientHttp, metrics, peer }: Listeners,
  cause: unknown,
  attempts: number,
): Promise<void> {
  const barrier = createBarrier(ports)
  const probe: HttpHandler = (request, response) => {
    if (targetOf(request).pathname === '/livez') sendOk(response, 'text/plain', 'ok\n')
    else sendError(response, 503, REPAIRING)
  }
  // A 404 would tell a peer that this member runs etcd. As always, browsers get no access to the peer protocol.
  const servePeers: FetchPorts['servePeers'] = (handle) =>
    serveForNow(peer, barrier, (request, response) => {
      if (request.headers.origin !== undefined || !handle(request, response))
        sendError(response, 503, REPAIRING)
    })
  const onRequest = http2Handler(probe, new HttpDate(ports.clock), barrier)
  const http2 = new GrpcServer({ services: new Map(), barrier, onRequest })
  const stops = [
    serveForNow(client, barrier, probe),
    serveForNow([...clientHttp, ...metrics], barrier, probe, http2),
  ]
  try {
    if (attempts > 0)
      await ports.clock.sleep(Math.min(attempts * PAUSE_MS_PER_ATTEMPT, PAUSE_MS_MAX), ports.lockSignal)
    ports.lockSignal?.throwIfAborted()
    await repairDatabase(config, { ...ports, servePeers }, cause, attempts === 0)
  } finally {
    for (const stop of stops) stop()
    await http2.close(0)
  }
}

/**
 * @param http2 default: such connections are closed, because a gRPC client sends requests to every open connection
 * @returns a function that closes all connections, and lets new ones wait again
 */
function serveForNow(
  listeners: readonly Listener[],
  barrier: Barrier,
  handle: Parameters<typeof createHttpServer>[0],
  http2: Pick<GrpcServer, 'handle'> = { handle: (socket) => void socket.destroy() },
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
