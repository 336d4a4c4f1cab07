/** The gRPC client: one server, one connection, no retries. */
import type { Socket } from 'node:net'
import { type Clock, systemClock } from '@etcd-ts/platform/clock'
import type { ReadQuota } from '../budget/read-quota.ts'
import { DeadlineWheel } from '../call/deadline-wheel.ts'
import { GrpcError } from '../call/grpc-error.ts'
import { MetadataList } from '../call/metadata.ts'
import type { Metadata } from '../call/service.ts'
import { Code, type Status } from '../call/status.ts'
import {
  clientLimits,
  type Limits,
  RECEIVE_MESSAGE_BYTES_MAX,
  SEND_MESSAGE_BYTES_MAX,
} from '../http2/limits.ts'
import { perClock } from '../http2/per-clock.ts'
import { Sweeper } from '../http2/sweeper.ts'
import { type CallListener, ClientCall } from './client-call.ts'
import { ClientConnection, type ClientSettings, type OpenCall } from './client-connection.ts'
import type { CallOptions } from '../call/transport.ts'

export interface ClientKeepalive {
  /** Idle time after which the client pings. */
  readonly intervalMs: number
  /** The connection is closed if the server does not respond to a ping within this time. */
  readonly timeoutMs: number
  /** Whether to ping while no call is open. Default: false. */
  readonly permitWithoutStream?: boolean
}

export interface GrpcClientOptions {
  /** Creates a socket to the server, which may still be connecting. A TLS socket must offer ALPN `h2`. */
  readonly connect: () => Socket
  /** `:authority` of every call: host and port. */
  readonly authority: string
  /** Largest message to receive. Default: 4 MiB, as in grpc-go. */
  readonly maxRecvMessageBytes?: number
  /** Largest message to send. Default: 2 GiB. */
  readonly maxSendMessageBytes?: number
  readonly userAgent?: string
  readonly keepalive?: ClientKeepalive
  /**
   * Drains a connection that has reached the server's limit of streams, so that further calls use a new one instead of
   * waiting. Default: false.
   */
  readonly replaceFullConnection?: boolean
  /** Limits how much is read per event-loop iteration. Default: as much as Node reads. */
  readonly readQuota?: ReadQuota
  /** Overrides for `clientLimits`. */
  readonly limits?: Partial<Limits>
  readonly clock?: Clock
}

/** A streaming call. Set the handlers synchronously after opening it. */
export interface ClientStream {
  onHeaders: ((metadata: Metadata) => void) | undefined
  /** The message is a view that is valid only during the callback. */
  onMessage: ((message: Uint8Array) => void) | undefined
  /** `write` may be called again. */
  onDrain: (() => void) | undefined
  /**
   * The final event, also for status OK. `unprocessed` means that the server is known not to have processed the call.
   */
  onEnd: ((status: Status, trailers: Metadata, unprocessed: boolean) => void) | undefined
  /** The buffer may be reused once this returns. @returns false if the caller should wait for `onDrain` */
  write(bytes: Uint8Array, start?: number, end?: number): boolean
  /** Signals that no more messages follow. */
  halfClose(): void
  /** Ends the call with status Cancelled. */
  cancel(): void
  /** Pauses or resumes the delivery of messages. Flow control holds the server back while paused. */
  pause(paused: boolean): void
  readonly bufferedBytes: number
}

const USER_AGENT = 'grpc-node-etcd-ts'

/** Shared by all clients, so that the process has a single deadline timer. */
const deadlinesOf = perClock(DeadlineWheel)

/**
 * Calls one server over one connection, which is opened on demand and reopened by the first call after a failure. The
 * client never retries; the caller may if the error is marked `unprocessed`.
 */
