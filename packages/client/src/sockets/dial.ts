/** Makes the sockets, plain or TLS. */
import { connect as connectPlain, Socket } from 'node:net'
import { dialerOf } from '@etcd-ts/platform/tls'
import type { Clock } from '../clock.ts'
import type { Endpoint } from './endpoint.ts'

/** TLS options. Certificates and keys are given as the content of their files (PEM or DER). */
export interface TlsOptions {
  /** The CAs, root or intermediate, that may sign servers' certificates. Default: those of the system and NODE_EXTRA_CA_CERTS. */
  readonly authorities?: string | Uint8Array | undefined
  /** The client's certificate, with `key`. */
  readonly certificate?: string | Uint8Array | undefined
  /** The key of `certificate`. */
  readonly key?: string | Uint8Array | undefined
  /** The name in the server's certificate. Default: the endpoint's host. */
  readonly serverName?: string | undefined
  /** Accepts any certificate. */
  readonly skipVerify?: boolean | undefined
  /** Uses TLS only for endpoints with `https`. Default: also for those without a scheme. */
  readonly onlyOnRequest?: boolean | undefined
}

export interface DialOptions {
  readonly tls?: TlsOptions
  /** Time for making the connection. */
  readonly timeoutMs: number
  readonly clock: Clock
}

/** Is `endpoint` reached over TLS? */
export function isSecure(endpoint: Endpoint, tls: TlsOptions | undefined): boolean {
  return endpoint.tls ?? (tls !== undefined && tls.onlyOnRequest !== true)
}

/** A socket that is connecting to `endpoint`; it fails with an error when that takes too long. */
export function dial(endpoint: Endpoint, { tls, timeoutMs, clock }: DialOptions): Socket {
  if (endpoint.path === undefined && endpoint.port === 0) {
    const missing = new Error(`dial tcp: address ${endpoint.text}: missing port in address`)
    return new Socket().destroy(missing)
  }
  const secure = isSecure(endpoint, tls)
  const socket = secure
    ? dialerOf(tls).connect(addressOf(endpoint), ['h2'])
    : connectPlain(addressOf(endpoint))
  const timer = clock.setTimer(timeoutMs, () => {
    socket.destroy(new Error(`dial tcp ${endpoint.host}:${endpoint.port}: i/o timeout`))
  })
  const stop = (): void => timer.cancel()
  socket.once(secure ? 'secureConnect' : 'connect', stop)
  socket.once('close', stop)
  return socket
}

function addressOf({ host, port, path }: Endpoint): { path: string } | { host: string; port: number } {
  return path === undefined ? { host, port } : { path }
}
