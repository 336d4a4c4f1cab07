import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { type ServerConfig, isSecure, isUnix } from '../../common/config/index.ts'
import { mayBeBrowser } from '../../api/http/browser-headers.ts'
import { CONSOLE_PATH, hasConsole } from '../../api/http/console.ts'
import { createHttpServer, serveByNode } from '../../api/http/node-server.ts'
import { sendError } from '../../api/http/responses.ts'
import { expiryMs } from '../../transport/listen/certificate-expiry.ts'
import type { Listener } from '../../transport/listen/listener.ts'
import type { Address } from '../../transport/listen/tls-gate.ts'
import type { TlsSource } from '../../transport/listen/tls-source.ts'
import type { PeerHandler } from '../member-ports.ts'
import type { Member } from '../member.ts'
import { type Listeners, closeListeners, eachListener } from './listeners.ts'
import { MemberServers } from './member-servers.ts'
import { type PhaseReport, ProbeServer, type ProbeServerParts } from './probe-server.ts'
import { NO_HTTP2, split } from './protocols.ts'

/** What the listeners serve in one phase of a member. */
export interface Serving extends PhaseReport {
  readonly clients: 'wait' | 'rejected' | 'served' | 'unchanged'
  readonly member: Member | undefined
}

export interface FrontendParts extends Omit<ProbeServerParts, 'report'> {
  readonly config: ServerConfig
  readonly source: Pick<TlsSource, 'certificateFiles'>
}

/** A wildcard address, which cannot be opened in a browser. */
const ANY_ADDRESS = /\/\/(?:0\.0\.0\.0|\[::\]):/

/**
 * Routes a member's connections in every phase: to its `MemberServers`, or to the `ProbeServer` while those do not serve
 * clients. A member that is replaying or catching up would check requests against the permissions of the past.
 */
export class Frontend {
  readonly #listeners: Listeners
  readonly #parts: FrontendParts & ProbeServerParts
  readonly #probes: ProbeServer
  #serving: Serving = { phase: '', clients: 'wait', member: undefined, describe: () => '' }
  #servers: MemberServers | undefined
  /** Serves peers in a phase without a member. */
  #peerServer: Server | undefined
  /** The connections that were given to those two, including the ones whose protocol is not known yet. */
  readonly #sockets = new Set<Socket>()