export class GrpcClient {
  readonly #settings: ClientSettings
  readonly #connect: () => Socket
  readonly #sweeper: Sweeper
  readonly #replacesFull: boolean
  /** Includes those that are draining, as after a GOAWAY, whose streams may stay open indefinitely. */
  readonly #connections = new Set<ClientConnection>()
  /** The one for new calls. */
  #connection: ClientConnection | undefined
  #closed = false
  #readyWaiters: { resolve: () => void; reject: (error: GrpcError) => void }[] = []

  constructor(options: GrpcClientOptions) {
    const { keepalive, clock = systemClock } = options
    const limits = { ...clientLimits, ...options.limits }
    this.#connect = options.connect
    this.#replacesFull = options.replaceFullConnection ?? false
    this.#sweeper = new Sweeper(limits.sweepIntervalMs, clock)
    this.#settings = {
      authority: options.authority,
      userAgent: options.userAgent ?? USER_AGENT,
      limits,
      clock,
      deadlines: deadlinesOf(clock),
      receiveBytesMax: options.maxRecvMessageBytes ?? RECEIVE_MESSAGE_BYTES_MAX,
      sendBytesMax: options.maxSendMessageBytes ?? SEND_MESSAGE_BYTES_MAX,
      probe:
        keepalive === undefined
          ? undefined
          : {
              intervalMs: keepalive.intervalMs,
              timeoutMs: keepalive.timeoutMs,
              withoutStreams: keepalive.permitWithoutStream ?? false,
            },
      readQuota: options.readQuota,
      receivedBytes: 0,
      lastStatus: undefined,
      onReady: () => this.#settle(undefined),
      onUnusable: (connection) => this.#onUnusable(connection),
      forget: (connection) => {
        this.#connections.delete(connection)
        this.#sweeper.delete(connection)
      },
    }
  }

  get authority(): string {
    return this.#settings.authority
  }

  /** True while a usable connection has received the server's preface. */
  get connected(): boolean {
    return this.#connection?.usable === true && this.#connection.handshaken
  }

  /** True while a connection is waiting for the server's preface. */
  get connecting(): boolean {
    return this.#connection?.handshaken === false
  }

  /** The bytes received on the open connections. */
  get bytesRead(): number {
    return [...this.#connections].reduce((sum, { socket }) => sum + socket.bytesRead, 0)
  }

  /** The status with which the server last ended a call, unless it has sent a message since. */
  get lastStatus(): Status | undefined {
    return this.#settings.lastStatus
  }

  /** A snapshot of the calls, also on connections that take no new ones, as after their last stream ID. */
  openCalls(): readonly OpenCall[] {
    return [...this.#connections].flatMap(({ streams }) => streams.values())
  }

  /** Connects, unless already connected. @throws GrpcError Unavailable if the connection fails */
  connect(): Promise<void> {
    return new Promise((resolve, reject) => {
      const connection = this.#use()
      if (connection === undefined) reject(closedError())
      else if (connection.handshaken) resolve()
      else this.#readyWaiters.push({ resolve, reject })
    })
  }

  /** Resolves with a copy of the response. @throws GrpcError with the call's status */
  unary(path: string, request: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const call = this.#open(path, options, new UnaryListener(resolve, reject, this.#settings.authority))
      call?.writeLast(request)
    })
  }

  /** Opens a streaming call. Never throws: even an immediate failure is reported asynchronously through `onEnd`. */
  stream(path: string, options: CallOptions = {}): ClientStream {
    const stream = new OpenStream()
    stream.call = this.#open(path, options, stream)
    return stream
  }

  /** Closes all connections, and ends their calls with status Cancelled. */
  close(): void {
    this.#closed = true
    for (const connection of this.#connections) connection.shutDown()
    this.#connection = undefined
  }

  /** Rejects new calls, and closes the connection once its calls have ended. */
  drain(): void {
    this.#closed = true
    this.#connection?.drain()
  }

  #open(path: string, options: CallOptions, listener: CallListener): ClientCall | undefined {
    const failure = earlyStatus(options) ?? (this.#closed ? closedError() : undefined)
    const connection = failure === undefined ? this.#use() : undefined
    if (connection === undefined) {
      const status = failure ?? closedError()
      queueMicrotask(() => listener.onEnd?.(status, MetadataList.empty, true, true))
      return undefined
    }
    const call = new ClientCall(connection, path, options, listener)
    connection.open(call)
    if (this.#replacesFull && connection.isFull) connection.drain()
    return call
  }

  #use(): ClientConnection | undefined {
    if (this.#closed) return undefined
    if (this.#connection?.usable !== true) {
      this.#connection = new ClientConnection(this.#connect(), this.#settings)
      this.#connections.add(this.#connection)
      this.#sweeper.add(this.#connection)
    }
    return this.#connection
  }

  #onUnusable(connection: ClientConnection): void {
    if (this.#connection === connection) this.#connection = undefined
    const { code, message } = connection.lostStatus
    if (!connection.handshaken) this.#settle(new GrpcError(code, message, { unprocessed: true }))
  }

  #settle(error: GrpcError | undefined): void {
    const waiters = this.#readyWaiters
    this.#readyWaiters = []
    for (const { resolve, reject } of waiters) {
      if (error === undefined) resolve()
      else reject(error)
    }
  }
}

