import { hostname } from 'node:os'
import { errorReason, etcdserverpb } from '@etcd-ts/api'
import { TransportClient } from '@etcd-ts/client'
import {
  GrpcError,
  GrpcServer,
  type Method,
  type ResponseBudget,
  type ServiceTable,
  type UnaryCall,
  windowsWithin,
} from '@etcd-ts/grpc'
import { type Barrier, messageOf, systemClock } from '@etcd-ts/platform'
import { type ProxyValues, parseUrl } from '../common/config/index.ts'
import { BrowserGuard } from '../member/frontend/browser-guard.ts'
import { split } from '../member/frontend/protocols.ts'
import { sendOk, sendError, sendNotFound, targetOf } from '../api/http/responses.ts'
import { HttpDate } from '../api/http/http-date.ts'
import { http2Handler } from '../api/http/http2-messages.ts'
import type { HttpHandler, HttpResponse } from '../api/http/messages.ts'
import { sendMetrics } from '../api/http/metrics-page.ts'
import { createHttpServer, serveByNode } from '../api/http/node-server.ts'
import { Listener } from '../transport/listen/listener.ts'
import { type Logger, createBarrier } from '../common/log/index.ts'
import { createMemoryBudget } from '../member/client-memory.ts'
import { type ServerMetrics, createProxyMetrics } from '../common/metrics/index.ts'
import { LocalTransport } from '../api/rpc/local-transport.ts'
import { classOf } from '../api/rpc/method-table.ts'
import { statusOf } from '../api/rpc/respond.ts'
import type { ProxyEndpoint } from './endpoints.ts'
import { forwardingServices } from './forward.ts'
import { pageOfMember } from './member-pages.ts'
import { Members, PING_TIMEOUT_MS, positive, receiveBytesMax } from './members.ts'
import { logMessages } from './message-log.ts'
import { type Rewriting, namespaced, unchanged } from './namespace.ts'
import { readInOrder } from './ordering.ts'
import { proxyListenerTls } from './proxy-tls.ts'
import { registeredProxies, stayRegistered } from './registration.ts'
import { watchMethod } from './watch/watch-method.ts'

const HEALTH_TIMEOUT_MS = 1000
const { RangeRequest, MemberListResponse, ClusterService, KVService, WatchService } = etcdserverpb

/**
 * Starts `etcd grpc-proxy`, which multiplexes the calls of its clients over a few connections to members, shares
 * their watchers, and can confine them to a namespace.
 *
 * @throws Error that names the invalid flag, or the address that cannot be bound
 */
export async function startGrpcProxy(
  flags: ProxyValues,
  endpoints: readonly ProxyEndpoint[],
  logger: Logger,
): Promise<void> {
  const members = new Members(flags, endpoints, logger)
  const metrics = createProxyMetrics()
  const barrier = createBarrier({ logger, clock: systemClock, metrics })
  const budget = createMemoryBudget(
    { maxClientMemoryBytes: 0, messageBytesMax: 0 },
    { logger, clock: systemClock, metrics, barrier },
  )
  const services = servicesOf(flags, members, metrics, logger, barrier, budget.responses)

  const address = flags.text('listen-addr')
  const plainUrl = parseUrl(`http://${address}`)
  const listenerTls = proxyListenerTls(flags, plainUrl, logger)
  const listener = await Listener.open(
    parseUrl(`${listenerTls ? 'https' : 'http'}://${address}`),
    listenerTls,
  )
  metrics.beforeRender = () => metrics.grpc.collect([grpc.stats])
  const handle = guarded(flags, pagesOf(members, metrics))
  const onRequest = http2Handler(handle, new HttpDate(systemClock), barrier)
  const grpc = new GrpcServer({
    services,
    barrier,
    budget,
    statusOf,
    limits: windowsWithin(budget.limitBytes),
    classOf: (path) => (classOf(path) === 'spared' ? 'spared' : 'other'),
    maxRecvMessageBytes: receiveBytesMax(flags),
    maxConcurrentStreams: flags.number('max-concurrent-streams'),
    keepalive: {
      minTimeMs: flags.milliseconds('grpc-keepalive-min-time'),
      intervalMs: positive(flags.milliseconds('grpc-keepalive-interval')) ?? Infinity,
      timeoutMs: positive(flags.milliseconds('grpc-keepalive-timeout')) ?? PING_TIMEOUT_MS,
    },
    onRequest,
  })
  const http = createHttpServer(handle, { barrier, budget })
  Object.assign(listener, { barrier, budget })
  listener.serve((socket) => split(listener, socket, grpc, (plain) => serveByNode(http, plain)))

  const metricsUrl = flags.text('metrics-addr')
  if (metricsUrl !== '') {
    const pages = await Listener.open(parseUrl(metricsUrl), listenerTls)
    const http2 = new GrpcServer({ services: new Map(), barrier, budget, onRequest })
    Object.assign(pages, { barrier, budget })
    pages.serve((socket) => split(pages, socket, http2, (plain) => serveByNode(http, plain)))
  }
  const syncIntervalMs = flags.milliseconds('endpoints-auto-sync-interval')
  if (syncIntervalMs > 0) barrier.watch(members.staySynced(syncIntervalMs))
  logger.info('started gRPC proxy', { address })
}

