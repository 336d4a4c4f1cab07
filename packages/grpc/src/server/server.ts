/** The server's side of gRPC. It serves connections that somebody else accepts. */
import type { Socket } from 'node:net'
import { DeadlineWheel } from '../call/deadline-wheel.ts'
import type { ServiceTable } from '../call/service.ts'
import {
  defaultLimits,
  type Limits,
  RECEIVE_MESSAGE_BYTES_MAX,
  SEND_MESSAGE_BYTES_MAX,
} from '../http2/limits.ts'
import type { KeepaliveProbe } from '../http2/liveness.ts'
import { ResponseBudget } from '../http2/response-budget.ts'
import { Sweeper } from '../http2/sweeper.ts'
import type { HttpStream } from './http-stream.ts'
import { type MethodStats, MethodTable } from './method-table.ts'
import { type PingPolicy, ServerConnection, type ServerHost } from './server-connection.ts'

/** Pings in both directions. */
export interface ServerKeepalive {
  /** Least time between two pings of a client; a client that pings more often is disconnected. Default: 5 s. */
  readonly minTimeMs?: number
  /** Clients may also ping while they have no call open. Default: false. */
  readonly permitWithoutStream?: boolean
  /** Silence after which the server pings. Default: 2 hours. */
  readonly intervalMs?: number
  /** Time for the client's answer; without one the connection is closed. Default: 20 s. */
  readonly timeoutMs?: number
}

export interface GrpcServerOptions {
  readonly services: ServiceTable
  /** Largest message to receive. Default: 4 MiB, as in grpc-go. */
  readonly maxRecvMessageBytes?: number
  /** Largest message to send. Default: 2 GiB. */
  readonly maxSendMessageBytes?: number
  /** Calls that one connection may have open, which clients are told. Default: `limits.streamsMax`, which they are not told. */
  readonly maxConcurrentStreams?: number
  readonly keepalive?: ServerKeepalive
  /** Takes the requests that are not gRPC's. Default: they are answered with status 415. */
  readonly onRequest?: ((stream: HttpStream) => void) | undefined
  /** The memory for answers that wait for their clients; several servers may share it. Default: without a bound. */
  readonly responseBudget?: ResponseBudget
  /** Is called at the end of each call with the time since its start. Without it, calls are not timed. */
  readonly onCallEnded?: ((path: string, tookMs: number) => void) | undefined
  /** Replaces single limits. */
  readonly limits?: Partial<Limits>
}

export interface GrpcServerStats {
  readonly openConnections: number
  readonly openStreams: number
  /** Bytes of messages, without their prefixes. */
  readonly receivedBytes: number
  readonly sentBytes: number
  readonly methods: ReadonlyMap<string, MethodStats>
}

/** The part of the server that its connections see. */
class Host implements ServerHost {
  readonly methods: MethodTable
  readonly limits: Limits
  readonly deadlines = new DeadlineWheel()
  readonly receiveBytesMax: number
  readonly sendBytesMax: number
  readonly concurrentStreamsMax: number
  readonly probe: KeepaliveProbe
  readonly pingPolicy: PingPolicy
  readonly onRequest: ((stream: HttpStream) => void) | undefined
  readonly onCallEnded: GrpcServerOptions['onCallEnded']
  readonly responseBudget: ResponseBudget
  receivedBytes = 0
  sentBytes = 0
  openStreams = 0
  readonly forget: (connection: ServerConnection) => void

  constructor(options: GrpcServerOptions, forget: (connection: ServerConnection) => void) {
    const keepalive = options.keepalive ?? {}
    this.methods = new MethodTable(options.services)
    this.receiveBytesMax = options.maxRecvMessageBytes ?? RECEIVE_MESSAGE_BYTES_MAX
    this.limits = {
      ...defaultLimits,
      assemblyBytesMax: Math.max(defaultLimits.assemblyBytesMax, 4 * this.receiveBytesMax),
      ...options.limits,
    }
    this.sendBytesMax = options.maxSendMessageBytes ?? SEND_MESSAGE_BYTES_MAX
    this.concurrentStreamsMax = options.maxConcurrentStreams ?? Infinity
    this.probe = {
      intervalMs: keepalive.intervalMs ?? 7_200_000,
      timeoutMs: keepalive.timeoutMs ?? 20_000,
      withoutStreams: true,
    }
    this.pingPolicy = {
      minTimeMs: keepalive.minTimeMs ?? 5_000,
      permitWithoutStream: keepalive.permitWithoutStream ?? false,
    }
    this.onRequest = options.onRequest
    this.onCallEnded = options.onCallEnded
    this.responseBudget = options.responseBudget ?? new ResponseBudget(Infinity)
    this.forget = forget
  }
}

/** Serves gRPC on the sockets that it is given. */
export class GrpcServer {
  readonly #host: Host
  readonly #connections = new Set<ServerConnection>()
  readonly #sweeper: Sweeper
  #closing: Promise<void> | undefined
  #onAllClosed: (() => void) | undefined

  constructor(options: GrpcServerOptions) {
    this.#host = new Host(options, (connection) => this.#forget(connection))
    this.#sweeper = new Sweeper(this.#host.limits.sweepIntervalMs)
  }

  /**
   * Serves a connection that speaks HTTP/2, which `sniff` or ALPN `h2` has found out. From here on the server owns
   * the socket and handles its errors.
   */
  handle(socket: Socket): void {
    if (this.#closing !== undefined || socket.destroyed) {
      socket.destroy()
      return
    }
    const connection = new ServerConnection(socket, this.#host)
    this.#connections.add(connection)
    this.#sweeper.add(connection)
  }

  get stats(): GrpcServerStats {
    const { openStreams, receivedBytes, sentBytes, methods } = this.#host
    return {
      openConnections: this.#connections.size,
      openStreams,
      receivedBytes,
      sentBytes,
      methods: methods.entries,
    }
  }

  /**
   * Ends all connections. Clients are asked to leave; calls that are still open after `graceMs` are cut off.
   * @returns a promise that resolves when every socket is closed
   */
  close(graceMs: number): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      this.#onAllClosed = resolve
      if (this.#connections.size === 0) {
        resolve()
        return
      }
      for (const connection of this.#connections) connection.drain()
      setTimeout(() => {
        for (const connection of this.#connections) connection.socket.destroy()
      }, graceMs).unref()
    })
    return this.#closing
  }

  #forget(connection: ServerConnection): void {
    this.#connections.delete(connection)
    this.#sweeper.delete(connection)
    if (this.#connections.size === 0) this.#onAllClosed?.()
  }
}
