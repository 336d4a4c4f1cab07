/**
 * The browser transport. It uses the JSON gateway: `fetch` for reads, and WebSockets for writes and streams. Requests
 * stay with one member until it fails or the health checks leave it, then fail over to the next.
 */
import { errorReason, etcdserverpb, withoutEndpointPassword } from '@etcd-ts/api'
import {
  type CallOptions,
  Code,
  GrpcError,
  type Metadata,
  MetadataList,
  type StreamListener,
  type Transport,
  type TransportStream,
} from '@etcd-ts/grpc/call'
import { type Clock, TIMER_MS_MAX } from '../core/clock.ts'
import { withAnySignal } from '../core/async.ts'
import type { Log } from '../core/log.ts'
import type { EndpointProblem, UnavailableEndpoint } from '../core/sockets/endpoint-problem.ts'
import { HealthChecks } from '../core/sockets/health-checks.ts'
import { type CheckedCall, Health, type Report, reportOf } from '../core/sockets/health.ts'
import { errorIn, GatewayMethod } from './gateway-method.ts'
import { OPEN_TIMEOUT_MS, newSocket, obtainCookies, opens, postHeaders, probe } from './open-socket.ts'
import { WebConnection } from './web-connection.ts'
import { WebStream } from './web-stream.ts'
import { WriteSockets } from './write-sockets.ts'

export interface WebTransportOptions {
  readonly clock: Clock
  readonly log: Log
  /** Called with the new endpoint after a failover. */
  readonly onEndpoint?: ((endpoint: string) => void) | undefined
}

interface Member {
  readonly connection: WebConnection
  readonly health: Health
  readonly writes: WriteSockets
  /** Whether the handshake of its latest stream has failed. */
  needsProbe: boolean
}

/** Returned when no member accepted the WebSocket. The listener receives the error. */
const NO_STREAM: TransportStream = {
  write: () => true,
  halfClose: () => undefined,
  cancel: () => undefined,
  pause: () => undefined,
}

export class WebTransport implements Transport {
  readonly #endpoints: string[] = []
  readonly #options: WebTransportOptions
  readonly #closing = new AbortController()
  /** Why the latest request to an endpoint failed, if the endpoint was the cause. */
  readonly #problems = new Map<string, EndpointProblem>()
  readonly #healthChecks: HealthChecks
  #members = new Map<string, Member>()
  /** That of the latest call, for the checks. */
  #token: string | undefined
  #endpoint = ''
  /** Aborted on failover to close the streams to the previous member, because a browser does not detect a dead host. */
  #leaving = new AbortController()

  /** @throws the same errors as `setEndpoints` */
  constructor(endpoints: readonly string[], options: WebTransportOptions) {
    this.#options = options
    this.#healthChecks = new HealthChecks({
      clock: options.clock,
      members: () => Array.from(this.#members.values(), ({ health }) => health),
      onLeave: (health) => {
        if (health === this.#members.get(this.#endpoint)!.health) this.#leave(this.#endpoint)
      },
    })
    this.setEndpoints(endpoints)
  }

  get endpoints(): readonly string[] {
    return this.#endpoints
  }

  /** The endpoint that currently receives the requests. */
  get endpoint(): string {
    return this.#endpoint
  }

