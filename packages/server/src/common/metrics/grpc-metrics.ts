import { services } from '@etcd-ts/api'
import type { GrpcServerStats, MethodStats, CallContext } from '@etcd-ts/grpc'
import { Histogram } from './histogram.ts'
import type { Labels, LabelledValues } from './labelled-values.ts'
import { codeNames } from './code-names.ts'

const UNKNOWN_CODE = 2
const HANDLING_BOUNDS_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

class CallCounts {
  started = 0
  messagesReceived = 0
  messagesSent = 0
  /** Indexed by status code. */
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

/** Observes a call that bypasses the gRPC server, which would otherwise count it. */
export interface CallObserver {
  received(sizeBytes: number): void
  sent(sizeBytes: number): void
  ended(code: number, tookMs: number): void
}

/** The counters of one gRPC method. It also observes that method's calls through the JSON gateway. */
class GrpcMethodMetrics implements CallObserver {
  readonly labels: Labels
  /** The label set for each status code, precomputed and indexed like `handled`. */
  readonly labelsByCode: readonly Labels[]
  /** Null unless `--metrics=extensive`. */
  readonly seconds: Histogram | null
  readonly gateway = new CallCounts()
  gatewayReceivedBytes = 0
  gatewaySentBytes = 0
  /** The sum over the gateway and all gRPC servers, as of the last `collect`. */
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

export class GrpcMetrics {
  readonly #methods = new Map<string, GrpcMethodMetrics>()
  /** To be passed to each `GrpcServer`; undefined unless latency histograms are enabled. */
  readonly onCallEnded: ((path: string, tookMs: number) => void) | undefined
  /** Message bytes over all methods, as of the last `collect`. */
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

  /** etcd's gateway is a gRPC client, so its calls count as gRPC calls. @param path `/package.Service/Method` */
  gatewayCallStarted(path: string): CallObserver | undefined {
    const method = this.#methods.get(path)
    if (method !== undefined) method.gateway.started++
    return method
  }

  /** Sums the counts of the gateway and of the gRPC servers, which keep their own: `grpc` cannot import this. */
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

/** Returns a function that counts a call by the API version that its client reports. */
export function clientCounter(type: string, requests: LabelledValues): (call: CallContext) => void {
  // Consecutive calls almost always have the same version, so caching the last counter saves the lookup.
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