function closedError(): GrpcError {
  return new GrpcError(Code.Cancelled, 'grpc: the client connection is closing', { unprocessed: true })
}

/** The status of a call that is cancelled or expired before it starts. */
function earlyStatus(options: CallOptions): Status | undefined {
  if (options.signal?.aborted === true) return { code: Code.Cancelled, message: 'context canceled' }
  if (options.deadlineMs !== undefined && options.deadlineMs <= 0)
    return { code: Code.DeadlineExceeded, message: 'context deadline exceeded' }
  return undefined
}

class UnaryListener implements CallListener {
  readonly #resolve: (response: Uint8Array) => void
  readonly #reject: (error: GrpcError) => void
  readonly #authority: string
  #response: Uint8Array | undefined

  constructor(
    resolve: (response: Uint8Array) => void,
    reject: (error: GrpcError) => void,
    authority: string,
  ) {
    this.#resolve = resolve
    this.#reject = reject
    this.#authority = authority
  }

  onMessage(message: Uint8Array): void {
    this.#response ??= Uint8Array.prototype.slice.call(message)
  }

  onEnd(status: Status, trailers: Metadata, unprocessed: boolean, isLocal: boolean): void {
    if (status.code !== Code.Ok) this.#reject(this.#errorOf(status, trailers, unprocessed, isLocal))
    else if (this.#response === undefined)
      this.#reject(
        new GrpcError(
          Code.Internal,
          'cardinality violation: received no response message from non-server-streaming RPC',
        ),
      )
    else this.#resolve(this.#response)
  }

  #errorOf(
    { code, message, details }: Status,
    metadata: Metadata,
    unprocessed: boolean,
    isLocal: boolean,
  ): GrpcError {
    return new GrpcError(code, message, {
      metadata,
      unprocessed,
      isLocal,
      authority: this.#authority,
      ...(details === undefined ? {} : { details }),
    })
  }
}

class OpenStream implements ClientStream {
  onHeaders: ((metadata: Metadata) => void) | undefined
  onMessage: ((message: Uint8Array) => void) | undefined
  onDrain: (() => void) | undefined
  onEnd: ((status: Status, trailers: Metadata, unprocessed: boolean) => void) | undefined
  call: ClientCall | undefined

  write(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    return this.call === undefined || this.call.write(bytes, start, end)
  }

  halfClose(): void {
    this.call?.halfClose()
  }

  cancel(): void {
    this.call?.cancel()
  }

  pause(paused: boolean): void {
    this.call?.pause(paused)
  }

  get bufferedBytes(): number {
    return this.call?.bufferedBytes ?? 0
  }
}
