import { services } from '@etcd-ts/api'
import type { GrpcServerStats, MethodStats, CallContext, Method, ServiceTable } from '@etcd-ts/grpc'
import { Histogram } from './histogram.ts'
import type { Labels, LabelledValues } from './labelled-values.ts'

/** Status codes by number, in the words of the label `grpc_code`. */
export const codeNames = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
] as const

const UNKNOWN_CODE = 2
const HANDLING_BOUNDS_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

/** Counts the calls of one method. */
class CallCounts {
  started = 0
  messagesReceived = 0
  messagesSent = 0
  /** By status code. */
  readonly handled = codeNames.map(() => 0)

  get ended(): number {
    return this.handled.reduce((sum, count) => sum + count)
  }

  add(other: Omit<MethodStats, 'path' | 'kind'>): void {
    this.started += other.started
    this.messagesReceived += other.messagesReceived
    this.messagesSent += other.messagesSent
    for (const [code, count] of other.handled.entries()) this.handled[code]! += count
  }
}

/** Is told what happens in a call that no gRPC server carries. */
export interface CallObserver {
  received(sizeBytes: number): void
  sent(sizeBytes: number): void
  ended(code: number, tookMs: number): void
}

/** The counters of one gRPC method. As an observer it counts the calls of the JSON gateway. */
class GrpcMethodMetrics implements CallObserver {
  readonly labels: Labels
  /** The labels with `grpc_code` for each code, as `handled` has them. */
  readonly labelsByCode: readonly Labels[]
  /** Only with `--metrics extensive`. */
  readonly seconds: Histogram | null
  readonly gateway = new CallCounts()
  gatewayReceivedBytes = 0
  gatewaySentBytes = 0
  /** Of the gateway and all gRPC servers, when they were last collected. */
  total = new CallCounts()

  constructor(service: string, method: string, type: string, extensive: boolean) {
    this.labels = { grpc_method: method, grpc_service: service, grpc_type: type }
    this.labelsByCode = codeNames.map((grpc_code) => ({ grpc_code, ...this.labels }))
    this.seconds = extensive ? new Histogram(HANDLING_BOUNDS_SECONDS) : null
  }

  /** As in etcd, the end of a client's stream counts as a message. */
  get messagesReceived(): number {
    return this.total.messagesReceived + (this.labels['grpc_type'] === 'bidi_stream' ? this.total.ended : 0)
  }

  /** As in etcd, the error of a unary call counts as its response. */
  get messagesSent(): number {
    return this.labels['grpc_type'] === 'unary' ? this.total.ended : this.total.messagesSent
  }

  received(sizeBytes: number): void {
    this.gateway.messagesReceived++
    this.gatewayReceivedBytes += sizeBytes
  }

  sent(sizeBytes: number): void {
    this.gateway.messagesSent++
    this.gatewaySentBytes += sizeBytes
  }

  ended(code: number, tookMs: number): void {
    this.gateway.handled[code < codeNames.length ? code : UNKNOWN_CODE]!++
    this.seconds?.observe(tookMs / 1000)
  }
}

/** The counters of all gRPC methods. */
export class GrpcMetrics {
  readonly #methods = new Map<string, GrpcMethodMetrics>()
  /** The option of that name for gRPC servers; undefined unless calls are to be timed. */
  readonly onCallEnded: ((path: string, tookMs: number) => void) | undefined
  /** Of all messages, when they were last collected. */
  receivedBytes = 0
  sentBytes = 0

  constructor(extensive: boolean) {
    for (const [service, methods] of Object.entries(services)) {
      for (const [name, { path }] of Object.entries(methods))
        this.#methods.set(path, new GrpcMethodMetrics(service, name, typeOf(service, name), extensive))
    }
    this.onCallEnded = extensive
      ? (path, tookMs) => this.#methods.get(path)?.seconds?.observe(tookMs / 1000)
      : undefined
  }

  /**
   * Counts the start of a call through the JSON gateway. etcd's gateway is a gRPC client, so its calls count like all others.
   *
   * @param path `/package.Service/Method`
   */
  gatewayCallStarted(path: string): CallObserver | undefined {
    const method = this.#methods.get(path)
    if (method !== undefined) method.gateway.started++
    return method
  }

  /** Adds up the counts of the gateway and of the gRPC servers, whose package does not know the metrics. */
  collect(servers: readonly GrpcServerStats[]): void {
    this.receivedBytes = servers.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0)
    this.sentBytes = servers.reduce((sum, { sentBytes }) => sum + sentBytes, 0)
    for (const [path, method] of this.#methods) {
      this.receivedBytes += method.gatewayReceivedBytes
      this.sentBytes += method.gatewaySentBytes
      method.total = new CallCounts()
      method.total.add(method.gateway)
      for (const counts of servers.flatMap(({ methods }) => methods.get(path) ?? [])) method.total.add(counts)
    }
  }

  all(): readonly GrpcMethodMetrics[] {
    return [...this.#methods.values()]
  }
}

function typeOf(service: string, method: string): string {
  const { clientStreaming = false, serverStreaming = false } = services[service]?.[method] ?? {}
  if (clientStreaming) return serverStreaming ? 'bidi_stream' : 'client_stream'
  return serverStreaming ? 'server_stream' : 'unary'
}

/** Returns the same services, which count each call by its kind and by the API version that its client states. */
export function countingClients(services: ServiceTable, requests: LabelledValues): ServiceTable {
  const countUnary = counterOf('unary', requests)
  const countStream = counterOf('stream', requests)
  const counting = (method: Method): Method =>
    method.kind === 'unary'
      ? {
          kind: 'unary',
          handle(call, request) {
            countUnary(call)
            method.handle(call, request)
          },
        }
      : {
          kind: 'stream',
          handle(call) {
            countStream(call)
            method.handle(call)
          },
        }
  return new Map(Array.from(services, ([path, method]) => [path, counting(method)]))
}

function counterOf(type: string, requests: LabelledValues): (call: CallContext) => void {
  // Most calls have the version of the one before, and need no look-up.
  let lastVersion: string | undefined
  let last = { value: 0 }
  return ({ metadata }) => {
    const version = metadata.get('client-api-version') ?? 'unknown'
    if (version !== lastVersion) {
      lastVersion = version
      last = requests.child(type, version)
    }
    last.value++
  }
}
