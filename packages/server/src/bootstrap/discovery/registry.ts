import { connect as connectTcp, type Socket } from 'node:net'
import { etcdserverpb, USER_AGENT } from '@etcd-ts/api'
import { type CallOptions, Code, GrpcClient, GrpcError, MetadataList } from '@etcd-ts/grpc'
import type { Clock, Disk } from '@etcd-ts/platform'
import { TlsDialer } from '@etcd-ts/platform/tls'
import { ConfigError, type DiscoveryConfig } from '../../config/index.ts'
import { TlsFiles } from '../../listen/tls-files.ts'

const { AuthService, KVService } = etcdserverpb

export type RegistryConfig = DiscoveryConfig['v3']

/** A key of the cluster that serves discovery. */
export interface Registered {
  readonly key: string
  readonly value: string
  readonly createRevision: number
}

/** Servers close connections with more frequent pings. */
const KEEPALIVE_INTERVAL_MS_MIN = 10_000

/**
 * Reads and writes keys in another etcd cluster. A call tries one endpoint after another. The first call authenticates the user,
 * and so does the first one after a failure.
 */
export class Registry {
  readonly #config: RegistryConfig
  readonly #clients: readonly GrpcClient[]
  /** Index of the endpoint that answered last. */
  #first = 0
  #needsToken: boolean
  #token: string | undefined

  /** @throws ConfigError, or Error if a TLS file cannot be used */
  constructor(config: RegistryConfig, clock: Clock, disk: Pick<Disk, 'readFile'>) {
    this.#config = config
    this.#needsToken = config.user !== ''
    const tls = tlsOf(config, disk)
    this.#clients = config.endpoints.map((text) => {
      const endpoint = endpointOf(text)
      return new GrpcClient({
        authority: endpoint.authority,
        userAgent: USER_AGENT,
        ...(config.keepAliveTimeMs > 0 && {
          keepalive: {
            intervalMs: Math.max(config.keepAliveTimeMs, KEEPALIVE_INTERVAL_MS_MIN),
            timeoutMs: config.keepAliveTimeoutMs,
          },
        }),
        connect: () => dial(endpoint, tls, config, clock),
      })
    })
  }

  /** @returns undefined if the key does not exist @throws Error */
  async get(key: string): Promise<Registered | undefined> {
    const { kvs } = await this.#call(KVService.Range, { key: Buffer.from(key) })
    return kvs.map(registeredOf)[0]
  }

  /** All keys with a prefix, the oldest first. @param folder the prefix, which ends in a slash @throws Error */
  async list(folder: string): Promise<readonly Registered[]> {
    // The end of the range is the prefix with the character after the slash.
    const rangeEnd = Buffer.from(`${folder.slice(0, -1)}0`)
    const { kvs } = await this.#call(KVService.Range, { key: Buffer.from(folder), rangeEnd })
    return kvs.map(registeredOf).sort((a, b) => a.createRevision - b.createRevision)
  }

  /** @throws Error */
  async put(key: string, value: string): Promise<void> {
    await this.#call(KVService.Put, { key: Buffer.from(key), value: Buffer.from(value) })
  }

  close(): void {
    for (const client of this.#clients) client.close()
  }

  async #call<Init, Answer>(method: UnaryMethod<Init, Answer>, request: Init): Promise<Answer> {
    try {
      if (this.#needsToken && this.#token === undefined) await this.#authenticate()
      const metadata = this.#token === undefined ? undefined : MetadataList.from({ token: this.#token })
      return await this.#ask(method, request, metadata === undefined ? {} : { metadata })
    } catch (error) {
      this.#token = undefined // the token may be the cause of the failure
      throw error
    }
  }

  /** @throws ConfigError if the cluster refuses the user */
  async #authenticate(): Promise<void> {
    const { user } = this.#config
    const colon = user.indexOf(':')
    const name = colon < 0 ? user : user.slice(0, colon)
    const password = colon < 0 ? this.#config.password : user.slice(colon + 1)
    try {
      this.#token = (await this.#ask(AuthService.Authenticate, { name, password }, {})).token
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      if (error.code === Code.InvalidArgument) throw new ConfigError(error.message, { cause: error })
      if (error.code !== Code.FailedPrecondition) throw error
      this.#needsToken = false // authentication is turned off in this cluster
    }
  }

  async #ask<Init, Answer>(
    method: UnaryMethod<Init, Answer>,
    request: Init,
    options: CallOptions,
  ): Promise<Answer> {
    const bytes = method.request.encode(request)
    let failure: unknown
    for (let tried = 0; tried < this.#clients.length; tried++) {
      const client = this.#clients[(this.#first + tried) % this.#clients.length]
      if (client === undefined) break
      try {
        const answer = await client.unary(method.path, bytes, {
          ...options,
          deadlineMs: this.#config.requestTimeoutMs,
        })
        this.#first = (this.#first + tried) % this.#clients.length
        return method.response.decode(answer)
      } catch (error) {
        failure = error
        const mayOtherAnswer =
          error instanceof GrpcError &&
          (error.code === Code.Unavailable || error.code === Code.DeadlineExceeded)
        if (!mayOtherAnswer) throw error
      }
    }
    throw failure
  }
}

