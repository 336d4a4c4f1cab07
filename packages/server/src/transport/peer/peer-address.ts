import { type Socket, isIP } from 'node:net'
import { splitHostPort, unescapeZone } from '@etcd-ts/data-dir'
import { type Clock, type Network, systemNetwork } from '@etcd-ts/platform'
import { type TlsDialer, dialerOf } from '@etcd-ts/platform/tls'

/** TLS settings for dialing peers. Not needed for `http` and `unix` URLs. */
export interface PeerTls {
  /** Read for every new connection, because the certificate files are reloaded when they change. */
  readonly current: TlsDialer
}

export interface PeerAddress {
  readonly url: string
  readonly secure: boolean
  /** Socket path of a `unix` or `unixs` URL. */
  readonly socketFile: string | undefined
  /** Host and port as written in the URL. Sent as the `Host` header. */
  readonly authority: string
  readonly host: string
  readonly port: number
}

export interface DialLimits {
  readonly connectTimeoutMs: number
  readonly handshakeTimeoutMs: number
  /** The ALPN protocols to offer. Default: none, which means HTTP/1.1. */
  readonly protocols?: string[]
  readonly network?: Network | undefined
  /** Called for each new connection, with the URL that it dials. */
  readonly dialled?: ((socket: Socket, url: string) => void) | undefined
}

export const HANDSHAKE_TIMEOUT_MS = 10_000
/** Interval of the TCP keep-alive probes that detect a host that has gone away. */
const KEEPALIVE_MS = 30_000

/** Splits a URL into address and path. @returns undefined if it is not a valid peer URL */
export function splitPeerUrl(
  url: string,
): { readonly address: PeerAddress; readonly path: string } | undefined {
  const [, scheme = '', authority = '', path = ''] = /^(https?|unixs?):\/\/([^/?#]+)(\/.*)?$/.exec(url) ?? []
  // oxlint-disable-next-line no-control-regex -- control characters would allow header injection
  if (authority === '' || /[^\x21-\x7e]/.test(url)) return undefined
  const secure = scheme === 'https' || scheme === 'unixs'
  const base = { url: `${scheme}://${authority}`, secure, authority }
  if (scheme.startsWith('unix'))
    return { address: { ...base, socketFile: authority, host: 'localhost', port: 0 }, path }
  const split = splitHostPort(authority)
  const port = Number(split?.port === '' ? NaN : split?.port)
  if (split === undefined || !Number.isInteger(port) || port < 0 || port > 65_535) return undefined
  return { address: { ...base, socketFile: undefined, host: unescapeZone(split.host), port }, path }
}

/** The socket emits an error if connecting or the TLS handshake times out, or if the certificate is rejected. */
export function dialPeer(
  address: PeerAddress,
  tls: PeerTls | undefined,
  limits: DialLimits,
  clock: Clock,
): Socket {
  const { network = systemNetwork } = limits
  const { localAddress } = network
  const target =
    address.socketFile === undefined
      ? {
          host: address.host,
          port: address.port,
          ...(localAddress && { localAddress, family: isIP(localAddress) }),
        }
      : { path: address.socketFile }
  const socket = address.secure
    ? (tls?.current ?? dialerOf()).connect(target, limits.protocols)
    : network.connect(target)
  socket.setNoDelay(true)
  socket.setKeepAlive(true, KEEPALIVE_MS)
  const failAfter = (timeoutMs: number, action: string, event: string): void => {
    const timer = clock.setTimer(timeoutMs, () =>
      socket.destroy(new Error(`${action} ${address.authority}: i/o timeout`)),
    )
    const cancel = (): void => timer.cancel()
    socket.once(event, cancel)
    socket.once('close', cancel)
  }
  failAfter(limits.connectTimeoutMs, 'dial', 'connect')
  if (address.secure) {
    socket.once('connect', () => failAfter(limits.handshakeTimeoutMs, 'TLS handshake with', 'secureConnect'))
  }
  limits.dialled?.(socket, address.url)
  return socket
}

/** A peer's addresses, ordered by how long ago each has failed. A request uses the first. */
export class PeerAddresses {
  #all: readonly PeerAddress[] = []

  constructor(urls: readonly string[]) {
    this.replace(urls)
  }

  /** Invalid URLs are left out, so there may be no address. */
  get all(): readonly PeerAddress[] {
    return this.#all
  }

  replace(urls: readonly string[]): void {
    this.#all = urls.toSorted().flatMap((url) => splitPeerUrl(url)?.address ?? [])
  }

  /** Moves `address` to the end, so requests that fail together do not skip an address that has not been tried. */
  failed(address: PeerAddress): void {
    this.#all = this.#all.toSorted((a, b) => Number(a === address) - Number(b === address))
  }
}