/** With an advertised address, MemberList returns the proxies, so that clients do not bypass them. */
function servicesOf(
  flags: ProxyValues,
  members: Members,
  metrics: ServerMetrics,
  logger: Logger,
  barrier: Barrier,
  responseBudget: ResponseBudget,
): ServiceTable {
  const namespace = flags.text('namespace')
  const rewritings = namespace === '' ? new Map<string, Rewriting>() : namespaced(Buffer.from(namespace))
  if (flags.isOn('experimental-serializable-ordering')) readInOrder(rewritings)
  if (flags.isOn('experimental-enable-grpc-logging')) logMessages(rewritings, logger)
  const { path } = WatchService.Watch
  const rewriting = rewritings.get(path) ?? unchanged
  const watch = watchMethod(
    {
      members: members.watches,
      rewriting,
      barrier,
      clock: systemClock,
      metrics: metrics.proxy,
    },
    responseBudget,
  )
  const forwarding = new Map([
    ...forwardingServices(members.calls, rewritings, responseBudget),
    [path, watch],
  ])
  const address = flags.text('advertise-client-url')
  if (address === '') return forwarding
  const client = new TransportClient({
    transport: new LocalTransport(() => forwarding, { clock: systemClock, barrier }),
  })
  const prefix = flags.text('resolver-prefix')
  const ttlSeconds = flags.number('resolver-ttl')
  if (prefix !== '' && ttlSeconds > 0)
    barrier.watch(stayRegistered({ client, prefix, address, ttlSeconds, logger }))

  const listProxies = async (call: UnaryCall): Promise<void> => {
    try {
      const registered = prefix === '' ? [] : await registeredProxies(client, prefix)
      const members = registered.length > 0 ? registered : [{ name: hostname(), clientURLs: [address] }]
      call.respond(MemberListResponse.encode({ members }))
    } catch (error) {
      call.fail(statusOf(error))
    }
  }
  // oxlint-disable-next-line typescript/no-floating-promises -- `listProxies` catches its errors
  const memberList: Method = { kind: 'unary', handle: (call) => void listProxies(call) }
  return new Map([...forwarding, [ClusterService.MemberList.path, memberList]])
}

/** Keeps foreign web pages out, as a member does. As in etcd, there are no CORS headers by default. */
function guarded(flags: ProxyValues, handle: HttpHandler): HttpHandler {
  const [cors, hostWhitelist] = [flags.list('cors'), flags.list('host-whitelist')]
  const addresses = [
    flags.text('listen-addr'),
    flags.text('advertise-client-url'),
    flags.text('metrics-addr'),
  ]
  const clientUrls = addresses.map((address) => (address.includes('://') ? address : `http://${address}`))
  const browsers = new BrowserGuard({ cors, hostWhitelist }, () => [{ clientUrls, peerUrls: [] }])
  return (request, response) => {
    if (browsers.rejects(request, response)) return
    if (cors.length > 0) browsers.addCorsHeaders(request, response)
    handle(request, response)
  }
}

/** The HTTP routes. `/metrics` returns a member's metrics, and `/proxy/metrics` the proxy's own. */
function pagesOf(members: Members, metrics: ServerMetrics): HttpHandler {
  const serveHealth = async (response: HttpResponse): Promise<void> => {
    try {
      const request = RangeRequest.encode({ key: Buffer.from('health'), countOnly: true })
      await members.calls.unary(KVService.Range.path, request, { deadlineMs: HEALTH_TIMEOUT_MS })
    } catch (error) {
      // The proxy sends no credentials. A member checks them only after reaching a quorum, so this error still proves
      // health.
      if (!(error instanceof GrpcError && errorReason(error.message) === 'userEmpty')) {
        sendError(response, 503, JSON.stringify({ health: 'false', reason: messageOf(error) }))
        return
      }
    }
    sendOk(response, 'text/plain; charset=utf-8', '{"health":"true"}')
  }
  return (request, response) => {
    const { pathname } = targetOf(request)
    const servePage = async (): Promise<void> => {
      if (pathname === '/health' || pathname === '/proxy/health') return serveHealth(response)
      if (pathname !== '/metrics' && pathname !== '/proxy/metrics') return sendNotFound(response)
      const page = await (pathname === '/metrics' ? pageOfMember(pathname, members) : metrics.render())
      sendMetrics(request, response, page)
    }
    servePage().catch((error: unknown) => sendError(response, 500, messageOf(error)))
  }
}
