/** The host names and origins that belong to the operator of a cluster, rather than to any site on the web. */
import { isIP } from 'node:net'
import { hostnameOf } from '../../api/http/browser-headers.ts'

export interface MemberUrls {
  readonly clientUrls: readonly string[]
  readonly peerUrls: readonly string[]
}

/** The public DNS serves neither a single label nor these domains. */
const PRIVATE_NAME = /^[^.]*$|\.(?:localhost|local|internal|home\.arpa|svc)$/
const LOOPBACK_ORIGIN = /^https?:\/\/(?:(?:[\w.-]+\.)?localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/

export function isLoopbackOrigin(origin: string): boolean {
  return LOOPBACK_ORIGIN.test(origin)
}

/** Whether `origin` is that of one of `urls`, which unlike an origin may spell out the default port. */
export function isOriginOfAny(urls: readonly string[], origin: string): boolean {
  return origin !== 'null' && parseAll(urls).some((url) => url.origin === origin)
}

/** Whether `origin` is a member's client port, under the host of any of its URLs. It may advertise `0.0.0.0` to clients. */
export function isMemberOrigin(members: readonly MemberUrls[], origin: string): boolean {
  const page = URL.parse(origin)
  if (page === null) return false
  return members.some(
    ({ clientUrls, peerUrls }) =>
      parseAll(clientUrls).some(({ protocol, port }) => protocol === page.protocol && port === page.port) &&
      parseAll([...clientUrls, ...peerUrls]).some(({ hostname }) => hostname === page.hostname),
  )
}

/** Whether no site on the web can point `hostname` at an address of its choice. @param urls those that the operator has named */
export function isOwnName(urls: readonly string[], hostname: string): boolean {
  const name = normalized(hostname)
  if (isIP(name) !== 0 || PRIVATE_NAME.test(name)) return true
  return parseAll(urls).some((url) => normalized(hostnameOf(url.host)) === name)
}

function normalized(hostname: string): string {
  return hostname.toLowerCase().replace(/\.$/, '')
}

function parseAll(urls: readonly string[]): URL[] {
  return urls.flatMap((url) => URL.parse(url) ?? [])
}