  constructor(listeners: Listeners, parts: FrontendParts) {
    const { logger, metrics, source } = parts
    this.#listeners = listeners
    this.#parts = { ...parts, report: () => this.#serving }
    this.#probes = new ProbeServer(this.#parts)
    for (const [kind, listener] of eachListener(listeners)) {
      listener.barrier = this.#parts.barrier
      listener.onRejected = (error, client) =>
        // TCP health probes disconnect before the handshake, and would flood the log with warnings.
        logger[error === 'EOF' ? 'debug' : 'warn']('rejected connection', {
          'remote-addr': textOfAddress(client),
          subject: client.subject,
          error,
        })
      if (kind !== 'peer') listener.serve((socket) => this.#routeClient(kind, listener, socket))
    }
    metrics.beforeRender = () => {
      if (this.#serving.member?.parts.tasks.isStopped === false) this.#servers?.fillMetrics()
      else metrics.server.hasLeader = metrics.server.isLeader = false
      metrics.server.certificates = source.certificateFiles().map((file) => {
        return { flag: file.flag, file: file.path, expirySeconds: expiryMs(file) / 1000 }
      })
    }
  }

  /** Begins a phase. */
  serve(serving: Serving): void {
    const { member, clients } = serving
    const before = this.#serving
    this.#serving = { ...serving, clients: clients === 'unchanged' ? before.clients : clients }
    if (member === undefined || member !== before.member) {
      this.#closeServers()
      if (member !== undefined) this.#openServers(member)
    }
    if (clients === 'served') {
      this.#servers!.serveClients(consoleUrlOf(this.#parts.config, this.#listeners) !== undefined)
      this.#probes.closeConnections()
    }
    if (this.#serving.clients !== before.clients) this.#probes.reroute()
    if (serving.phase === 'ready') this.#logReady()
  }

  /** Serves the peer URLs for the rest of a phase that has no member. Otherwise peers wait. */
  servePeers(handle: PeerHandler): void {
    this.#closeServers()
    const server = (this.#peerServer = createHttpServer((request, response) => {
      // A 404 would tell a peer that this member runs etcd. As always, browsers get no access to the peer protocol.
      if (mayBeBrowser(request) || !handle(request, response)) sendError(response, 503, this.#probes.reason)
    }, this.#parts))
    for (const listener of this.#listeners.peer)
      listener.serve((socket) =>
        split(listener, this.#track(socket), NO_HTTP2, (connection) => serveByNode(server, connection)),
      )
  }

  /**
   * Turns new clients away, waits up to `graceMs` for in-flight requests, and closes the clients' connections.
   *
   * @param options `isFinal` closes the client URLs, since only a refused connection makes a TCP proxy try another member
   */
  async drain({ graceMs, isFinal }: { readonly graceMs: number; readonly isFinal: boolean }): Promise<void> {
    this.serve({ ...this.#serving, clients: 'rejected' })
    if (isFinal)
      for (const listener of [...this.#listeners.client, ...this.#listeners.clientHttp]) listener.close()
    await this.#servers?.closeClients(graceMs)
  }

  close(): void {
    closeListeners(this.#listeners)
    this.#closeServers()
    this.#probes.close()
  }

  #routeClient(kind: keyof Listeners, listener: Listener, socket: Socket): void {
    const { clients } = this.#serving
    if (clients === 'served') this.#servers!.handle(kind, listener, this.#track(socket))
    else
      this.#probes.take(listener, socket, clients === 'wait', () => this.#routeClient(kind, listener, socket))
  }

  #openServers(member: Member): void {
    const servers = (this.#servers = new MemberServers(member, this.#listeners, this.#parts))
    for (const [kind, listener] of eachListener(this.#listeners)) {
      if (kind === 'peer') listener.serve((socket) => servers.handle(kind, listener, this.#track(socket)))
      else listener.budget = member.parts.budget
    }
    // Test harnesses wait for this line of etcd's. As there, it needs no quorum, and clients wait until the member is ready.
    this.#parts.logger.info('now serving peer/client/metrics')
  }

  #closeServers(): void {
    for (const listener of this.#listeners.peer) listener.pause()
    for (const [, listener] of eachListener(this.#listeners)) listener.budget = undefined
    this.#servers?.closePeers()
    this.#peerServer?.close()
    this.#servers = this.#peerServer = undefined
    for (const socket of this.#sockets) socket.destroy()
  }

  #track(socket: Socket): Socket {
    if (!socket.destroyed) this.#sockets.add(socket)
    return socket.on('close', () => this.#sockets.delete(socket))
  }

  #logReady(): void {
    const { client, clientHttp } = this.#listeners
    const { config, logger } = this.#parts
    logger.info('ready to serve client requests')
    // Testcontainers for Node waits for this line of etcd's.
    logger.info('grpc service status changed', { service: '', status: 'SERVING' })
    for (const { url, address } of [...client, ...clientHttp]) {
      if (isSecure(url)) logger.info('serving client traffic securely', { address })
      else logger.info('serving client traffic insecurely; this is strongly discouraged!', { address })
    }
    const url = consoleUrlOf(config, this.#listeners)
    if (url !== undefined) logger.info('serving the web console', { url })
  }
}

/** Undefined if the console is disabled, is not in this build, or has no TCP listener. */
export function consoleUrlOf(config: ServerConfig, { client, clientHttp }: Listeners): string | undefined {
  const url = (clientHttp.length > 0 ? clientHttp : client)
    .map(({ boundUrl }) => boundUrl)
    .find((url) => !isUnix(url))
  if (!config.enableConsole || !config.enableGrpcGateway || url === undefined || !hasConsole())
    return undefined
  return url.text.replace(ANY_ADDRESS, '//localhost:') + CONSOLE_PATH
}

function textOfAddress({ remoteAddress = '', remotePort = 0 }: Address): string {
  return remoteAddress.includes(':') ? `[${remoteAddress}]:${remotePort}` : `${remoteAddress}:${remotePort}`
}
