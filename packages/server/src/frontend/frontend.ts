import type { Server as HttpServer } from 'node:http'
import type { Socket } from 'node:net'
import { GrpcServer, type GrpcServerOptions, type ServiceTable, isTls, windowsWithin } from '@etcd-ts/grpc'
import { isSecure, isUnix } from '../config/index.ts'
import { sendError, sendInternalError, sendNotFound } from '../http/responses.ts'
import {
  type ClientHttpParts,
  clientHttpHandler,
  clientHttpUpgrade,
  handleMetrics,
  plainV2Handler,
} from './client-http.ts'
import { CONSOLE_PATH, hasConsole } from '../http/console.ts'
import { handleHealth } from '../http/health.ts'
import { HttpDate } from '../http/http-date.ts'
import { http2Handler } from '../http/http2-messages.ts'
import { JsonGateway } from '../http/json-gateway.ts'
import type { HttpHandler, HttpRequest, StreamedResponse } from '../http/messages.ts'
import { IDLE_TIMEOUT_MS, createHttpServer, serveByNode } from '../http/node-server.ts'
import { PlainServer } from '../http/plain-server.ts'
import { expiryMs } from '../listen/certificate-expiry.ts'
import type { Listener } from '../listen/listener.ts'
import type { Address } from '../listen/tls-gate.ts'
import type { TlsSource } from '../listen/tls-source.ts'
import type { Member } from '../member/member.ts'
import { hasBeenCurrent } from '../member/publication.ts'
import type { ServerMetrics } from '../metrics/index.ts'
import { messageBytesMax } from '../rpc/message-size.ts'
import { classOf } from '../rpc/method-table.ts'
import { NOT_READY } from '../rpc/readiness.ts'
import { statusOf } from '../rpc/respond.ts'
import type { V2Gate } from '../v2/v2-gate.ts'
import { V2Http, V2_KEYS } from '../v2/v2-http.ts'
import type { Listeners } from './listeners.ts'
import { peerHttpHandler } from './peer-http.ts'
import { split } from './protocols.ts'
import { NO_HTTP2, turnClientsAway } from './unopened.ts'

/** Interval between checks of whether the v2 API has become unprotected. */
const V2_CHECK_MS = 2000

/** A wildcard address, which cannot be opened in a browser. */
const ANY_ADDRESS = /\/\/(?:0\.0\.0\.0|\[::\]):/

/** For listeners that speak HTTP/2 but serve no gRPC. */
const NO_SERVICES: ServiceTable = new Map()

const NEVER_CURRENT = 'this member has never caught up with its cluster'

function textOfAddress({ remoteAddress = '', remotePort = 0 }: Address): string {
  return remoteAddress.includes(':') ? `[${remoteAddress}]:${remotePort}` : `${remoteAddress}:${remotePort}`
}

/**
 * Serves the connections of a member: peers from startup, and clients once the member is ready or stranded.
 *
 * No client API is reachable on any listener before `serveClients`, because a member that is replaying or catching up
 * would check requests against the permissions of the past.
 */
export class Frontend {
  readonly #listeners: Listeners
  readonly #member: Member
  readonly #metrics: ServerMetrics
  readonly #clientGrpc: GrpcServer[] = []
  readonly #peerGrpc: GrpcServer
  readonly #clientServers: HttpServer[] = []
  #plain: PlainServer | undefined
  #gateway: JsonGateway | undefined
  #v2Gate: V2Gate | undefined
  #peerServer: HttpServer | undefined
  #stopTurningAway: (() => void) | undefined

