import { type Socket, connect as connectTcp } from 'node:net'
import { splitHostPort, unescapeZone } from '@etcd-ts/data-dir'
import type { Clock } from '@etcd-ts/platform'
import { type TlsDialer, dialerOf } from '@etcd-ts/platform/tls'

/** The TLS settings of connections to other members. Plain http and unix URLs need none. */
export interface PeerTls {
  /** Looked up for each new connection, because it follows the files. */
  readonly current: TlsDialer
}

/** The address of another member: one of its peer URLs, parsed. */
export interface PeerAddress {
  readonly url: string
  readonly secure: boolean
  /** The socket file of a unix URL. */
  readonly socketFile: string | undefined
  /** Host and port as written, which is also the `Host` header. */
  readonly authority: string
  readonly host: string
  readonly port: number
}

/** How long a connection may take. */
export interface DialLimits {
  readonly connectTimeoutMs: number
  readonly handshakeTimeoutMs: number
  /** Called with each connection that is opened, and the address that it goes to. */
  readonly dialled?: ((socket: Socket, url: string) => void) | undefined
}

/** How long a TLS handshake may take. */
export const HANDSHAKE_TIMEOUT_MS = 10_000
/** Interval of the system's probes, which find out that a host has disappeared. */
const KEEPALIVE_MS = 30_000

/**
 * Parses a URL.
 *
 * @returns the address and the path; undefined when it is not a URL of a member
 */
export function splitPeerUrl(
  url: string,
): { readonly address: PeerAddress; readonly path: string } | undefined {
  const [, scheme = '', authority = '', path = ''] = /^(https?|unixs?):\/\/([^/?#]+)(\/.*)?$/.exec(url) ?? []
  // oxlint-disable-next-line no-control-regex -- these would end a line of the request's header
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

/**
 * Opens a connection to another member. The socket fails when the connection takes too long, or when the other side's
 * certificate is not a member's.
 */
export function dialPeer(
  address: PeerAddress,
  tls: PeerTls | undefined,
  limits: DialLimits,
  clock: Clock,
): Socket {
  const target =
    address.socketFile === undefined
      ? { host: address.host, port: address.port }
      : { path: address.socketFile }
  const socket = address.secure ? (tls?.current ?? dialerOf()).connect(target) : connectTcp(target)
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

/** The addresses of another member. One is in use at a time: the first, until it fails. */
export class UrlPicker {
  #addresses: readonly PeerAddress[] = []
  #picked = 0

  constructor(urls: readonly string[]) {
    this.update(urls)
  }

  /** Replaces the URLs, and starts with the first again. Invalid ones are ignored. */
  update(urls: readonly string[]): void {
    this.#addresses = [...urls].sort().flatMap((url) => splitPeerUrl(url)?.address ?? [])
    this.#picked = 0
  }

  get all(): readonly PeerAddress[] {
    return this.#addresses
  }

  /** The address in use, or undefined when the member has no valid URL. */
  pick(): PeerAddress | undefined {
    return this.#addresses[this.#picked]
  }

  /** Moves on to the next address, if the one that failed is still in use. */
  failed(address: PeerAddress): void {
    if (this.pick() === address) this.#picked = (this.#picked + 1) % this.#addresses.length
  }
}
