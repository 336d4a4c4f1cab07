import {
  type CallOptions,
  Code,
  GrpcClient,
  GrpcError,
  type StreamListener,
  type Transport,
  type TransportStream,
} from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import type { SimSocket } from '@etcd-ts/testkit'
import type { Node } from './sim-node.ts'

/** Longer than a member's own timeouts. */
const DEADLINE_MS = 15_000
/** As in the Go client of etcd. */
const RECEIVE_BYTES_MAX = 2 ** 31 - 1
/** The windows with which the Go client starts. */
const WINDOWS = { streamWindowBytes: 65_536, connectionWindowBytes: 65_536, sweepIntervalMs: 1000 }

/** The real gRPC client, connected to one simulated member. */
export class WireClient implements Transport {
  readonly node: Node
  readonly user: string
  readonly grpc: GrpcClient
  /** Its newest connection. */
  socket: SimSocket | undefined

  constructor(node: Node, user: string, clock: Clock, dial: () => SimSocket) {
    this.node = node
    this.user = user
    const connect = () => (this.socket = dial()).asSocket
    this.grpc = new GrpcClient({
      authority: node.name,
      clock,
      connect,
      limits: WINDOWS,
      maxRecvMessageBytes: RECEIVE_BYTES_MAX,
    })
  }

  unary(path: string, request: Uint8Array, options?: CallOptions): Promise<Uint8Array> {
    return this.grpc.unary(path, request, { deadlineMs: DEADLINE_MS, ...options })
  }

  stream(path: string, listener: StreamListener): Promise<TransportStream> {
    const stream = this.grpc.stream(path)
    stream.onMessage = (message) => listener.onMessage(message)
    stream.onEnd = ({ code, message }) =>
      listener.onEnd(code === Code.Ok ? undefined : new GrpcError(code, message))
    return Promise.resolve(stream)
  }
}