  /** The endpoints that were unable to serve their latest request. */
  unavailableEndpoints(): UnavailableEndpoint[] {
    return Array.from(this.#problems, ([endpoint, problem]) => ({ endpoint, ...problem }))
  }

  /**
   * Replaces the list of endpoints. The current endpoint stays in use if it is listed.
   *
   * @throws Error if the list is empty; TypeError if an endpoint is not a URL
   */
  setEndpoints(given: readonly string[]): void {
    const endpoints = given.map(withoutEndpointPassword)
    const [first] = endpoints
    if (first === undefined) throw new Error('etcdclient: no available endpoints')
    const bad = endpoints.find((endpoint) => !/^https?:\/\/[^/]/.test(endpoint) || !URL.canParse(endpoint))
    if (bad !== undefined)
      throw new TypeError(`${JSON.stringify(bad)} is not a valid member URL; example: https://10.0.0.1:2379`)
    this.#endpoints.splice(0, Infinity, ...endpoints)
    this.#members = new Map(endpoints.map((each) => [each, this.#members.get(each) ?? this.#newMember(each)]))
    for (const known of this.#problems.keys()) if (!endpoints.includes(known)) this.#problems.delete(known)
    if (!endpoints.includes(this.#endpoint)) this.#endpoint = first
  }

  async unary(path: string, request: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    const { metadata, deadlineMs = Infinity, signal } = options
    const method = GatewayMethod.at(path)
    const endpoint = this.#endpoint
    const late = new AbortController()
    const timer =
      deadlineMs > TIMER_MS_MAX ? undefined : this.#options.clock.setTimer(deadlineMs, () => late.abort())
    const connection = this.#use(options)
    const givenUp = new AbortController()
    const call: CheckedCall = {
      options,
      awaitsResponse: true,
      giveUp: ({ code, message }) =>
        givenUp.abort(
          new GrpcError(code, message, {
            authority: connection.authority,
            unprocessed: options.movable === true,
          }),
        ),
    }
    const member = this.#members.get(endpoint)!
    const mayRepeat = options.movable === true || path === etcdserverpb.MaintenanceService.Defragment.path
    const writes = !mayRepeat && member.writes.mayBeSupported ? member.writes : undefined
    const calls = writes === undefined ? connection.fetches : connection.streams
    calls.add(call)
    try {
      const response = await withAnySignal(
        [signal, late.signal, givenUp.signal, this.#closing.signal],
        async (signal) => {
          const sent = { endpoint, method, body: method.requestText(request), metadata, signal }
          return writes === undefined ? post(sent) : write(writes, sent)
        },
      )
      connection.bytesRead++
      this.#problems.delete(endpoint)
      return response
    } catch (error) {
      this.#throwIfEnded(signal)
      givenUp.signal.throwIfAborted()
      if (!late.signal.aborted && error instanceof GrpcError) this.#record(endpoint, error)
      const authority = authorityOf(endpoint)
      const failure = late.signal.aborted
        ? new GrpcError(Code.DeadlineExceeded, 'context deadline exceeded', { authority })
        : error
      if (late.signal.aborted || (error instanceof GrpcError && error.code === Code.Unavailable))
        this.#leave(endpoint)
      throw failure
    } finally {
      timer?.cancel()
      calls.delete(call)
    }
  }

  async stream(path: string, listener: StreamListener, options: CallOptions = {}): Promise<TransportStream> {
    const { metadata, signal } = options
    const method = GatewayMethod.at(path)
    const token = metadata?.get('token')
    for (let left = this.#endpoints.length; left > 0; left--) {
      const endpoint = this.#endpoint
      const [url, member] = [urlOf(endpoint, method, metadata), this.#members.get(endpoint)!]
      const signals = [signal, this.#closing.signal, this.#leaving.signal]
      const connection = this.#use(options)
      const onLost = (): void => this.#leave(endpoint)
      const call = { options, awaitsResponse: true, giveUp: onLost }
      connection.streams.add(call)
      const socket = await withAnySignal(signals, (signal) => this.#openStream(member, url, token, signal))
      connection.streams.delete(call)
      this.#throwIfEnded(signal)
      if (socket !== undefined)
        return new WebStream(socket, listener, { method, connection, call: options, signals, onLost })
      onLost()
    }
    const authority = authorityOf(this.#endpoint)
    queueMicrotask(() =>
      listener.onEnd(new GrpcError(Code.Unavailable, 'no member can be reached', { authority })),
    )
    return NO_STREAM
  }

  /** Cancels all calls and streams. */
  close(): void {
    this.#closing.abort()
    this.#healthChecks.stop()
  }

  async #openStream(
    member: Member,
    url: string,
    token: string | undefined,
    signal: AbortSignal,
  ): Promise<WebSocket | undefined> {
    const { clock } = this.#options
    if (member.needsProbe && (await probe(url, token, signal, clock).catch(() => undefined)) === undefined)
      return undefined
    const retryUntilMs = clock.monotonicMs() + OPEN_TIMEOUT_MS / 2
    let socket = newSocket(url, token)
    let isOpen = await opens(socket, signal, clock)
    if (!isOpen && clock.monotonicMs() < retryUntilMs && (await obtainCookies(url, token, signal, clock))) {
      socket = newSocket(url, token)
      isOpen = await opens(socket, signal, clock)
    }
    member.needsProbe = !isOpen && !signal.aborted
    return isOpen ? socket : undefined
  }

  #newMember(endpoint: string): Member {
    const { clock, log } = this.#options
    const connection = new WebConnection(authorityOf(endpoint))
    const onUnsupported = (): void =>
      log.warn(
        `${connection.authority} accepts no writes over WebSockets, so a browser may repeat a write when a connection breaks`,
      )
    const writes = new WriteSockets({ clock, closing: this.#closing.signal, onUnsupported })
    return {
      connection,
      health: new Health(connection, () => this.#check(endpoint)),
      writes,
      needsProbe: false,
    }
  }

  /** Returns the current member's connection for a new call. */
  #use({ metadata }: CallOptions): WebConnection {
    this.#token = metadata?.get('token') ?? this.#token
    if (this.#members.size > 1 && !this.#closing.signal.aborted) this.#healthChecks.start()
    return this.#members.get(this.#endpoint)!.connection
  }

  /** The gateway has no gRPC health check, and `/health` waits for the cluster. A member lists the members from memory. */
  async #check(endpoint: string): Promise<Report | undefined> {
    const method = GatewayMethod.at(etcdserverpb.ClusterService.MemberList.path)
    const token = this.#token
    const metadata = MetadataList.from({ hasleader: 'true', ...(token !== undefined && { token }) })
    try {
      await withAnySignal([this.#closing.signal], (signal) =>
        post({ endpoint, method, body: '{}', metadata, signal }),
      )
      return 'serving'
    } catch (error) {
      return error instanceof GrpcError && error.cause === undefined ? reportOf(error) : undefined
    }
  }

  #record(endpoint: string, { message, cause }: GrpcError): void {
    if (cause !== undefined) this.#problems.set(endpoint, { kind: 'unreachable' })
    else if (errorReason(message) === 'noLeader') this.#problems.set(endpoint, { kind: 'noLeader' })
    else this.#problems.delete(endpoint)
  }

  #throwIfEnded(signal: AbortSignal | undefined): void {
    if (signal?.aborted === true) throw new GrpcError(Code.Cancelled, 'context canceled')
    // The same message as the socket transport's, so that callers do not retry.
    if (this.#closing.signal.aborted)
      throw new GrpcError(Code.Cancelled, 'grpc: the client connection is closing', { unprocessed: true })
  }

  /** Fails over from `endpoint` to the next of the healthiest, unless a concurrent call already has. */
  #leave(endpoint: string): void {
    if (endpoint !== this.#endpoint || this.#endpoints.length < 2) return
    const at = this.#endpoints.indexOf(endpoint)
    const others = [...this.#endpoints.slice(at + 1), ...this.#endpoints.slice(0, at)]
    const penaltyOf = (other: string): number => this.#members.get(other)!.health.penalty
    this.#endpoint = others.reduce((best, other) => (penaltyOf(other) < penaltyOf(best) ? other : best))
    this.#leaving.abort()
    this.#leaving = new AbortController()
    this.#options.onEndpoint?.(this.#endpoint)
  }
}

interface UnaryRequest {
  readonly endpoint: string
  readonly method: GatewayMethod
  readonly body: string
  readonly metadata: Metadata | undefined
  readonly signal: AbortSignal
}

async function write(sockets: WriteSockets, request: UnaryRequest): Promise<Uint8Array> {
  const { endpoint, method, body, metadata, signal } = request
  const authority = authorityOf(endpoint)
  const text = await sockets
    .send(urlOf(endpoint, method, metadata), metadata?.get('token'), body, signal)
    .catch((cause: unknown) => Promise.reject(unreachable(authority, cause)))
  if (text !== undefined) return method.responseIn(text) ?? Promise.reject(errorIn(text, authority))
  // The member has not received the request.
  const response = await post(request)
  sockets.fetched()
  return response
}

async function post({ endpoint, method, body, metadata, signal }: UnaryRequest): Promise<Uint8Array> {
  const authority = authorityOf(endpoint)
  const headers = postHeaders(endpoint, metadata?.get('token'))
  let response: Response
  let text: string
  try {
    response = await fetch(urlOf(endpoint, method, metadata), { method: 'POST', headers, body, signal })
    text = await response.text()
  } catch (cause) {
    throw unreachable(authority, cause)
  }
  const message = response.ok ? method.responseIn(text) : undefined
  if (message === undefined) throw errorIn(text, authority, response.status)
  return message
}

/** Browsers hide the cause of a network error from scripts. */
function unreachable(authority: string, cause: unknown): GrpcError {
  return new GrpcError(Code.Unavailable, `${authority} cannot be reached`, { authority, cause })
}

/** `hasleader` travels in the query instead of a header, because browsers cannot set headers on a WebSocket. */
function urlOf(endpoint: string, { target }: GatewayMethod, metadata: Metadata | undefined): string {
  return `${endpoint.replace(/\/+$/, '')}${target}${metadata?.get('hasleader') === undefined ? '' : '?hasleader=true'}`
}

function authorityOf(endpoint: string): string {
  return new URL(endpoint).host
}
