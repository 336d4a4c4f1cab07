import type { Server, Socket } from 'node:net'
import type { MemoryBudget } from '@etcd-ts/grpc'
import { type Barrier, type Network, systemNetwork } from '@etcd-ts/platform'
import { type EndpointUrl, isSecure, isUnix, socketPath, withHost } from '../../common/config/index.ts'
import { bind } from './bind.ts'
import type { ConnectionLimit } from './connection-limit.ts'
import type { CurrentTls } from './tls.ts'
import { type RejectedClient, TlsGate, type TlsOutcome } from './tls-gate.ts'

/** Idle time before the first TCP keepalive probe. */
export const KEEPALIVE_MS = 30_000

/** The buffers and the state of a TLS connection. */
const TLS_BYTES = 48 * 1024

/** Peers give up and dial again, which a socket that is not read does not show. */
const WAITING_MAX = 128

export interface ListenerOptions {
  /** Whether an http address also accepts TLS. Default: false. */
  readonly alsoTls?: boolean
  /** The other listen URLs of this member; see `bind`. Default: none. */
  readonly others?: readonly EndpointUrl[]
  /** Default: false. */
  readonly reusePort?: boolean
  /** Connections over the limit are closed immediately. Default: no limit. */
  readonly limit?: ConnectionLimit
  readonly network?: Network
}

/**
 * A bound address that queues connections until `serve` is called. A member binds before it is ready, so that early
 * clients wait instead of getting "connection refused".
 */
export class Listener {
  readonly url: EndpointUrl
  readonly alsoTls: boolean
  /** Undefined if it accepts no TLS. */
  readonly tls: CurrentTls | undefined
  readonly network: Network
  /** One server per address of the URL's host, all on the same port. */
  #servers: readonly Server[] = []
  readonly #gate: TlsGate | undefined
  /** Called when a connection fails TLS, with Go's error message, or exceeds the connection limit. */
  onRejected: (error: string, client: RejectedClient) => void = () => undefined
  /** Called for every incoming connection, before it is accepted or rejected. */
  onArrived: () => void = () => undefined
  /** Called for each accepted connection, after the TLS handshake if there is one. */
  onAccepted: (socket: Socket) => void = () => undefined
  /** Guards every event of every connection. Set it before `serve`. */
  barrier: Barrier | undefined
  /** Is charged with TLS connections from their handshake on. */
  budget: MemoryBudget | undefined
  #waiting: Socket[] = []
  #serve: ((socket: Socket) => void) | undefined

  private constructor(url: EndpointUrl, tls: CurrentTls | undefined, options: ListenerOptions) {
    const { alsoTls = false, network = systemNetwork } = options
    this.network = network
    this.url = url
    this.alsoTls = alsoTls
    const outcome: TlsOutcome = {
      accepted: (socket) => this.#accept(socket),
      rejected: (error, client) => this.onRejected(error, client),
    }
    this.tls = isSecure(url) || alsoTls ? tls : undefined
    this.#gate = this.tls && new TlsGate(this.tls, outcome)
  }

  /**
   * Binds `url`. A hostname is bound on all of its addresses.
   *
   * @param tls read again for each connection; required for https and unixs
   * @throws Error with etcd's message: `listen tcp HOST:PORT: bind: address already in use`
   */
  static async open(url: EndpointUrl, tls?: CurrentTls, options: ListenerOptions = {}): Promise<Listener> {
    if ((isSecure(url) || options.alsoTls) && tls === undefined) {
      throw new Error(
        `TLS key/cert (--cert-file, --key-file) must be provided for url ${url.text} with HTTPS scheme`,
      )
    }
    const listener = new Listener(url, tls, options)
    listener.#servers = await bind(
      url,
      () => listener.#createServer(options.limit),
      options.others,
      options.reusePort,
    )
    return listener
  }

  /** Performs the TLS handshake on a raw connection, then serves the decrypted stream. */
  startTls(socket: Socket): void {
    this.budget?.accountOf(socket).charge(TLS_BYTES)
    this.#behindBarrier(socket, () => this.#gate?.take(socket))
  }

  #behindBarrier(socket: Socket, work: () => void): void {
    if (this.barrier === undefined) work()
    else this.barrier.run(work, () => socket.destroy())
  }

  /** The bound `HOST:PORT`, with port 0 resolved, or the socket path. */
  get address(): string {
    return isUnix(this.url) ? socketPath(this.url) : this.boundUrl.host
  }

  /** The URL with port 0 replaced by the assigned port. */
  get boundUrl(): EndpointUrl {
    const address = this.#servers[0]?.address()
    if (isUnix(this.url) || this.url.port !== 0 || typeof address !== 'object' || address === null)
      return this.url
    const { hostname } = this.url
    return withHost(this.url, `${hostname.includes(':') ? `[${hostname}]` : hostname}:${address.port}`)
  }

  /** Passes all queued and future connections to `handle`. */
  serve(handle: (socket: Socket) => void): void {
    this.#serve = (socket) => {
      this.barrier?.guardEvents(socket, () => socket.destroy())
      this.#behindBarrier(socket, () => handle(socket))
    }
    for (const socket of this.#waiting) this.#serve(socket)
    this.#waiting = []
  }

  /** Queues new connections again, until the next `serve`. */
  pause(): void {
    this.#serve = undefined
  }

  /** Stops accepting and drops queued connections. Connections already passed to the handler stay open. */
  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#waiting) socket.destroy()
    this.#waiting = []
  }

  #createServer(limit: ConnectionLimit | undefined): Server {
    const options = {
      // An HTTP/1.1 client may half-close before it has read the response.
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEPALIVE_MS,
    }
    return this.network.createServer(options, (socket) => {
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
    // Node caches the address when it is first read, and cannot read it after the client has disconnected.
    void socket.remoteAddress
    this.onAccepted(socket)
    if (this.#serve !== undefined) {
      this.#serve(socket)
      return
    }
    socket.on('error', () => socket.destroy())
    if (this.#waiting.push(socket) > WAITING_MAX) this.#waiting.shift()!.destroy()
  }
}