  constructor(listeners: Listeners, member: Member, metrics: ServerMetrics, source: TlsSource) {
    const { logger, barrier, budget } = member.parts
    this.#listeners = listeners
    this.#member = member
    this.#metrics = metrics
    this.#peerGrpc = grpcServer(member.services, member)
    for (const listener of Object.values(listeners).flat() as Listener[]) {
      listener.barrier = barrier
      if (!listeners.peer.includes(listener)) listener.budget = budget
      listener.onRejected = (error, client) =>
        // TCP health probes disconnect before the handshake, and would flood the log with warnings.
        logger[error === 'EOF' ? 'debug' : 'warn']('rejected connection', {
          'remote-addr': textOfAddress(client),
          subject: client.subject,
          error,
        })
    }
    metrics.beforeRender = () => {
      member.fillMetrics()
      metrics.server.v2State = this.#v2Gate?.state ?? ''
      metrics.grpc.collect([...this.#clientGrpc, this.#peerGrpc].map(({ stats }) => stats))
      metrics.server.certificates = source.certificateFiles().map((file) => {
        return { flag: file.flag, file: file.path, expirySeconds: expiryMs(file) / 1000 }
      })
    }
  }

  /** The bound client addresses, as `HOST:PORT` or a socket path. */
  get addresses(): readonly string[] {
    return this.#listeners.client.map((listener) => listener.address)
  }

  get clientUrls(): readonly string[] {
    return this.#listeners.client.map(({ boundUrl }) => boundUrl.text)
  }

  /** Undefined if the console is disabled, is not in this build, or has no TCP listener. */
  get consoleUrl(): string | undefined {
    const { enableConsole, enableGrpcGateway } = this.#member.parts.config
    const { client, clientHttp } = this.#listeners
    const urls = (clientHttp.length > 0 ? clientHttp : client).map(({ boundUrl }) => boundUrl)
    const url = urls.find((url) => !isUnix(url))
    if (!enableConsole || !enableGrpcGateway || url === undefined || !hasConsole()) return undefined
    return url.text.replace(ANY_ADDRESS, '//localhost:') + CONSOLE_PATH
  }

  get #servesClients(): boolean {
    return this.#clientServers.length > 0
  }

  servePeers(): void {
    const http = createHttpServer(peerHttpHandler(this.#member), { barrier: this.#member.parts.barrier })
    this.#peerServer = http
    const grpc: typeof NO_HTTP2 = {
      handle: (...connection) => (this.#servesClients ? this.#peerGrpc : NO_HTTP2).handle(...connection),
    }
    for (const listener of this.#listeners.peer)
      listener.serve((socket) => split(listener, socket, grpc, (connection) => serveByNode(http, connection)))
  }

  /** Responds to the clients of a member that has replayed its log, but cannot become ready for now. */
  serveStranded(): void {
    const { parts } = this.#member
    if (hasBeenCurrent(parts)) {
      this.serveClients()
      parts.logger.warn('serving clients before this member is ready; its data may be stale')
    } else {
      this.#stopTurningAway = turnClientsAway(this.#listeners, parts, NEVER_CURRENT)
      parts.logger.warn('rejecting clients until this member has caught up with its cluster')
    }
  }

  /** Idempotent. */
  serveClients(): void {
    if (this.#servesClients) return
    this.#stopTurningAway?.()
    const member = this.#member
    const { config, scheduler, barrier, profiler } = member.parts
    if (config.enableGrpcGateway) {
      this.#gateway = new JsonGateway(member.services, {
        maxConcurrentCalls: config.maxConcurrentStreams,
        maxRequestMessageBytes: messageBytesMax(config),
        scheduler,
        barrier,
        metrics: this.#metrics.grpc,
      })
    }
    const render = (): ReturnType<ServerMetrics['render']> => this.#metrics.render(scheduler)
    const v2 = config.enableV2 ? V2Http.of(member.parts, config.clientTls.clientCertAuth) : undefined
    if (v2 !== undefined) this.#watchV2(v2.gate)
    const probed = withReadiness(member.parts)
    const parts: ClientHttpParts = {
      member: probed,
      metrics: render,
      gateway: this.#gateway,
      console: this.consoleUrl !== undefined,
      pprof: profiler && { ...member.parts, profiler },
      v2,
      trustsCertificates: config.clientTls.clientCertAuth,
      hostWhitelist: config.hostWhitelist,
      cors: config.cors,
    }
    const handle = clientHttpHandler(parts, barrier)
    const clientHttp = createHttpServer(handle, member.parts)
    const upgrade = clientHttpUpgrade(parts, clientHttp)
    clientHttp.on('upgrade', (request, socket, head) =>
      barrier.run(
        () => upgrade(request, head),
        () => socket.destroy(),
      ),
    )
    const handleMetricsAlone: HttpHandler = (request, response) => {
      barrier.watch(serveMetricsListener(probed, render, request, response), () =>
        sendInternalError(response),
      )
    }
    const metricsHttp = createHttpServer(handleMetricsAlone, member.parts)

    this.#clientServers.push(clientHttp, metricsHttp)
    const serveHttp =
      v2 === undefined
        ? (socket: Socket) => serveByNode(clientHttp, socket)
        : this.#plainFirst(clientHttp, plainV2Handler({ ...parts, v2 }))

    const date = new HttpDate(member.parts.clock)
    const openGrpc = (services: ServiceTable, handle?: HttpHandler): GrpcServer => {
      const server = grpcServer(services, member, handle && http2Handler(handle, date, barrier))
      this.#clientGrpc.push(server)
      return server
    }
    const splitClient = config.listenClientHttpUrls.length === 0
    const listeners = this.#listeners
    const grpc = openGrpc(member.services, splitClient ? handle : undefined)
    const serveOthers = splitClient ? serveHttp : this.#grpcOnly(grpc)
    for (const listener of listeners.client)
      listener.serve((socket) => split(listener, socket, grpc, serveOthers))
    const pages = openGrpc(NO_SERVICES, handle)
    for (const listener of listeners.clientHttp)
      listener.serve((socket) => split(listener, socket, pages, serveHttp))
    const metricsPages = openGrpc(NO_SERVICES, handleMetricsAlone)
    for (const listener of listeners.metrics)
      listener.serve((socket) =>
        split(listener, socket, metricsPages, (connection) => serveByNode(metricsHttp, connection)),
      )
  }

  /** Handles the non-HTTP/2 connections to a gRPC-only address. */
  #grpcOnly(grpc: GrpcServer): (socket: Socket) => void {
    const http = createHttpServer(
      (_, response) =>
        sendError(response, 415, 'this address serves only gRPC; use one of --listen-client-http-urls'),
      this.#member.parts,
    )
    this.#clientServers.push(http)
    // On this address, a TLS client that negotiated no ALPN protocol can only be a gRPC client.
    return (socket) =>
      isTls(socket) && !socket.alpnProtocol ? grpc.handle(socket) : serveByNode(http, socket)
  }

  #watchV2(gate: V2Gate): void {
    this.#v2Gate = gate
    gate.warnIfUnprotected()
    this.#member.parts.tasks.every(V2_CHECK_MS, () => gate.warnIfUnprotected())
  }

  /** Routes connections through `PlainServer`, so that simple v2 key requests bypass the slower node:http. */
  #plainFirst(fallback: HttpServer, handle: ReturnType<typeof plainV2Handler>): (socket: Socket) => void {
    const { clock, barrier, budget } = this.#member.parts
    const plain = new PlainServer({
      prefix: V2_KEYS,
      handle,
      fallback,
      idleTimeoutMs: IDLE_TIMEOUT_MS,
      clock,
      barrier,
      budget,
    })
    this.#plain = plain
    return (socket) => plain.serve(socket)
  }

  logReady(): void {
    const { client, clientHttp } = this.#listeners
    const { logger } = this.#member.parts
    logger.info('ready to serve client requests')
    for (const listener of [...client, ...clientHttp]) {
      if (isSecure(listener.url))
        logger.info('serving client traffic securely', { address: listener.address })
      else {
        logger.info('serving client traffic insecurely; this is strongly discouraged!', {
          address: listener.address,
        })
      }
    }
    const { consoleUrl } = this
    if (consoleUrl !== undefined) logger.info('serving the web console', { url: consoleUrl })
  }

  /** Stops accepting clients, waits up to `drainMs` for in-flight requests, and closes the connections. */
  async closeClients(drainMs: number): Promise<void> {
    if (!this.#servesClients) this.#stopTurningAway?.()
    const { client, clientHttp, metrics } = this.#listeners
    for (const listener of [...client, ...clientHttp, ...metrics]) listener.close()
    for (const server of this.#clientServers) server.closeIdleConnections()
    this.#plain?.closeIdle()
    await Promise.all(this.#clientGrpc.map((server) => server.close(drainMs)))
    for (const server of this.#clientServers) server.closeAllConnections()
    this.#plain?.closeAll()
    this.#gateway?.close()
  }

  /** Call this last: the member needs its peer connections until it has stopped. */
  async closePeers(): Promise<void> {
    for (const listener of this.#listeners.peer) listener.close()
    this.#peerServer?.closeAllConnections()
    await this.#peerGrpc.close(0)
  }
}

function grpcServer(
  services: ServiceTable,
  member: Member,
  onRequest?: GrpcServerOptions['onRequest'],
): GrpcServer {
  const { config, budget, metrics, barrier } = member.parts
  return new GrpcServer({
    services,
    budget,
    limits: windowsWithin(budget.limitBytes),
    classOf,
    statusOf,
    barrier,
    onRequest,
    onCallEnded: metrics.grpc.onCallEnded,
    maxRecvMessageBytes: messageBytesMax(config),
    maxConcurrentStreams: config.maxConcurrentStreams,
    keepalive: {
      minTimeMs: config.grpcKeepAliveMinTimeMs,
      permitWithoutStream: false,
      intervalMs: config.grpcKeepAliveIntervalMs,
      timeoutMs: config.grpcKeepAliveTimeoutMs,
    },
  })
}

/** Makes the linearizable read of `/readyz` and `/health` fail immediately until the member is ready. */
function withReadiness(parts: Member['parts']): ClientHttpParts['member'] {
  const { loop, readiness } = parts
  return {
    ...parts,
    loop: {
      get leader() {
        return loop.leader
      },
      status: () => loop.status(),
      catchUp: () => (readiness.isReady ? loop.catchUp() : Promise.reject(new Error(NOT_READY))),
    },
  }
}

async function serveMetricsListener(
  member: ClientHttpParts['member'],
  metrics: ServerMetrics['render'],
  request: HttpRequest,
  response: StreamedResponse,
): Promise<void> {
  if (await handleMetrics(metrics, request, response)) return
  if (await handleHealth(member, request, response)) return
  sendNotFound(response)
}
