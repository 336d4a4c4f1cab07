import { setMaxListeners } from 'node:events'
import {
  type CallOptions,
  Code,
  type GrpcClient,
  GrpcError,
  type StreamListener,
  type Transport,
  type TransportStream,
} from '@etcd-ts/grpc'
import type { Clock, Timer } from '../clock.ts'
import { Balancer, type BalancerOptions } from './balancer.ts'
import { callChannel, reported } from './call-channel.ts'
import type { UnavailableEndpoint } from './endpoint-problem.ts'

/**
 * gRPC over one HTTP/2 connection per endpoint. While no endpoint is reachable, calls wait until their deadline or
 * `close`.
 */
export class SocketTransport implements Transport {
  readonly #balancer: Balancer
  readonly #clock: Clock
  readonly #clientOf = new WeakMap<TransportStream, GrpcClient>()

  constructor(endpoints: readonly string[], options: BalancerOptions) {
    this.#balancer = new Balancer(endpoints, options)
    this.#clock = options.clock
  }

  unary(path: string, request: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    if (options.signal !== undefined) allowListeners(options.signal)
    const client = callChannel.hasSubscribers ? undefined : this.#balancer.ready(options.rejectedBy)
    if (client === undefined) return this.#unary(path, request, options)
    options.onEndpoint?.(client.authority)
    return client.unary(path, request, options)
  }

  /** The slow path: waits for a connection, and reports to the diagnostics channel. */
  async #unary(path: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const { deadlineMs = Infinity, signal } = options
    const startMs = this.#clock.monotonicMs()
    const client = await this.#balancer.pick(deadlineMs, signal, options.rejectedBy)
    const spentMs = this.#clock.monotonicMs() - startMs
    const left = deadlineMs === Infinity ? options : { ...options, deadlineMs: deadlineMs - spentMs }
    options.onEndpoint?.(client.authority)
    const call = client.unary(path, request, left)
    if (!callChannel.hasSubscribers) return call
    return reported(call, (code) => {
      const durationMs = this.#clock.monotonicMs() - startMs
      return { path, endpoint: client.authority, durationMs, code }
    })
  }

  async stream(path: string, listener: StreamListener, options: CallOptions = {}): Promise<TransportStream> {
    if (options.signal !== undefined) allowListeners(options.signal)
    let client: GrpcClient
    // The streams that were waiting ahead of this one may have filled the connection.
    do client = await this.#balancer.pick(Infinity, options.signal)
    while (!client.connected)
    options.onEndpoint?.(client.authority)
    const stream = client.stream(path, options)
    this.#clientOf.set(stream, client)
    stream.onHeaders = (metadata) => listener.onHeaders?.(metadata)
    stream.onMessage = (message) => listener.onMessage(message)
    stream.onDrain = () => listener.onDrain()
    stream.onEnd = ({ code, message }, metadata, unprocessed) => {
      listener.onEnd(code === Code.Ok ? undefined : new GrpcError(code, message, { metadata, unprocessed }))
    }
    return stream
  }

  /**
   * For `durationMs`, sends new calls to the endpoint of `stream` only if no other one is connected.
   *
   * @param stream one that this transport has opened
   * @returns whether an endpoint is left that is neither avoided nor known to be unreachable
   */
  avoid(stream: TransportStream, durationMs: number): boolean {
    return this.#balancer.avoid(this.#clientOf.get(stream)!, durationMs)
  }

  /** One for each endpoint. */
  get clients(): GrpcClient[] {
    return this.#balancer.clients
  }

  /** The endpoints that are known to be unable to serve requests. */
  unavailableEndpoints(): UnavailableEndpoint[] {
    return this.#balancer.unavailableEndpoints()
  }

  /** Logs the unavailable endpoints after a while, unless the timer is cancelled. */
  warnLater(): Timer | undefined {
    return this.#balancer.warnLater()
  }

  /** Sends new calls to these endpoints. Calls in progress stay where they are. */
  setEndpoints(endpoints: readonly string[]): void {
    this.#balancer.setEndpoints(endpoints)
  }

  /** Closes all connections. Pending calls and streams fail. */
  close(): void {
    this.#balancer.close()
  }
}

/** Node warns of a leak when a signal has more than ten listeners. Each call adds one and removes it on completion. */
function allowListeners(signal: AbortSignal): void {
  setMaxListeners(0, signal)
}
