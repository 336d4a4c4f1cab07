import { Socket } from 'node:net'
import { connectTo } from '@etcd-ts/platform/dns'
import { type ClientTlsOptions, type TlsTarget, dialerOf } from '@etcd-ts/platform/tls'
import type { Clock } from '../clock.ts'
import type { Endpoint } from './endpoint.ts'
import { settingsShape } from '../../options/shape.ts'

/** TLS options. Certificates and keys are the contents of their files, in PEM or DER, not paths. */
export interface TlsOptions extends ClientTlsOptions {
  /** Uses TLS only for `https` and `unixs` endpoints. Default: false, so endpoints without a scheme use TLS too. */
  readonly onlyOnRequest?: boolean | undefined
}

/**
 * Returns a `Socket` that is connecting through a proxy, or undefined for a direct connection. The published declarations
 * must not name the types of Node.
 */
export type OpenTunnel = (target: { readonly host: string; readonly port: number }) => object | undefined

export interface DialOptions {
  readonly openTunnel?: OpenTunnel | undefined
  readonly tls?: TlsOptions
  /** Timeout for connecting, including the TLS handshake. */
  readonly timeoutMs: number
  readonly clock: Clock
}

/** Options of `node:tls` that restrict or identify a connection, and that the client does not have. */
const NODE_TLS_WORDS = ['crl', 'checkServerIdentity', 'minVersion', 'ciphers', 'pfx', 'secureContext']
const TLS = settingsShape<TlsOptions>(
  {
    ca: 'any',
    cert: 'any',
    key: 'any',
    serverName: 'string',
    skipVerify: 'boolean',
    onlyOnRequest: 'boolean',
  },
  'tls',
  NODE_TLS_WORDS,
)

/** Reports unusable TLS options now rather than on every connection attempt. Untyped code may pass a boolean. */
export function tlsOf(given: TlsOptions | boolean | undefined): TlsOptions | undefined {
  if (!given) return undefined
  const tls = given === true ? {} : given
  TLS.check(tls)
  dialerOf(tls)
  return tls
}

/** Whether a client with these TLS options connects to `endpoint` over TLS. */
export function isSecure(endpoint: Endpoint, tls: TlsOptions | undefined): boolean {
  return endpoint.tls ?? (tls !== undefined && tls.onlyOnRequest !== true)
}

/** Returns a socket that is connecting to `endpoint`. The socket is destroyed with an error on timeout. */
export function dial(endpoint: Endpoint, { tls, timeoutMs, clock, openTunnel }: DialOptions): Socket {
  if (endpoint.path === undefined && endpoint.port === 0) {
    const missing = new Error(`dial tcp: address ${endpoint.text}: missing port in address`)
    return new Socket().destroy(missing)
  }
  const secure = isSecure(endpoint, tls)
  const target = targetOf(endpoint, openTunnel)
  const socket = secure ? dialerOf(tls).connect(target, ['h2']) : connectPlain(target)
  const timer = clock.setTimer(timeoutMs, () => {
    socket.destroy(new Error(`dial tcp ${endpoint.host}:${endpoint.port}: i/o timeout`))
  })
  const stop = (): void => timer.cancel()
  socket.once(secure ? 'secureConnect' : 'connect', stop)
  socket.once('close', stop)
  return socket
}

export function targetOf({ host, port, path }: Endpoint, openTunnel: OpenTunnel | undefined): TlsTarget {
  if (path !== undefined) return { path }
  const socket = openTunnel?.({ host, port }) as Socket | undefined
  return socket ? { host, socket } : { host, port }
}

export function connectPlain(target: TlsTarget): Socket {
  return 'socket' in target ? target.socket : connectTo(target)
}
