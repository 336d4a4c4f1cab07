import { readFileSync } from 'node:fs'
import { type Server, type Socket, connect, createServer } from 'node:net'
import { type SecureContextOptions, connect as connectTls, createServer as createTlsServer } from 'node:tls'
import type { TlsFiles } from '../clients/grpc-client.ts'
import { PeerRequestScanner } from './peer-request-scanner.ts'
import { type Scope, freeAfter } from '../base/scope.ts'
import { resetConnection } from './reset-connection.ts'

/** How a partition behaves: connections stall, or they are reset, including new ones. */
export type Cut = 'stall' | 'reset'

/** One member as its links see it. */
export interface LinkEnd {
  readonly name: string
  /** The member id, formatted as in `X-Server-From`. */
  readonly idHex: string
  /** Where the member listens. */
  readonly port: number
}

const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true }

/**
 * The network between cluster members: a TCP proxy in front of each peer listener, which can block or delay the
 * traffic between two members in either direction.
 *
 * Both members of a pair dial each other, and both write on each connection, so a rule applies to the direction of
 * the bytes, regardless of who dialled. Blocked bytes are neither lost nor reordered. They are delivered after
 * `heal`, as after a brief outage of a real network, unless an endpoint has closed the connection.
 *
 * The dialler is identified by the first request that names it. Anonymous requests (`GET /version`, `/members`) pass
 * unless the target is partitioned from every other member.
 */
export class PeerLinks {
  readonly #ends = new Map<string, LinkEnd>()
  readonly #cuts = new Map<string, Cut>()
  readonly #delays = new Map<string, number>()
  readonly #connections = new Set<Connection>()
  readonly #tls: SecureContextOptions | undefined
  /** Called with each chunk of any connection before it is forwarded. It may change the bytes, or the rules. */
  onData: ((chunk: Buffer) => void) | undefined

