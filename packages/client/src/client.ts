/** The client over sockets. */
import { USER_AGENT } from '@etcd-ts/api'
import { dialerOf } from '@etcd-ts/platform/tls'
import type { FailedAttempt } from './caller.ts'
import { type Clock, defaultRandom, defaultClock, TIMER_MS_MAX } from './clock.ts'
import { rejectMisspelt } from './misspelt-option.ts'
import type { BalancerOptions } from './sockets/balancer.ts'
import type { TlsOptions } from './sockets/dial.ts'
import { SocketTransport } from './sockets/socket-transport.ts'
import type { Credentials } from './tokens.ts'
import { TransportClient } from './transport-client.ts'

/** How to reach a cluster. */
export interface ClientOptions {
  /** `host:port`, `http://host:port`, `https://host:port`, `unix://path`. */
  readonly endpoints: readonly string[]
  /** Certificates; an empty object for the CAs of the system. Default: TLS only for endpoints with `https`. */
  readonly tls?: TlsOptions | undefined
  /** A user with a password: `{ name, password }`. Default: none. */
  readonly credentials?: Credentials | undefined
  /** Limit for making one connection, and for the first authentication. Default: 5 s. */
  readonly dialTimeoutMs?: number | undefined
  /** Pings on a quiet connection while calls wait. Members refuse more than one in 5 s, so 10 s is the least. */
  readonly keepalive?: { readonly intervalMs: number; readonly timeoutMs: number } | undefined
  /** Largest message to send. Default: 2 MiB. */
  readonly maxSendBytes?: number | undefined
  /** Largest message to receive. Default: what gRPC can frame. */
  readonly maxReceiveBytes?: number | undefined
  /** Called for every attempt that failed. */
  readonly onRetry?: ((attempt: FailedAttempt) => void) | undefined
  /** Called with what happens to connections. */
  readonly onLog?: ((text: string) => void) | undefined
  /** Default: the machine's clock. */
  readonly clock?: Clock | undefined
}

const SEND_BYTES_MAX = 2 * 1024 * 1024
const RECEIVE_BYTES_MAX = 2 ** 31 - 1
const KEEPALIVE_INTERVAL_MIN_MS = 10_000
const DIAL_TIMEOUT_MS = 5_000

/** A client of an etcd cluster. */
export class Client extends TransportClient {
  /**
   * Makes a client whose user is authenticated; other connections are made when they are needed.
   *
   * @throws ApiError when the user is refused or no member answers in time, Error without endpoints
   */
  static async connect(options: ClientOptions): Promise<Client> {
    const client = Client.create(options)
    try {
      await client.tokens.renew({})
    } catch (error) {
      client.close()
      throw error
    }
    return client
  }

  /**
   * Makes a client at once; the first call authenticates the user.
   *
   * @throws Error without endpoints or for a certificate or key that cannot be used, TypeError for misspelt options
   */
  static create(options: ClientOptions): Client {
    rejectMisspelt(options)
    const { endpoints, clock = defaultClock, dialTimeoutMs = DIAL_TIMEOUT_MS, credentials } = options
    if (endpoints.length === 0) throw new Error('etcdclient: no available endpoints')
    // Fails now, and not in each attempt to connect.
    if (options.tls !== undefined) dialerOf(options.tls)
    const sockets = socketOptions(options, clock, dialTimeoutMs)
    const transports: SocketTransport[] = []
    const transportTo = (endpoints: readonly string[]): SocketTransport => {
      const transport = new SocketTransport(endpoints, sockets)
      transports.push(transport)
      return transport
    }
    return new Client({
      endpoints,
      clock,
      transport: transportTo(endpoints),
      transportAt: (endpoint) => transportTo([endpoint]),
      onClose: () => {
        for (const transport of transports) transport.close()
      },
      // The form of etcd's own clients.
      target: `endpoint://client-${clientName()}/${endpoints[0]}`,
      quorum: Math.floor(endpoints.length / 2) + 1,
      onRetry: options.onRetry,
      authTimeoutMs: dialTimeoutMs,
      ...(credentials && { credentials }),
    })
  }
}

/** A name in the form of a UUID. It only has to tell clients apart in a log. */
function clientName(): string {
  return '########-####-4###-a###-############'.replace(/#/g, () => defaultRandom.below(16).toString(16))
}

function socketOptions(options: ClientOptions, clock: Clock, dialTimeoutMs: number): BalancerOptions {
  const { keepalive, tls, onLog } = options
  return {
    clock,
    timeoutMs: Math.min(dialTimeoutMs, TIMER_MS_MAX),
    ...(tls && { tls }),
    ...(onLog && { onLog }),
    grpc: {
      userAgent: USER_AGENT,
      maxSendMessageBytes: options.maxSendBytes ?? SEND_BYTES_MAX,
      maxRecvMessageBytes: options.maxReceiveBytes ?? RECEIVE_BYTES_MAX,
      ...(keepalive && {
        keepalive: {
          intervalMs: Math.max(keepalive.intervalMs, KEEPALIVE_INTERVAL_MIN_MS),
          timeoutMs: keepalive.timeoutMs,
        },
      }),
    },
  }
}
