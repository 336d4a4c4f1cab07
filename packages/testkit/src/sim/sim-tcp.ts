import { EventEmitter } from 'node:events'
import type { Server, ServerOpts, Socket } from 'node:net'
import type { Clock, Network } from '@etcd-ts/platform'
import type { SeededRandom } from '../base/seeded-random.ts'
import { SimSocket, type SocketOwner, type Wire, socketError } from './sim-socket.ts'

/** The state of the path from one host to another. */
export interface Route {
  readonly delayMinMs?: number
  readonly delayMaxMs?: number
  readonly lossProbability?: number
  /** Larger writes are lost, as with a wrong MTU. */
  readonly bytesMax?: number
}

/** A look-up that takes `delayMs`, which may be Infinity, and then leads to `host`, or fails without one. */
export interface Resolution {
  readonly delayMs: number
  readonly host: string | undefined
}

const SYN_RETRANSMIT_MS = 1000

/** Hosts, their names, and TCP connections between them. */
export class SimTcp implements Wire {
  readonly clock: Clock
  readonly random: SeededRandom
  /** Any other name leads to the host of that name immediately. */
  readonly names = new Map<string, Resolution>()
  /** The open sockets of live processes. */
  readonly sockets = new Set<SimSocket>()
  readonly #routeOf: (from: string, to: string) => Route
  /** By `host:port`. Each returns its end of a new connection. */
  readonly #listeners = new Map<string, (client: SimSocket) => SimSocket>()

  constructor(clock: Clock, random: SeededRandom, routeOf: (from: string, to: string) => Route) {
    this.clock = clock
    this.random = random
    this.#routeOf = routeOf
  }

  delayMs(from: string, to: string): number {
    const { delayMinMs = 0, delayMaxMs = 0 } = this.#routeOf(from, to)
    return delayMinMs + (delayMaxMs - delayMinMs) * this.random.fraction()
  }

  loses(from: string, to: string, sizeBytes: number): boolean {
    const { lossProbability = 0, bytesMax = Infinity } = this.#routeOf(from, to)
    return sizeBytes > bytesMax || this.random.chance(lossProbability)
  }

  /** The network as the only process of `host` sees it. When that dies, its connections may be left half open. */
  networkOf(host: string, owner: SocketOwner): Network {
    owner.onDeath(() => {
      const isSilent = this.random.chance(0.2)
      for (const socket of this.sockets) {
        if (socket.localAddress !== host) continue
        this.sockets.delete(socket)
        if (isSilent) socket.vanish()
        // Node frees the HTTP parser, which refers to the whole member, only when its socket closes.
        socket.destroy()
      }
    })
    return {
      clock: owner.clock,
      createServer: (options, accept) => this.#createServer(host, owner, options, accept),
      connect: (target) => {
        if ('path' in target) throw new Error('socket files are not simulated')
        const resolution = this.names.get(target.host) ?? { delayMs: 0, host: target.host }
        return this.dial(host, owner, resolution, target.port).asSocket
      },
    }
  }

  dial(from: string, owner: SocketOwner, { delayMs, host }: Resolution, port: number): SimSocket {
    const socket = this.#open(from, owner, false)
    const fail = (code: string): void => owner.whenAwake(() => socket.destroy(socketError(code)))
    const attempt = (retryMs: number): void => {
      if (socket.destroyed || !owner.isAlive) return
      if (host === undefined) return fail('ENOTFOUND')
      const listener = this.#listeners.get(`${host}:${port}`)
      if (this.loses(from, host, 0) || this.loses(host, from, 0))
        this.clock.setTimer(retryMs, () => attempt(2 * retryMs))
      else if (listener === undefined) fail('ECONNREFUSED')
      else socket.establish(listener(socket))
    }
    const roundTripMs = host === undefined ? 0 : this.delayMs(from, host) + this.delayMs(host, from)
    this.clock.setTimer(delayMs + roundTripMs, () => attempt(SYN_RETRANSMIT_MS))
    return socket
  }

  #open(host: string, owner: SocketOwner, allowHalfOpen: boolean): SimSocket {
    const socket = new SimSocket(this, owner, host, allowHalfOpen)
    if (owner.isAlive) this.sockets.add(socket)
    // Not immediately: an HTTP agent that is given a destroyed socket dials again, without end.
    else this.clock.setTimer(1, () => socket.destroy())
    return socket.on('close', () => this.sockets.delete(socket))
  }

  #createServer(
    host: string,
    owner: SocketOwner,
    options: ServerOpts,
    accept: (socket: Socket) => void,
  ): Server {
    const server = new EventEmitter()
    let port = 0
    const listener = (client: SimSocket): SimSocket => {
      const socket = this.#open(host, owner, options.allowHalfOpen === true)
      socket.setKeepAlive(true, options.keepAliveInitialDelay).establish(client)
      // Until it is accepted, its errors are the kernel's business.
      const ignore = (): void => undefined
      socket.on('error', ignore)
      owner.whenAwake(() => socket.destroyed || accept(socket.off('error', ignore).asSocket))
      return socket
    }
    const close = (): void => {
      if (this.#listeners.get(`${host}:${port}`) === listener) this.#listeners.delete(`${host}:${port}`)
    }
    const listen = (at: { port: number }): EventEmitter => {
      port = at.port
      if (owner.isAlive) this.#listeners.set(`${host}:${port}`, listener)
      queueMicrotask(() => server.emit('listening'))
      return server
    }
    owner.onDeath(close)
    return Object.assign(server, { listen, close, address: () => ({ port }) }) as unknown as Server
  }
}
