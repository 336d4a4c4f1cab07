import { type Server, type Socket, createServer } from 'node:net'
import { type EndpointUrl, isSecure, isUnix, socketPath, withHost } from '../config/index.ts'
import {
  type CurrentTls,
  type RejectedClient,
  TlsGate,
  type TlsHelpers,
  type TlsOutcome,
} from './tls-gate.ts'

/** Number of connections that the system holds until this process accepts them. */
const BACKLOG = 4096

/** Idle time after which the system checks whether the other end still exists. */
const KEEPALIVE_MS = 30_000

/** The error for an address that cannot be bound, with Go's text. */
function bindError(url: EndpointUrl, error: NodeJS.ErrnoException): Error {
  const reasons: Readonly<Record<string, string>> = {
    EADDRINUSE: 'bind: address already in use',
    EADDRNOTAVAIL: 'bind: cannot assign requested address',
    EACCES: 'bind: permission denied',
    ENOTFOUND: 'no such host',
  }
  const reason = reasons[error.code ?? ''] ?? error.message
  const where = isUnix(url) ? `unix ${socketPath(url)}` : `tcp ${url.host}`
  return new Error(`listen ${where}: ${reason}`, { cause: error })
}

export interface ListenerOptions {
  /** Whether an http address also accepts TLS. Default: false. */
  readonly alsoTls?: boolean
  /** Do the TLS of https and unixs. Default: this process does. */
  readonly helpers?: TlsHelpers | undefined
}

/**
 * A bound address that holds its connections until `serve` is called. A member binds its addresses before it is ready, so that
 * early clients wait instead of being refused.
 */
export class Listener {
  readonly url: EndpointUrl
  /** Whether an http address also accepts TLS. */
  readonly alsoTls: boolean
  readonly #server: Server
  readonly #tls: Pick<TlsGate, 'take'> | undefined
  /** Called for connections that are refused because of TLS, with Go's text. */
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
    // Of a connection that another process gets, this one must not read anything.
    const isRelayed = helpers !== undefined && isSecure(url)
    this.#server = createServer({
      // A client of HTTP/1.1 may close its side before it has the answer.
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEPALIVE_MS,
      pauseOnConnect: isRelayed,
    })
    if (tls !== undefined && isRelayed) this.#tls = helpers.gate(tls, outcome)
    else if (tls !== undefined && (isSecure(url) || alsoTls)) this.#tls = new TlsGate(tls, outcome)
    this.#server.on('connection', (socket) => {
      this.onArrived()
      if (isSecure(url)) this.startTls(socket)
      else this.#accept(socket)
    })
  }

  /**
   * Binds `url`.
   *
   * @param tls certificate and verification, looked up for each new connection; required for https and unixs
   * @throws Error with etcd's text: `listen tcp HOST:PORT: bind: address already in use`
   */
  static async open(url: EndpointUrl, tls?: CurrentTls, options: ListenerOptions = {}): Promise<Listener> {
    if ((isSecure(url) || options.alsoTls) && tls === undefined) {
      throw new Error(`TLS key/cert must be provided for client url ${url.text} with HTTPS scheme`)
    }
    const listener = new Listener(url, tls, options)
    const server = listener.#server
    await new Promise<void>((resolve, reject) => {
      server.once('error', (error) => reject(bindError(url, error)))
      if (isUnix(url)) server.listen({ path: socketPath(url), backlog: BACKLOG }, resolve)
      else server.listen({ host: url.hostname, port: url.port, backlog: BACKLOG }, resolve)
    })
    return listener
  }

  /** Takes a connection that begins with a TLS handshake, and serves its content. */
  startTls(socket: Socket): void {
    this.#tls?.take(socket)
  }

  /** The bound `HOST:PORT`, with the real port instead of port 0. */
  get address(): string {
    const address = this.#server.address()
    return typeof address === 'object' && address !== null
      ? `${this.url.hostname}:${address.port}`
      : socketPath(this.url)
  }

  /** The URL as bound, with the port that the system chose for port 0. */
  get boundUrl(): EndpointUrl {
    const address = this.#server.address()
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
    this.#server.close()
    for (const socket of this.#waiting) socket.destroy()
    this.#waiting = []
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
