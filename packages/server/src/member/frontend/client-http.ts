import { COMPAT_VERSION } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import type { Barrier } from '@etcd-ts/platform'
import type { Raft } from '@etcd-ts/raft'
import { type ClientRoute, clientRoutes, routeOf } from '../../state-machine/auth/access-table.ts'
import { commonNameOf } from '../../state-machine/auth/common-name.ts'
import {
  sendOk,
  sendError,
  sendInternalError,
  sendNotFound,
  rejectsMethod,
  targetOf,
} from '../../api/http/responses.ts'
import type { JsonGateway } from '../../api/http/json-gateway.ts'
import { handleConsole } from '../../api/http/console.ts'
import { type HealthParts, handleHealth } from '../../api/http/health.ts'
import type {
  HttpHandler,
  HttpRequest,
  HttpResponse,
  StreamedRequest,
  StreamedResponse,
} from '../../api/http/messages.ts'
import { hasTwoHosts } from '../../api/http/node-server.ts'
import { sendMetrics } from '../../api/http/metrics-page.ts'
import { type PprofParts, handlePprof } from '../../api/http/pprof.ts'
import { type RequestTarget, sendBadRequest, parseTarget, redirectsToClean } from '../../api/http/target.ts'
import { type Upgrades, isWebSocketUpgrade, rejectWebSocket } from '../../api/http/upgrade.ts'
import { type VersionParts, handleVersion } from '../../api/http/version.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { MetricsPage } from '../../common/metrics/index.ts'
import type { V2Http } from '../../api/v2/v2-http.ts'
import { debugVars } from '../monitoring.ts'
import type { BrowserGuard } from './browser-guard.ts'

/** The handlers behind a client URL. `auth/access-table.ts` maps each path to one of them. */
export interface ClientHttpParts {
  /** Serves `/health`, `/version` and `/debug/vars`. */
  readonly member: HealthParts &
    VersionParts & {
      readonly authStore: Pick<AuthStore, 'isEnabled'>
      readonly cluster: Pick<Cluster, 'members' | 'version'>
      readonly raft: Raft
    }
  readonly metrics: () => Promise<MetricsPage>
  /** Serves `/v3/...`; undefined with `--enable-grpc-gateway=false`. */
  readonly gateway: Pick<JsonGateway, 'handle' | 'canUpgrade' | 'upgrade'> | undefined
  readonly console: boolean
  /** Serves `/debug/pprof/`; undefined without `--enable-pprof`. */
  readonly pprof?: PprofParts | undefined
  /** Serves `/v2/...`; undefined with `--enable-v2=false`. */
  readonly v2: Pick<V2Http, 'handle'> | undefined
  /** Whether gRPC clients can authenticate with a certificate (`--client-cert-auth`). */
  readonly trustsCertificates: boolean
  readonly browsers: BrowserGuard
}

/** Serves `/metrics`. @returns false for any other path */
export async function handleMetrics(
  metrics: ClientHttpParts['metrics'],
  request: HttpRequest,
  response: StreamedResponse,
): Promise<boolean> {
  if (targetOf(request).pathname !== '/metrics') return false
  sendMetrics(request, response, await metrics())
  return true
}

/**
 * Whether a gateway client presents a certificate with a common name. Only gRPC authenticates by common name, so such
 * a request is rejected rather than silently treated as anonymous.
 */
function expectsCommonName(parts: ClientHttpParts, request: HttpRequest, { path }: RequestTarget): boolean {
  const { gateway, trustsCertificates, member } = parts
  if (gateway === undefined || !trustsCertificates || !member.authStore.isEnabled) return false
  return /^\/v3(beta)?\//.test(path) && commonNameOf(request.socket) !== ''
}

const NO_COMMON_NAME =
  'CommonName of client sending a request against gateway will be ignored and not used as expected'