  /** @param tls the members' certificate. The proxies terminate TLS with it, because they must read who is dialling */
  constructor(tls?: TlsFiles) {
    this.#tls = tls && {
      ca: readFileSync(tls.caFile),
      cert: readFileSync(tls.certFile),
      key: readFileSync(tls.keyFile),
    }
  }

  /** Opens the proxy of a member on `port`, until the end of `scope`. */
  async add(scope: Scope, end: LinkEnd, port: number): Promise<void> {
    this.#ends.set(end.name, end)
    const accept = (socket: Socket): void => {
      const connection = new Connection(socket, end, this, () => this.#connections.delete(connection))
      this.#connections.add(connection)
    }
    const server =
      this.#tls === undefined
        ? createServer(SOCKET_OPTIONS, accept)
        : createTlsServer({ ...SOCKET_OPTIONS, ...this.#tls }, accept)
    // A socket in its TLS handshake is not a Connection yet, and would keep the server from closing.
    const sockets = new Set<Socket>()
    server.on('connection', (socket: Socket) => {
      sockets.add(socket.once('close', () => sockets.delete(socket)))
    })
    await listen(server, port)
    freeAfter(scope, async () => {
      const closed = new Promise((resolve) => server.close(resolve))
      for (const connection of this.#connections) {
        if (connection.to === end) connection.destroy()
      }
      for (const socket of sockets) socket.destroy()
      await closed
    })
  }

  /** Removes a member. Its proxy then passes all traffic. */
  remove(name: string): void {
    this.#ends.delete(name)
    this.#apply()
  }

  /** Blocks the traffic from `from` to `to` until `heal`. */
  block(from: string, to: string, cut: Cut = 'stall'): void {
    this.#cuts.set(pair(from, to), cut)
    this.#apply()
  }

  /** Delays the traffic from `from` to `to` by `delayMs` until `heal`. */
  delay(from: string, to: string, delayMs: number): void {
    this.#delays.set(pair(from, to), delayMs)
  }

  /** Removes all blocks and delays, and delivers the held traffic. */
  heal(): void {
    this.#cuts.clear()
    this.#delays.clear()
    this.#apply()
  }

  /** Connects to the listener of a member. */
  dial({ port }: LinkEnd): Socket {
    const options = { ...SOCKET_OPTIONS, host: '127.0.0.1', port }
    return this.#tls === undefined ? connect(options) : connectTls({ ...options, ...this.#tls }).setNoDelay()
  }

  /** The name of the member with that id. */
  nameOf(idHex: string): string | undefined {
    for (const end of this.#ends.values()) if (end.idHex === idHex) return end.name
    return undefined
  }

  /** @param from undefined if the sender is not known */
  cutOf(from: string | undefined, to: string | undefined): Cut | undefined {
    if (from !== undefined && to !== undefined) return this.#cuts.get(pair(from, to))
    const known = from ?? to
    let cut: Cut | undefined
    for (const other of this.#ends.keys()) {
      if (other === known) continue
      cut = this.#cuts.get(pair(from ?? other, to ?? other))
      if (cut === undefined) return undefined
    }
    return cut
  }

  delayOf(from: string | undefined, to: string | undefined): number {
    return from === undefined || to === undefined ? 0 : (this.#delays.get(pair(from, to)) ?? 0)
  }

  #apply(): void {
    for (const connection of this.#connections) connection.apply()
  }
}

function pair(from: string, to: string): string {
  return `${from} ${to}`
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(port, '127.0.0.1', resolve)
  })
}

/** A proxied connection to a member: two sockets, and a pipe in each direction. */
class Connection {
  readonly to: LinkEnd
  readonly #links: PeerLinks
  readonly #dialer: Socket
  readonly #closed: () => void
  #target: Socket | undefined
  #scanner: PeerRequestScanner | undefined = new PeerRequestScanner()
  #from: string | undefined
  readonly #forward: Pipe
  #backward: Pipe | undefined

  constructor(dialer: Socket, to: LinkEnd, links: PeerLinks, closed: () => void) {
    this.#dialer = dialer
    this.to = to
    this.#links = links
    this.#closed = closed
    this.#forward = new Pipe(
      dialer,
      () => links.cutOf(this.#from, to.name) !== undefined,
      () => links.delayOf(this.#from, to.name),
    )
    dialer.on('data', (chunk: Buffer) => this.#receive(chunk))
    dialer.on('end', () => {
      // The dialler closed before completing a request, so there is nothing to forward.
      if (this.#target === undefined && this.#forward.isEmpty) this.destroy()
      else this.#forward.end()
    })
    dialer.on('error', () => {}) // 'close' follows
    dialer.on('close', () => this.#socketClosed())
  }

  /** Applies changed rules to this connection. */
  apply(): void {
    const { name } = this.to
    if (this.#links.cutOf(this.#from, name) === 'reset' || this.#links.cutOf(name, this.#from) === 'reset') {
      resetConnection(this.#dialer)
      if (this.#target !== undefined) resetConnection(this.#target)
      return
    }
    this.#connect()
    this.#forward.flush()
    this.#backward?.flush()
    this.#socketClosed()
  }

  destroy(): void {
    this.#dialer.destroy()
    this.#target?.destroy()
  }

  #receive(chunk: Buffer): void {
    this.#links.onData?.(chunk)
    if (this.#scanner === undefined) {
      this.#forward.push(chunk)
      return
    }
    const result = this.#scanner.push(chunk)
    if (result.kind === 'incomplete') return
    if (result.kind !== 'anonymous') this.#scanner = undefined
    if (result.kind === 'from') this.#from = this.#links.nameOf(result.id)
    this.#forward.push(result.bytes)
    this.apply()
  }

  /** Dials the member once there is data that the rules let through. */
  #connect(): void {
    if (this.#target !== undefined || this.#forward.isEmpty || this.#forward.isBlocked) return
    if (this.#dialer.destroyed) return
    const target = this.#links.dial(this.to)
    this.#target = target
    const backward = new Pipe(
      target,
      () => this.#links.cutOf(this.to.name, this.#from) !== undefined,
      () => this.#links.delayOf(this.to.name, this.#from),
    )
    this.#backward = backward
    target.on('data', (chunk: Buffer) => {
      this.#links.onData?.(chunk)
      backward.push(chunk)
    })
    target.on('end', () => backward.end())
    target.on('error', () => {}) // 'close' follows
    target.on('close', () => this.#socketClosed())
    backward.connect(this.#dialer)
    this.#forward.connect(target)
  }

  /** Closing one socket closes the other, except across a partition. */
  #socketClosed(): void {
    const dialerGone = this.#dialer.destroyed
    const targetGone = this.#target?.destroyed ?? dialerGone
    if (dialerGone && !targetGone && !this.#forward.isBlocked) this.#forward.finish()
    if (targetGone && !dialerGone && this.#backward?.isBlocked !== true) this.#backward?.finish()
    if (dialerGone && targetGone) this.#closed()
  }
}

const QUEUE_BYTES_MAX = 1024 * 1024

/** One direction of a connection. It preserves order, and holds the data while the direction is blocked. */
class Pipe {
  readonly #source: Socket
  readonly #blocked: () => boolean
  readonly #delayMs: () => number
  readonly #queue: { readonly chunk: Buffer; readonly dueMs: number }[] = []
  #queueBytes = 0
  #sink: Socket | undefined
  #ended = false
  #waits = false

  constructor(source: Socket, blocked: () => boolean, delayMs: () => number) {
    this.#source = source
    this.#blocked = blocked
    this.#delayMs = delayMs
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0
  }

  get isBlocked(): boolean {
    return this.#blocked()
  }

  connect(sink: Socket): void {
    this.#sink = sink
    sink.on('drain', () => this.flush())
  }

  push(chunk: Buffer): void {
    this.#queue.push({ chunk, dueMs: performance.now() + this.#delayMs() })
    this.#queueBytes += chunk.length
    this.flush()
  }

  /** The source has half-closed. The sink is half-closed after the queued data. */
  end(): void {
    this.#ended = true
    this.flush()
  }

  /** The source has closed. The sink is closed after the queued data. */
  finish(): void {
    this.#ended = true
    this.flush()
    if (this.#queue.length === 0) this.#sink?.destroySoon()
  }

  /** Forwards the data that the rules allow. */
  flush(): void {
    const sink = this.#sink
    const blocked = this.#blocked()
    if (sink !== undefined && !sink.destroyed && !blocked) {
      for (let next = this.#queue[0]; next !== undefined && !sink.writableNeedDrain; next = this.#queue[0]) {
        const waitMs = next.dueMs - performance.now()
        if (waitMs > 0) {
          this.#flushLater(waitMs)
          break
        }
        this.#queue.shift()
        this.#queueBytes -= next.chunk.length
        sink.write(next.chunk)
      }
      if (this.#ended && this.#queue.length === 0 && !sink.writableEnded) {
        if (this.#source.destroyed) sink.destroySoon()
        else sink.end()
      }
    }
    if (blocked || this.#queueBytes > QUEUE_BYTES_MAX) this.#source.pause()
    else if (!this.#source.destroyed) this.#source.resume()
  }

  #flushLater(waitMs: number): void {
    if (this.#waits) return
    this.#waits = true
    setTimeout(() => {
      this.#waits = false
      this.flush()
    }, waitMs)
  }
}
