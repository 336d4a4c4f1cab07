import { ApiError, type mvccpb, USER_AGENT } from '@etcd-ts/api'
import {
  type CallOptions,
  type KvClient,
  parseEndpoint,
  prefixEnd,
  RpcError,
  type TlsOptions,
  TransportClient,
} from '@etcd-ts/client'
import { SocketTransport } from '@etcd-ts/client/sockets'
import { Code } from '@etcd-ts/grpc'
import { type Clock, type Disk, TIMER_MS_MAX } from '@etcd-ts/platform'
import { ConfigError, type DiscoveryConfig } from '../../../common/config/index.ts'
import { TlsFiles } from '../../../transport/listen/tls-files.ts'

export type RegistryConfig = DiscoveryConfig['v3']

export interface Registered {
  readonly key: string
  readonly value: string
  readonly createRevision: number
}

/** Servers close connections that ping more often than this. */
const KEEPALIVE_INTERVAL_MS_MIN = 10_000

/**
 * The etcd cluster that serves v3 discovery. Requests stay with one endpoint and fail over to the next when it is unavailable or
 * times out. A client that balanced over all endpoints would keep returning to one that accepts connections but hangs.
 */
export class Registry {
  readonly #timeoutMs: number
  readonly #clients: readonly TransportClient[]
  /** Index of the client to try first. */
  #current = 0

  /** @throws ConfigError, or Error if a TLS file cannot be used */
  constructor(config: RegistryConfig, clock: Clock, disk: Pick<Disk, 'readFile'>) {
    const tls = tlsOf(config, disk)
    this.#timeoutMs = config.requestTimeoutMs
    this.#clients = config.endpoints.map((endpoint) => clientOf(endpoint, config, tls, clock))
  }

  /** @returns undefined if the key does not exist */
  async get(key: string): Promise<Registered | undefined> {
    const { kvs } = await this.#call((kv, options) => kv.range({ key: Buffer.from(key) }, options))
    return kvs.map(registeredOf)[0]
  }

  /** All keys with `prefix`, oldest first. */
  async list(prefix: string): Promise<readonly Registered[]> {
    const key = Buffer.from(prefix)
    const { kvs } = await this.#call((kv, options) => kv.range({ key, rangeEnd: prefixEnd(key) }, options))
    return kvs.map(registeredOf).sort((a, b) => a.createRevision - b.createRevision)
  }

  async put(key: string, value: string): Promise<void> {
    await this.#call((kv, options) => kv.put({ key: Buffer.from(key), value: Buffer.from(value) }, options))
  }

  close(): void {
    for (const client of this.#clients) client.close()
  }

  /** Tries each endpoint at most once. @throws ConfigError if the cluster rejects the credentials */
  async #call<Response>(send: (kv: KvClient, options: CallOptions) => Promise<Response>): Promise<Response> {
    for (let left = this.#clients.length - 1; ; left--) {
      try {
        return await send(this.#clients[this.#current]!.kv, { timeoutMs: this.#timeoutMs })
      } catch (error) {
        if (error instanceof ApiError && error.reason === 'authFailed')
          throw new ConfigError(error.message, { cause: error })
        const code = error instanceof ApiError || error instanceof RpcError ? error.code : undefined
        if (code !== Code.Unavailable && code !== Code.DeadlineExceeded) throw error
        this.#current = (this.#current + 1) % this.#clients.length
        if (left === 0) throw error
      }
    }
  }
}

function clientOf(
  endpoint: string,
  { user, password, dialTimeoutMs, requestTimeoutMs, keepAliveTimeMs, keepAliveTimeoutMs }: RegistryConfig,
  tls: TlsOptions | undefined,
  clock: Clock,
): TransportClient {
  const { path, port } = parseEndpoint(endpoint)
  if (path === undefined && (port === 0 || port > 65_535))
    throw new ConfigError(`dial tcp: address ${endpoint}: missing port in address`)
  const keepalive = {
    intervalMs: Math.max(keepAliveTimeMs, KEEPALIVE_INTERVAL_MS_MIN),
    timeoutMs: keepAliveTimeoutMs,
  }
  const transport = new SocketTransport([endpoint], {
    clock,
    failFast: true,
    timeoutMs: dialTimeoutMs || TIMER_MS_MAX,
    grpc: { userAgent: USER_AGENT, ...(keepAliveTimeMs > 0 && { keepalive }) },
    ...(tls && { tls }),
  })
  const [, username = user, secret = password] = /^([^:]*):(.*)$/s.exec(user) ?? []
  return new TransportClient({
    transport,
    clock,
    retries: false,
    authTimeoutMs: requestTimeoutMs,
    onClose: () => transport.close(),
    ...(user !== '' && { credentials: { username, password: secret } }),
  })
}

function registeredOf({ key, value, createRevision }: mvccpb.KeyValue): Registered {
  return {
    key: Buffer.from(key).toString('utf8').trim(),
    value: Buffer.from(value).toString('utf8').trim(),
    createRevision,
  }
}

/** Reads the TLS files, but only if an endpoint or the flags require TLS. */
function tlsOf(config: RegistryConfig, disk: Pick<Disk, 'readFile'>): TlsOptions | undefined {
  const isWanted =
    !config.insecureTransport || config.endpoints.some((endpoint) => /^(https|unixs):/.test(endpoint))
  if (!isWanted) return undefined
  const { certFile, keyFile, trustedCaFile, insecureSkipVerify } = config
  if ((certFile === '') !== (keyFile === '')) {
    throw new ConfigError(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`)
  }
  const files = new TlsFiles(disk)
  return {
    onlyOnRequest: config.insecureTransport,
    skipVerify: insecureSkipVerify,
    ca: files.ca({ flag: 'discovery-cacert', path: trustedCaFile }),
    ...(certFile !== '' &&
      files.keyPair({ flag: 'discovery-cert', path: certFile }, { flag: 'discovery-key', path: keyFile })),
  }
}