/** The host check, CORS and path cleaning that all routes share. @returns undefined if a response was sent */
function targetToServe(
  parts: ClientHttpParts,
  request: HttpRequest,
  response: HttpResponse,
): RequestTarget | undefined {
  const target = parseTarget(request.url ?? '/')
  if (target === undefined) {
    sendBadRequest(response)
    return undefined
  }
  const { browsers } = parts
  if (browsers.rejectsUnlistedHost(request, response) || browsers.rejects(request, response)) return undefined
  if (expectsCommonName(parts, request, target)) {
    sendError(response, 400, NO_COMMON_NAME)
    return undefined
  }
  browsers.addCorsHeaders(request, response)
  if (request.method === 'OPTIONS') {
    response.end()
    return undefined
  }
  return redirectsToClean(request, response, target) ? undefined : target
}

async function serve(
  parts: ClientHttpParts,
  request: StreamedRequest,
  response: StreamedResponse,
): Promise<void> {
  const target = targetToServe(parts, request, response)
  if (target === undefined) return
  const route = routeOf(clientRoutes, target.path)
  if (route === undefined || !(await dispatch(parts, route, request, response, target)))
    sendNotFound(response)
}

/** @returns false if the handler is disabled or does not serve this path */
function dispatch(
  parts: ClientHttpParts,
  route: ClientRoute,
  request: StreamedRequest,
  response: StreamedResponse,
  target: RequestTarget,
): boolean | Promise<boolean> {
  switch (route.servedBy) {
    case 'v2':
      parts.v2?.handle(request, response, target, route)
      return parts.v2 !== undefined
    case 'gateway':
      return parts.gateway?.handle(request, response) ?? false
    case 'console':
      return parts.console && handleConsole(parts.member.cluster, target.path, request, response)
    case 'health':
      return handleHealth(parts.member, request, response)
    case 'version':
      return handleVersion(parts.member, COMPAT_VERSION, request, response)
    case 'metrics':
      return handleMetrics(parts.metrics, request, response)
    case 'pprof':
      return parts.pprof !== undefined && handlePprof(parts.pprof, request, response).then(() => true)
    case 'debugVars':
      return handleDebugVars(parts.member.raft, request, response)
  }
}

function handleDebugVars(raft: Raft, request: HttpRequest, response: HttpResponse): boolean {
  if (targetOf(request).pathname !== '/debug/vars') return false
  if (rejectsMethod(request, response, ['GET'])) return true
  const lines = Object.entries(debugVars(raft)).map(
    ([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`,
  )
  sendOk(response, 'application/json; charset=utf-8', `{\n${lines.join(',\n')}\n}\n`)
  return true
}

export function clientHttpHandler(parts: ClientHttpParts, barrier: Barrier): HttpHandler {
  return (request, response) =>
    barrier.watch(serve(parts, request, response), () => sendInternalError(response))
}

/** Creates the handler for the v2 requests that `PlainServer` parses. */
export function plainV2Handler(
  parts: ClientHttpParts & { readonly v2: Pick<V2Http, 'handle'> },
): (request: HttpRequest, response: HttpResponse) => void {
  return (request, response) => {
    const target = targetToServe(parts, request, response)
    if (target === undefined) return
    const route = routeOf(clientRoutes, target.path)
    if (route?.servedBy === 'v2') parts.v2.handle(request, response, target, route)
    else sendNotFound(response)
  }
}

/** Gateway paths can become WebSockets. A request that the ordinary handler would reject is left to it. */
export function clientWebSockets(parts: ClientHttpParts): Upgrades {
  const { browsers, gateway } = parts
  return {
    accepts(request) {
      const target = parseTarget(request.url ?? '/')
      return (
        target !== undefined &&
        isWebSocketUpgrade(request) &&
        !hasTwoHosts(request) &&
        !browsers.isUnlistedHost(request) &&
        !expectsCommonName(parts, request, target) &&
        request.method !== 'OPTIONS' &&
        (browsers.rejectionOf(request) !== undefined || gateway?.canUpgrade(request) === true)
      )
    },
    handle(request, head) {
      const rejection = browsers.rejectionOf(request)
      if (rejection === undefined) gateway!.upgrade(request, head)
      else rejectWebSocket(request.socket, rejection.status, rejection.text)
    },
  }
}
