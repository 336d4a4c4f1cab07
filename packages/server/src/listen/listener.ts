import { type Server, type Socket, createServer } from 'node:net'
import { type EndpointUrl, isSecure, isUnix, socketPath, withHost } from '../config/index.ts'
import { bind } from './bind.ts'
import type { ConnectionLimit } from './connection-limit.ts'
import {
  type CurrentTls,
  type RejectedClient,
  TlsGate,
  type TlsHelpers,
  type TlsOutcome,
} from './tls-gate.ts'

/** Idle time after which the system checks whether the other end still exists. */
export const KEEPALIVE_MS = 30_000

export interface ListenerOptions {
  /** Whether an http address also accepts TLS. Default: false. */
  readonly alsoTls?: boolean
  /** Do the TLS of https and unixs. Default: this process does. */
  readonly helpers?: TlsHelpers | undefined
  /** The URLs that the same program listens on; a host name or wildcard leaves their addresses to them. Default: none. */
  readonly others?: readonly EndpointUrl[]
  /** Connections beyond it are closed at once. Those that `helpers` take do not count. Default: none. */
  readonly limit?: ConnectionLimit
}

/**
 * A bound address that holds its connections until `serve` is called. A member binds its addresses before it is ready, so that
 * early clients wait instead of being refused.
 */
export class Listener {
  readonly url: EndpointUrl
  /** Whether an http address also accepts TLS. */
  readonly alsoTls: boolean
  /** One for each address of the URL's host, all with the same port. */
  #servers: readonly Server[] = []
  readonly #tls: Pick<TlsGate, 'take'> | undefined
  /** Called for connections that are refused: because of TLS, with Go's text, or because of `limit`. */
  onRejected: (error: string, client: RejectedClient) => void = () => undefined
  /** Called when a connection has come, whether or not it will be accepted. */
  onArrived: () => void = () => undefined
  /** Called with each connection that is accepted. */
  onAccepted: (socket: Socket) => void = () => undefined
  #waiting: Socket[] = []
  #serve: ((socket: Socket) => void) | undefined

  private constructor(
    url: EndpointUrl,
    tls: CurrentTls | undefined,
    { alsoTls = false, helpers }: ListenerOptions,
  ) {
    this.url = url
    this.alsoTls = alsoTls
    const outcome: TlsOutcome = {
      accepted: (socket) => this.#accept(socket),
      rejected: (error, client) => this.onRejected(error, client),
    }
    if (tls !== undefined && helpers !== undefined && isSecure(url)) this.#tls = helpers.gate(tls, outcome)
    else if (tls !== undefined && (isSecure(url) || alsoTls)) this.#tls = new TlsGate(tls, outcome)
  }

  /**
   * Binds `url`; a host name at all of its addresses.
   *
   * @param tls certificate and verification, looked up for each new connection; required for https and unixs
   * @throws Error with etcd's text: `listen tcp HOST:PORT: bind: address already in use`
   */
  static async open(url: EndpointUrl, tls?: CurrentTls, options: ListenerOptions = {}): Promise<Listener> {
    if ((isSecure(url) || options.alsoTls) && tls === undefined) {
      throw new Error(`TLS key/cert must be provided for client url ${url.text} with HTTPS scheme`)
    }
    const listener = new Listener(url, tls, options)
    const isRelayed = options.helpers !== undefined && isSecure(url)
    listener.#servers = await bind(
      url,
      () => listener.#createServer(isRelayed, isRelayed ? undefined : options.limit),
      options.others,
    )
    return listener
  }

  /** Takes a connection that begins with a TLS handshake, and serves its content. */
  startTls(socket: Socket): void {
    this.#tls?.take(socket)
  }

  /** The bound `HOST:PORT`, with the real port instead of port 0. */
  get address(): string {
    return isUnix(this.url) ? socketPath(this.url) : this.boundUrl.host
  }

  /** The URL as bound, with the port that the system chose for port 0. */
  get boundUrl(): EndpointUrl {
    const address = this.#servers[0]?.address()
    if (isUnix(this.url) || this.url.port !== 0 || typeof address !== 'object' || address === null)
      return this.url
    const { hostname } = this.url
    return withHost(this.url, `${hostname.includes(':') ? `[${hostname}]` : hostname}:${address.port}`)
  }

  /** Passes all waiting and future connections to `serve`. */
  serve(handle: (socket: Socket) => void): void {
    this.#serve = handle
    for (const socket of this.#waiting) handle(socket)
    this.#waiting = []
  }

  /** Stops accepting connections. Connections that `serve` has received stay open. */
  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#waiting) socket.destroy()
    this.#waiting = []
  }

  #createServer(isRelayed: boolean, limit: ConnectionLimit | undefined): Server {
    const options = {
      // A client of HTTP/1.1 may close its side before it has the answer.
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEPALIVE_MS,
      // Of a connection that another process gets, this one must not read anything.
      pauseOnConnect: isRelayed,
    }
    return createServer(options, (socket) => {
      this.onArrived()
      const reason = limit?.admit(socket)
      if (reason !== undefined) {
        this.onRejected(reason, socket)
        socket.destroy()
      } else if (isSecure(this.url)) this.startTls(socket)
      else this.#accept(socket)
    })
  }

  #accept(socket: Socket): void {
    this.onAccepted(socket)
    if (this.#serve !== undefined) {
      this.#serve(socket)
      return
    }
    socket.on('error', () => socket.destroy())
    this.#waiting.push(socket)
  }
}