interface UnaryMethod<Init, Answer> {
  readonly path: string
  readonly request: { encode(request: Init): Uint8Array }
  readonly response: { decode(bytes: Uint8Array): Answer }
}

function registeredOf({ key, value, createRevision }: etcdserverpb.RangeResponse['kvs'][number]): Registered {
  return {
    key: Buffer.from(key).toString('utf8').trim(),
    value: Buffer.from(value).toString('utf8').trim(),
    createRevision,
  }
}

interface Endpoint {
  readonly text: string
  readonly authority: string
  /** Whether to use TLS; undefined: the flags decide. */
  readonly secure: boolean | undefined
  readonly target: { readonly path: string } | { readonly host: string; readonly port: number }
}

/** `host:port`, `http://host:port`, `https://host:port`, `unix://path`; a path after the port is ignored. */
function endpointOf(text: string): Endpoint {
  const [, scheme, rest = ''] = /^(?:(https?|unixs?):(?:\/\/)?)?(.*)$/s.exec(text) ?? []
  const secure = scheme === undefined ? undefined : scheme === 'https' || scheme === 'unixs'
  if (scheme === 'unix' || scheme === 'unixs') {
    return { text, authority: 'localhost', secure, target: { path: rest } }
  }
  const authority = rest.replace(/\/.*$/s, '')
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*)):(\d{1,5})$/.exec(authority) ?? []
  const host = bracketed ?? plain
  if (host === undefined || Number(port) > 65_535) {
    throw new ConfigError(`dial tcp: address ${text}: missing port in address`)
  }
  return { text, authority, secure, target: { host, port: Number(port) } }
}

/** Reads the TLS files, but only if an endpoint or the flags require TLS. */
function tlsOf(config: RegistryConfig, disk: Pick<Disk, 'readFile'>): TlsDialer | undefined {
  const isWanted =
    !config.insecureTransport || config.endpoints.some((endpoint) => /^(https|unixs):/.test(endpoint))
  if (!isWanted) return undefined
  const { certFile, keyFile, trustedCaFile, insecureSkipVerify } = config
  if ((certFile === '') !== (keyFile === '')) {
    throw new ConfigError(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`)
  }
  const files = new TlsFiles(disk)
  return new TlsDialer({
    skipVerify: insecureSkipVerify,
    authorities: files.ca({ flag: 'discovery-cacert', path: trustedCaFile }),
    ...(certFile !== '' &&
      files.keyPair({ flag: 'discovery-cert', path: certFile }, { flag: 'discovery-key', path: keyFile })),
  })
}

function dial(
  { target, text, secure }: Endpoint,
  tls: TlsDialer | undefined,
  { insecureTransport, dialTimeoutMs }: RegistryConfig,
  clock: Clock,
): Socket {
  const isSecure = secure ?? !insecureTransport
  const socket = isSecure ? tls!.connect(target, ['h2']) : connectTcp(target)
  if (dialTimeoutMs === 0) return socket
  const timer = clock.setTimer(dialTimeoutMs, () => {
    socket.destroy(new Error(`dial ${text}: i/o timeout`))
  })
  const stop = (): void => timer.cancel()
  socket.once(isSecure ? 'secureConnect' : 'connect', stop)
  socket.once('close', stop)
  return socket
}
