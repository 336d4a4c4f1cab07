import type { Server as HttpServer } from 'node:http'
import type { Socket } from 'node:net'
import { GrpcServer, type GrpcServerOptions, type ServiceTable, isTls, windowsWithin } from '@etcd-ts/grpc'
import { sendError, sendInternalError, sendNotFound } from '../../api/http/responses.ts'
import { BrowserGuard } from './browser-guard.ts'
import {
  type ClientHttpParts,
  clientHttpHandler,
  clientWebSockets,
  handleMetrics,
  plainV2Handler,
} from './client-http.ts'
import { handleHealth } from '../../api/http/health.ts'
import { HttpDate } from '../../api/http/http-date.ts'
import { http2Handler } from '../../api/http/http2-messages.ts'
import { JsonGateway } from '../../api/http/json-gateway.ts'
import type { HttpHandler, HttpRequest, StreamedResponse } from '../../api/http/messages.ts'
import { IDLE_TIMEOUT_MS, createHttpServer, serveByNode } from '../../api/http/node-server.ts'
import { PlainServer } from '../../api/http/plain-server.ts'
import type { Listener } from '../../transport/listen/listener.ts'
import type { Member } from '../member.ts'
import type { ServerMetrics } from '../../common/metrics/index.ts'
import { messageBytesMax } from '../../api/rpc/message-size.ts'
import { classOf } from '../../api/rpc/method-table.ts'
import { statusOf } from '../../api/rpc/respond.ts'
import type { V2Gate } from '../../api/v2/v2-gate.ts'
import { V2Http, V2_KEYS } from '../../api/v2/v2-http.ts'
import { joinServices } from './join-services.ts'
import type { Listeners } from './listeners.ts'
import { peerHttpHandler } from './peer-http.ts'
import type { ProbeServerParts } from './probe-server.ts'
import { NO_HTTP2, split } from './protocols.ts'

/** Interval between checks of whether the v2 API has become unprotected. */
const V2_CHECK_MS = 2000

/** For listeners that speak HTTP/2 but serve no gRPC. */
const NO_SERVICES: ServiceTable = new Map()

type Protocols = [http2: typeof NO_HTTP2, http1: (socket: Socket) => void]

/** The gRPC and HTTP servers of an open member. No client API is reachable on any listener before `serveClients`. */
export class MemberServers {
  readonly #member: Member
  readonly #metrics: ServerMetrics
  readonly #describePhase: () => string
  readonly #protocols: Partial<Record<keyof Listeners, Protocols>>
  readonly #clientGrpc: GrpcServer[] = []
  readonly #peerGrpc: GrpcServer
  readonly #clientServers: HttpServer[] = []
  readonly #peerServer: HttpServer
  #plain: PlainServer | undefined
  #gateway: JsonGateway | undefined
  #v2Gate: V2Gate | undefined

  constructor(member: Member, listeners: Listeners, parts: Pick<ProbeServerParts, 'metrics' | 'report'>) {
    this.#member = member
    this.#metrics = parts.metrics
    this.#describePhase = () => parts.report().describe()
    this.#peerGrpc = grpcServer(joinServices(member, listeners.client), member)
    this.#peerServer = createHttpServer(peerHttpHandler(member), { barrier: member.parts.barrier })
    const handle = (socket: Socket): void => (this.#servesClients ? this.#peerGrpc : NO_HTTP2).handle(socket)
    this.#protocols = { peer: [{ handle }, (socket) => serveByNode(this.#peerServer, socket)] }
  }

  get #servesClients(): boolean {
    return this.#clientServers.length > 0
  }

  handle(kind: keyof Listeners, listener: Listener, socket: Socket): void {
    split(listener, socket, ...this.#protocols[kind]!)
  }

  fillMetrics(): void {
    this.#member.fillMetrics()
    this.#metrics.server.v2State = this.#v2Gate?.state ?? ''
    this.#metrics.grpc.collect([...this.#clientGrpc, this.#peerGrpc].map(({ stats }) => stats))
  }

  /** Idempotent. */
  serveClients(hasConsole: boolean): void {
    if (this.#servesClients) return
    const member = this.#member
    const { config, scheduler, barrier, profiler } = member.parts
    if (config.enableGrpcGateway) {
      this.#gateway = new JsonGateway(member.services, {
        maxConcurrentCalls: config.maxConcurrentStreams,
        maxRequestMessageBytes: messageBytesMax(config),
        clock: member.parts.budget.clock,
        scheduler,
        barrier,
        metrics: this.#metrics.grpc,
        hasOwnListeners: config.listenClientHttpUrls.length > 0,
      })
    }
    const render = (): ReturnType<ServerMetrics['render']> => this.#metrics.render(scheduler)
    const v2 = config.enableV2 ? V2Http.of(member.parts, config.clientTls.clientCertAuth) : undefined
    if (v2 !== undefined) this.#watchV2(v2.gate)
    const probed = { ...member.parts, describePhase: this.#describePhase }
    const browsers = new BrowserGuard(config, () => member.cluster.members())
    const parts: ClientHttpParts = {
      member: probed,
      metrics: render,
      gateway: this.#gateway,
      console: hasConsole,
      pprof: profiler && { ...member.parts, profiler },
      v2,
      trustsCertificates: config.clientTls.clientCertAuth,
      browsers,
    }
    const handle = clientHttpHandler(parts, barrier)
    const clientHttp = createHttpServer(handle, member.parts, clientWebSockets(parts))
    const handleMetricsAlone: HttpHandler = (request, response) => {
      barrier.watch(serveMetricsListener(parts, request, response), () => sendInternalError(response))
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
    const grpc = openGrpc(member.services, splitClient ? handle : undefined)
    this.#protocols.client = [grpc, splitClient ? serveHttp : this.#grpcOnly(grpc)]
    this.#protocols.clientHttp = [openGrpc(NO_SERVICES, handle), serveHttp]
    this.#protocols.metrics = [
      openGrpc(NO_SERVICES, handleMetricsAlone),
      (socket) => serveByNode(metricsHttp, socket),
    ]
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

  /** Waits up to `drainMs` for in-flight requests, and closes the connections. */
  async closeClients(drainMs: number): Promise<void> {
    for (const server of this.#clientServers) server.closeIdleConnections()
    this.#plain?.closeIdle()
    await Promise.all(this.#clientGrpc.map((server) => server.close(drainMs)))
    for (const server of this.#clientServers) server.closeAllConnections()
    this.#plain?.closeAll()
    this.#gateway?.close()
  }

  /** Call this last: the member needs its peer connections until it has stopped. */
  closePeers(): void {
    for (const server of [this.#peerServer, ...this.#clientServers]) server.close()
    void this.#peerGrpc.close(0)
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

async function serveMetricsListener(
  { member, metrics, browsers }: ClientHttpParts,
  request: HttpRequest,
  response: StreamedResponse,
): Promise<void> {
  if (browsers.rejects(request, response)) return
  if (await handleMetrics(metrics, request, response)) return
  if (await handleHealth(member, request, response)) return
  sendNotFound(response)
}
