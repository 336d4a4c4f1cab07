import type { Socket } from 'node:net'
import { GrpcServer, MemoryBudget, isTls, peekRequest } from '@etcd-ts/grpc'
import type { Barrier, Timer } from '@etcd-ts/platform'
import { unpooledConcat } from '@etcd-ts/platform/unpooled'
import { NOT_JOINED } from '../auto-start/newcomer.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import { phaseLine } from '../../api/http/health.ts'
import { HttpDate } from '../../api/http/http-date.ts'
import { http2Handler } from '../../api/http/http2-messages.ts'
import type { HttpHandler, HttpRequest, StreamedResponse } from '../../api/http/messages.ts'
import { sendMetrics } from '../../api/http/metrics-page.ts'
import { createHttpServer, serveByNode } from '../../api/http/node-server.ts'
import { sendError, sendInternalError, sendOk, targetOf } from '../../api/http/responses.ts'
import type { Listener } from '../../transport/listen/listener.ts'
import type { MemberPorts } from '../member-ports.ts'
import type { ServerMetrics } from '../../common/metrics/index.ts'
import type { Member } from '../member.ts'
import { BrowserGuard, type BrowserRules } from './browser-guard.ts'
import type { MemberUrls } from './own-sites.ts'

export interface PhaseReport {
  readonly phase: string
  readonly member: Pick<Member, 'cluster'> | undefined
  /** The phase, how long it has lasted, and what it waits for. */
  describe(): string
}

export interface ProbeServerParts extends Pick<MemberPorts, 'clock' | 'scheduler' | 'logger'> {
  readonly config: BrowserRules &
    Pick<ServerConfig, 'listenMetricsUrls' | 'advertiseClientUrls' | 'initialCluster'>
  readonly metrics: ServerMetrics
  readonly barrier: Barrier
  report(): PhaseReport
}

const PROBE = /^\/(?:livez|readyz|metrics|ui)(?:[/?]|$)/
/** A connection that has sent this much without naming a path is no probe. */
const PEEK_BYTES_MAX = 16 * 1024
/** A gRPC client sends no request before the server's settings, while an HTTP client sends it with its preface. */
const HTTP2_TIMEOUT_MS = 100
const REQUEST_TIMEOUT_MS = 10_000

const REASONS: Readonly<Record<string, string>> = {
  repairing: 'this member is repairing its database',
  behind: 'this member has never caught up with its cluster',
  draining: 'this member is stopping',
}

/**
 * Takes the clients' connections while a member does not serve them, and tells by the first request which are probes.
 * The others wait, or are rejected. A gRPC client never gets a handshake, or it would send its requests here.
 */
export class ProbeServer {
  readonly #parts: ProbeServerParts
  /** The connections that have had no response, each with a function that routes it again. */
  readonly #held = new Map<Socket, () => void>()
  readonly #served = new Set<Socket>()
  /** `--host-whitelist` binds only browsers on these. */
  readonly #ofMetricsUrls = new WeakSet<object>()
  readonly #browsers: BrowserGuard
  readonly #http1: ReturnType<typeof createHttpServer>
  #http2: GrpcServer | undefined

