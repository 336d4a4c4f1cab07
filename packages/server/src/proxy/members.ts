import { etcdserverpb } from '@etcd-ts/api'
import type { TlsOptions } from '@etcd-ts/client'
import { SocketTransport } from '@etcd-ts/client/sockets'
import { type ClientKeepalive, ReadQuota } from '@etcd-ts/grpc'
import { systemClock } from '@etcd-ts/platform'
import type { ProxyValues } from '../common/config/index.ts'
import type { Logger } from '../common/log/index.ts'
import { type ProxyEndpoint, endpointAt } from './endpoints.ts'
import { memberTls } from './proxy-tls.ts'

const DIAL_TIMEOUT_MS = 5000
const SYNC_TIMEOUT_MS = 5000
/** The same minimum as in grpc-go. Members disconnect a client that pings much more often. */
const PING_INTERVAL_MIN_MS = 10_000
export const PING_TIMEOUT_MS = 20_000
/** The limits of etcd's client, which apply if the flags are 0. */
const SEND_BYTES_MAX = 2 * 1024 * 1024
const RECEIVE_BYTES_MAX = 0x7fff_ffff
/** One full read, or a few hundred small responses. Node would read up to 2 MiB from each socket before it serves another client. */
const WATCH_BYTES_PER_ITERATION = 32 * 1024
const { ClusterService, MemberListRequest, MemberListResponse } = etcdserverpb

/** The gRPC proxy's connections to the members. */
export class Members {
  readonly tls: TlsOptions
  readonly calls: SocketTransport
  /** Watches have their own connections, so that they cannot use up the streams that a member allows on one. */
  readonly watches: SocketTransport
  #endpoints: readonly ProxyEndpoint[]
  readonly #logger: Logger

  /** @throws Error that names the flag, if a TLS file cannot be used */
  constructor(flags: ProxyValues, endpoints: readonly ProxyEndpoint[], logger: Logger) {
    this.tls = memberTls(flags, logger)
    this.#endpoints = endpoints
    this.#logger = logger
    const urls = endpoints.map(({ url }) => url)
    const options = {
      tls: this.tls,
      clock: systemClock,
      timeoutMs: DIAL_TIMEOUT_MS,
      healthChecks: true,
      onLog: (text: string) => logger.debug('dialed a member', { result: text }),
      grpc: {
        ...keepaliveOf(flags),
        maxSendMessageBytes: positive(flags.number('max-send-bytes')) ?? SEND_BYTES_MAX,
        maxRecvMessageBytes: receiveBytesMax(flags),
      },
    }
    this.calls = new SocketTransport(urls, options)
    const grpc = {
      ...options.grpc,
      replaceFullConnection: true,
      readQuota: new ReadQuota(systemClock, WATCH_BYTES_PER_ITERATION),
    }
    this.watches = new SocketTransport(urls, { ...options, grpc })
  }

  get endpoints(): readonly ProxyEndpoint[] {
    return this.#endpoints
  }

  /** Follows the member list until the process exits. After a failure, the endpoints stay as they are. */
  async staySynced(intervalMs: number): Promise<never> {
    for (;;) {
      await systemClock.sleep(intervalMs)
      try {
        await this.#sync()
      } catch (error) {
        this.#logger.warn('failed to sync the endpoints', { error })
      }
    }
  }

  async #sync(): Promise<void> {
    // Linearizable, because a partitioned member may not know the current members.
    const request = MemberListRequest.encode({ linearizable: true })
    const { path } = ClusterService.MemberList
    const response = await this.calls.unary(path, request, { deadlineMs: SYNC_TIMEOUT_MS })
    // A member that has not started yet has no client URLs.
    const urls = MemberListResponse.decode(response)
      .members.flatMap(({ isLearner, clientURLs }) => (isLearner ? [] : clientURLs))
      .toSorted()
    if (urls.length === 0) throw new Error('no voting member has a client URL')
    if (urls.join() === this.#endpoints.map(({ url }) => url).join()) return
    this.#endpoints = urls.map(endpointAt)
    this.calls.setEndpoints(urls)
    this.watches.setEndpoints(urls)
    this.#logger.info('synced the endpoints', { endpoints: urls })
  }
}

/** Keepalive pings detect a member that has vanished without closing its connection. */
function keepaliveOf(flags: ProxyValues): { keepalive?: ClientKeepalive } {
  const intervalMs = positive(flags.milliseconds('dial-keepalive-time'))
  if (intervalMs === undefined) return {}
  return {
    keepalive: {
      intervalMs: Math.max(intervalMs, PING_INTERVAL_MIN_MS),
      timeoutMs: positive(flags.milliseconds('dial-keepalive-timeout')) ?? PING_TIMEOUT_MS,
      permitWithoutStream: flags.isOn('permit-without-stream'),
    },
  }
}

export function receiveBytesMax(flags: ProxyValues): number {
  return positive(flags.number('max-recv-bytes')) ?? RECEIVE_BYTES_MAX
}

export function positive(value: number): number | undefined {
  return value > 0 ? value : undefined
}
