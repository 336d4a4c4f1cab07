/** The gRPC server. It does not listen: the caller accepts connections and passes them to `handle`. */
import type { Socket } from 'node:net'
import { Barrier } from '@etcd-ts/platform/barrier'
import type { Clock } from '@etcd-ts/platform/clock'
import { MemoryBudget } from '../budget/memory-budget.ts'
import { DeadlineWheel } from '../call/deadline-wheel.ts'
import { statusOf } from '../call/grpc-error.ts'
import type { ServiceTable } from '../call/service.ts'
import type { Status } from '../call/status.ts'
import {
  defaultLimits,
  type Limits,
  RECEIVE_MESSAGE_BYTES_MAX,
  SEND_MESSAGE_BYTES_MAX,
} from '../http2/limits.ts'
import type { KeepaliveProbe } from '../http2/liveness.ts'
import { Sweeper } from '../http2/sweeper.ts'
import type { HttpStream } from './http-stream.ts'
import { type MethodClass, type MethodStats, MethodTable } from './method-table.ts'
import { type PingPolicy, ServerConnection, type ServerHost } from './server-connection.ts'

export interface ServerKeepalive {
  /** Minimum interval between a client's pings. A client that keeps pinging faster is disconnected. Default: 5 s. */
  readonly minTimeMs?: number
  /** Whether clients may ping while they have no open call. Default: false. */
  readonly permitWithoutStream?: boolean
  /** Idle time after which the server pings. Default: 2 hours. */
  readonly intervalMs?: number
  /** The connection is closed if the client does not respond to a ping within this time. Default: 20 s. */
  readonly timeoutMs?: number
}

export interface GrpcServerOptions {
  readonly services: ServiceTable
  /** Largest message to receive. Default: 4 MiB, as in grpc-go. */
  readonly maxRecvMessageBytes?: number
  /** Largest message to send. Default: 2 GiB. */
  readonly maxSendMessageBytes?: number
  /**
   * Advertised as SETTINGS_MAX_CONCURRENT_STREAMS. By default nothing is advertised, and only memory limits them.
   */
  readonly maxConcurrentStreams?: number
  readonly keepalive?: ServerKeepalive
  /** Handles non-gRPC requests. By default they get HTTP status 415. */
  readonly onRequest?: ((stream: HttpStream) => void) | undefined
  /** Bounds the memory that clients hold, and has the server's clock; several servers may share one. Default: unlimited. */
  readonly budget?: MemoryBudget
  /** Default: `other` for all methods. */
  readonly classOf?: (path: string) => MethodClass
  /** Called with the duration of each finished call. If unset, calls are not timed. */
  readonly onCallEnded?: ((path: string, tookMs: number) => void) | undefined
  /** The status for an error that a handler has thrown. Default: Internal, unless it is a `GrpcError`. */
  readonly statusOf?: (error: unknown) => Status
  /** Takes the unexpected exceptions of handlers and connections. By default they are printed. */
  readonly barrier?: Barrier
  /** Overrides for `defaultLimits`. */
  readonly limits?: Partial<Limits>
}

export interface GrpcServerStats {
  readonly openConnections: number
  readonly openStreams: number
  /** Message bytes, excluding the five-byte prefixes. */
  readonly receivedBytes: number
  readonly sentBytes: number
  readonly methods: ReadonlyMap<string, MethodStats>
}

class Host implements ServerHost {
  readonly methods: MethodTable
  readonly limits: Limits
  readonly clock: Clock
  readonly deadlines: DeadlineWheel
  readonly receiveBytesMax: number
  readonly sendBytesMax: number
  readonly concurrentStreamsMax: number
  readonly probe: KeepaliveProbe
  readonly pingPolicy: PingPolicy
  readonly onRequest: ((stream: HttpStream) => void) | undefined
  readonly onCallEnded: GrpcServerOptions['onCallEnded']
  readonly budget: MemoryBudget
  readonly barrier: Barrier
  readonly statusOf: (error: unknown) => Status
  receivedBytes = 0
  sentBytes = 0
  openStreams = 0
  readonly forget: (connection: ServerConnection) => void

  constructor(options: GrpcServerOptions, forget: (connection: ServerConnection) => void) {
    const keepalive = options.keepalive ?? {}
    this.methods = new MethodTable(options.services, options.classOf)
    this.receiveBytesMax = options.maxRecvMessageBytes ?? RECEIVE_MESSAGE_BYTES_MAX
    this.limits = { ...defaultLimits, ...options.limits }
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
    this.budget = options.budget ?? new MemoryBudget(Infinity)
    this.clock = this.budget.clock
    this.deadlines = new DeadlineWheel(this.clock)
    this.barrier = options.barrier ?? new Barrier(console.error)
    this.statusOf = options.statusOf ?? statusOf
    this.forget = forget
  }
}

export class GrpcServer {
  readonly #host: Host
  readonly #connections = new Set<ServerConnection>()
  readonly #sweeper: Sweeper
  #closing: Promise<void> | undefined
  #onAllClosed: (() => void) | undefined

  constructor(options: GrpcServerOptions) {
    this.#host = new Host(options, (connection) => this.#forget(connection))
    this.#sweeper = new Sweeper(this.#host.limits.sweepIntervalMs, this.#host.clock)
  }

  /**
   * Serves a connection that `sniff` or ALPN has identified as HTTP/2. The server takes ownership of the socket and
   * handles its errors.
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
   * Shuts down gracefully: sends GOAWAY on every connection, and destroys those that are still open after `graceMs`.
   * @returns a promise that resolves when every socket has closed
   */
  close(graceMs: number): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      this.#onAllClosed = resolve
      if (this.#connections.size === 0) {
        resolve()
        return
      }
      for (const connection of this.#connections) connection.drain()
      this.#host.clock.setTimer(graceMs, () => {
        for (const connection of this.#connections) connection.socket.destroy()
      })
    })
    return this.#closing
  }

  #forget(connection: ServerConnection): void {
    this.#connections.delete(connection)
    this.#sweeper.delete(connection)
    if (this.#connections.size === 0) this.#onAllClosed?.()
  }
}