  constructor(parts: ProbeServerParts) {
    this.#parts = parts
    this.#browsers = new BrowserGuard(parts.config, () => this.#knownMembers())
    this.#http1 = createHttpServer((request, response) => {
      // The next request may be one that has to wait.
      response.setHeader('Connection', 'close')
      this.#handle(request, response)
    }, parts)
  }

  /** Why a request is rejected. */
  get reason(): string {
    return REASONS[this.#parts.report().phase] ?? NOT_JOINED
  }

  /** @param route called by `reroute` if the connection is still unanswered, with none of its bytes consumed */
  take(listener: Listener, socket: Socket, mayWait: boolean, route: () => void): void {
    let seen = Buffer.alloc(0)
    let timer: Timer | undefined
    const destroy = (): void => void socket.destroy()
    const closeAfter = (delayMs: number): void => {
      timer?.cancel()
      if (!mayWait) timer = this.#parts.clock.setTimer(delayMs, destroy)
    }
    const stopReading = (): void => {
      timer?.cancel()
      socket.pause().off('data', onData).off('end', destroy)
      if (seen.length > 0 && !socket.destroyed) socket.unshift(seen)
      seen = Buffer.alloc(0)
    }
    const release = (): void => {
      stopReading()
      this.#held.delete(socket.off('close', release))
    }
    const onData = (chunk: Buffer): void => {
      seen = unpooledConcat([seen, chunk])
      const { protocol, path } = peekRequest(seen)
      if (protocol === 'tls' && listener.alsoTls && !isTls(socket)) {
        release()
        listener.startTls(socket)
      } else if (path === undefined && seen.length < PEEK_BYTES_MAX) {
        if (protocol === 'http2') closeAfter(HTTP2_TIMEOUT_MS)
      } else if (PROBE.test(path ?? '') || (!mayWait && protocol !== 'grpc')) {
        release()
        this.#serve(listener, socket, protocol === 'http2')
      } else if (!mayWait) destroy()
      // Only a socket that is being read shows that its client has given up.
      else if (seen.length >= PEEK_BYTES_MAX) stopReading()
    }
    if (socket.destroyed) return
    if (this.#parts.config.listenMetricsUrls.includes(listener.url)) this.#ofMetricsUrls.add(socket)
    closeAfter(REQUEST_TIMEOUT_MS)
    this.#held.set(socket, () => {
      release()
      route()
      socket.resume()
    })
    socket.on('error', destroy).on('end', destroy).on('close', release).on('data', onData)
  }

  reroute(): void {
    for (const route of Array.from(this.#held.values())) route()
  }

  /** Sends the probes that keep their connections to the member's own servers. */
  closeConnections(): void {
    void this.#http2?.close(REQUEST_TIMEOUT_MS)
    this.#http2 = undefined
  }

  close(): void {
    this.closeConnections()
    this.#http1.close()
    for (const socket of [...this.#held.keys(), ...this.#served]) socket.destroy()
  }

  #serve({ network }: Listener, socket: Socket, isHttp2: boolean): void {
    const { clock, barrier } = this.#parts
    this.#served.add(socket.on('close', () => this.#served.delete(socket)))
    if (!isHttp2) return serveByNode(this.#http1, socket)
    const onRequest = http2Handler(this.#handle, new HttpDate(clock), barrier)
    const budget = new MemoryBudget(Infinity, Infinity, network.clock)
    this.#http2 ??= new GrpcServer({ services: new Map(), budget, barrier, onRequest })
    this.#http2.handle(socket)
    socket.resume()
  }

  /** Until the membership is known, the flags stand in for it. The other members probably use the same client port. */
  #knownMembers(): MemberUrls[] {
    const { advertiseClientUrls, initialCluster } = this.#parts.config
    const configured = {
      clientUrls: advertiseClientUrls.map(({ text }) => text),
      // A member with data ignores this flag, so it may be malformed.
      peerUrls: initialCluster.match(/https?:\/\/[^,]+/g) ?? [],
    }
    return [configured, ...(this.#parts.report().member?.cluster.members() ?? [])]
  }

  readonly #handle: HttpHandler = (request, response) =>
    this.#parts.barrier.watch(this.#respond(request, response), () => sendInternalError(response))

  async #respond(request: HttpRequest, response: StreamedResponse): Promise<void> {
    const { metrics, scheduler } = this.#parts
    const browsers = this.#browsers
    if (browsers.rejects(request, response)) return
    const [, name] = targetOf(request).pathname.split('/')
    // A restart would not help.
    if (name === 'livez') return sendOk(response, 'text/plain; charset=utf-8', 'ok\n')
    if (!this.#ofMetricsUrls.has(request.socket) && browsers.rejectsUnlistedHost(request, response)) return
    browsers.addCorsHeaders(request, response)
    if (name === 'metrics') return sendMetrics(request, response, await metrics.render(scheduler))
    if (name === 'ui') response.setHeader('Refresh', '2')
    const detail = name === 'readyz' || name === 'ui' ? phaseLine(this.#parts.report().describe()) : ''
    sendError(response, 503, detail + this.reason)
  }
}
