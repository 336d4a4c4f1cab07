import { Agent, type ClientRequest, request as httpRequest } from 'node:http'
import type { Socket } from 'node:net'
import { type Clock, systemClock } from '@etcd-ts/platform'
import { readBody } from '../../api/http/whole-body.ts'
import { Backoff } from './backoff.ts'
import { Deadline } from './deadline.ts'
import { saysBadCertificate } from './dial-error.ts'
import {
  type DialLimits,
  HANDSHAKE_TIMEOUT_MS,
  type PeerAddress,
  type PeerTls,
  dialPeer,
  splitPeerUrl,
} from './peer-address.ts'
import type { PeerHttp, PeerRequest, PeerResponse } from '../../consensus/membership/peer-http.ts'
import { KEPT_IDLE_MS } from './pipeline.ts'

const RESPONSE_BYTES_MAX = 16 * 1024 * 1024
/** Pool size per URL. Further concurrent requests queue, so it has to allow for slow responses. */
const POOLED_CONNECTIONS_MAX = 512
const POOLED_URLS_MAX = 64
/** Dial timeout of a pooled connection. The request that opens it may time out sooner. */
const DIAL_TIMEOUT_MS = 5000
/** How long a pooled connection outlives error responses, so that a burst of them does not cost a TLS handshake each. */
const REDIAL_AFTER_MS = 2000

/** Implements `PeerHttp` with one-off or pooled connections. */
export function systemPeerHttp(
  tls: PeerTls | undefined,
  clock: Clock = systemClock,
  dialled?: DialLimits['dialled'],
  network?: DialLimits['network'],
): PeerHttp {
  const dial = (address: PeerAddress, timeoutMs: number): Socket => {
    // A request may allow minutes for its response. A look-up that hangs must not take those.
    const ms = Math.min(timeoutMs, HANDSHAKE_TIMEOUT_MS)
    return dialPeer(address, tls, { connectTimeoutMs: ms, handshakeTimeoutMs: ms, dialled, network }, clock)
  }
  const pool = new ConnectionPool(dial, clock)
  return { request: (request) => exchange(request, dial, pool, clock) }
}

type Dial = (address: PeerAddress, timeoutMs: number) => Socket

interface Target {
  readonly address: PeerAddress
  readonly path: string
  readonly agent?: Agent
  /** Thousands of lease renewals may be retried concurrently. Without backoff, each would open a connection. */
  readonly backoff?: Backoff
}

class ConnectionPool {
  readonly #targets = new Map<string, Target>()
  readonly #dialledMs = new WeakMap<Socket, number>()
  readonly #dial: Dial
  readonly #clock: Clock

  constructor(dial: Dial, clock: Clock) {
    this.#dial = dial
    this.#clock = clock
  }

  targetOf(url: string): Target | undefined {
    return this.#targets.get(url) ?? this.#add(url)
  }

  isDueForRedial(socket: Socket): boolean {
    return this.#clock.monotonicMs() - (this.#dialledMs.get(socket) ?? Infinity) >= REDIAL_AFTER_MS
  }

  #connect(address: PeerAddress): Socket {
    const socket = this.#dial(address, DIAL_TIMEOUT_MS)
    this.#dialledMs.set(socket, this.#clock.monotonicMs())
    return socket
  }

  #add(url: string): Target | undefined {
    const split = splitPeerUrl(url)
    if (split === undefined) return undefined
    const [oldest] = this.#targets
    if (oldest !== undefined && this.#targets.size >= POOLED_URLS_MAX) {
      this.#targets.delete(oldest[0])
      oldest[1].agent?.destroy()
    }
    const agent = new Agent({ keepAlive: true, maxSockets: POOLED_CONNECTIONS_MAX, timeout: KEPT_IDLE_MS })
    // A request with an agent ignores its own `createConnection`, so the agent has to dial.
    Object.assign(agent, { createConnection: () => this.#connect(split.address) })
    const target = { ...split, agent, backoff: new Backoff(this.#clock) }
    this.#targets.set(url, target)
    return target
  }
}

function exchange(
  request: PeerRequest,
  dial: Dial,
  pool: ConnectionPool,
  clock: Clock,
): Promise<PeerResponse> {
  const { url, method = 'GET', headers = {}, body, timeoutMs, keepsConnection = false } = request
  const { responseBytesMax = RESPONSE_BYTES_MAX } = request
  const target: Target | undefined = keepsConnection ? pool.targetOf(url) : splitPeerUrl(url)
  if (target === undefined) return Promise.reject(new Error(`invalid peer URL: ${url}`))
  const { address, path, agent, backoff } = target
  if (backoff !== undefined && backoff.waitMs > 0)
    return Promise.reject(new Error(`${method} ${url}: not sent, backing off after failed requests`))
  backoff?.attempt()
  return new Promise((resolve, reject) => {
    const outgoing: ClientRequest = httpRequest({
      method,
      signal: request.signal,
      path: path === '' ? '/' : path,
      headers: { Host: address.authority, ...headers },
      ...(agent === undefined ? { createConnection: () => dial(address, timeoutMs) } : { agent }),
    })
    const deadline = new Deadline(clock, timeoutMs, () => {
      outgoing.destroy(new Error(`${method} ${url}: no response within ${timeoutMs} ms`))
    })
    // A retry starts from nothing, so an exchange that is merely slow would never complete.
    const onProgress = (): void => deadline.renew()
    outgoing.once('socket', (socket) => {
      if (socket.connecting) socket.once('connect', onProgress).once('secureConnect', onProgress)
    })
    const fail = (error: Error): void => {
      deadline.cancel()
      outgoing.destroy()
      backoff?.failed(error)
      reject(error)
    }
    outgoing.once('error', fail)
    outgoing.once('response', (response) => {
      onProgress()
      response.on('data', onProgress)
      // The name may have led to another member. Only a new connection looks it up again, and retries never let this one idle.
      if (response.statusCode !== 200 && pool.isDueForRedial(response.socket))
        outgoing.shouldKeepAlive = false
      readBody(response, responseBytesMax)
        .then((responseBody) => {
          deadline.cancel()
          if (!keepsConnection) outgoing.destroy()
          // Check the status first, so that the headers of ordinary responses are never parsed.
          if (response.statusCode === 401 && saysBadCertificate(response.headers)) backoff?.failed()
          else backoff?.reset()
          resolve({
            status: response.statusCode ?? 0,
            get headers() {
              return singleHeaders(response.headers)
            },
            body: responseBody,
          })
        })
        .catch(fail)
    })
    // etcd expects `Content-Length: 0` for an empty body.
    if (body !== undefined || method !== 'GET') outgoing.setHeader('Content-Length', body?.length ?? 0)
    outgoing.end(body)
  })
}

function singleHeaders(
  headers: Readonly<Record<string, string | string[] | undefined>>,
): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, Array.isArray(value) ? value.join(', ') : value]),
  )
}
