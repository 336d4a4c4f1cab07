/** Opens a member, after repairing its database if that is corrupt. */
import type { Server as HttpServer } from 'node:http'
import type { ServerConfig } from '../config/index.ts'
import { createHttpServer, serveByNode } from '../http/node-server.ts'
import { sendError, sendNotFound, sendOk, targetOf } from '../http/responses.ts'
import type { Listener } from '../listen/listener.ts'
import { createBarrier } from '../log/index.ts'
import type { MemberPorts } from '../member/member-ports.ts'
import { Member } from '../member/member.ts'
import type { FetchPorts } from '../repair/fetch-snapshot.ts'
import { isRepairable, repairDatabase } from '../repair/repair-database.ts'
import type { Listeners } from './listeners.ts'

/** A disk that corrupts each new copy must not keep the other members busy. */
const PAUSE_MS_PER_ATTEMPT = 1000
const PAUSE_MS_MAX = 60_000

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
  const parts = { barrier: createBarrier(ports) }
  const probes = createHttpServer((request, response) => {
    if (targetOf(request).pathname === '/livez') sendOk(response, 'text/plain', 'ok\n')
    else sendError(response, 503, 'this member is repairing its database')
  }, parts)
  const servePeers: FetchPorts['servePeers'] = (handle) =>
    serveForNow(
      peer,
      createHttpServer((request, response) => handle(request, response) || sendNotFound(response), parts),
    )
  const stopServing = serveForNow([...client, ...clientHttp, ...metrics], probes)
  try {
    if (attempts > 0)
      await ports.clock.sleep(Math.min(attempts * PAUSE_MS_PER_ATTEMPT, PAUSE_MS_MAX), ports.lockSignal)
    ports.lockSignal?.throwIfAborted()
    await repairDatabase(config, { ...ports, servePeers }, cause, attempts === 0)
  } finally {
    stopServing()
  }
}

/**
 * Serves HTTP/1.1. A connection in another protocol is closed, which gRPC clients report as Unavailable.
 *
 * @returns a function that closes all connections, and lets new ones wait again
 */
function serveForNow(listeners: readonly Listener[], server: HttpServer): () => void {
  for (const listener of listeners) listener.serve((socket) => serveByNode(server, socket))
  return () => {
    for (const listener of listeners) listener.pause()
    server.closeAllConnections()
    server.close()
  }
}
