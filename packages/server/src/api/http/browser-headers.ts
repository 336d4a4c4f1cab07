/**
 * Tells browsers from other programs, by headers that a page can neither forge nor remove (Fetch Standard, "forbidden
 * request-header").
 *
 *     Origin            on WebSockets, on every method but GET and HEAD, and whenever another origin wants to read the response
 *     Sec-Fetch-*       only to HTTPS and loopback URLs, and not on the WebSockets of all browsers
 *     Accept-Language   always, except from headless Chromium. A page can change its value, but cannot remove it
 *     User-Agent        a page can replace it in Firefox, but not in Chromium. PowerShell's begins with `Mozilla/` too
 *     Accept-Encoding   lists `br` only to HTTPS and loopback URLs. In HTTP/1.1, browsers capitalize its name
 *     Priority          from Firefox, also without TLS
 */
import type { IncomingHttpHeaders } from 'node:http'
import type { HttpRequest } from './messages.ts'

/** WebSocket libraries also send `ws://host` and URLs with a path, which are the origin of no page. */
const PAGE_ORIGIN = /^(?:null|(?!wss?:)[a-z][a-z\d+.-]*:\/\/[^/]*)$/i

/** The `Origin` header, if a browser may have written it. A sandboxed or local page, or one that hides itself, sends `null`. */
export function pageOriginOf({ origin }: IncomingHttpHeaders): string | undefined {
  return origin !== undefined && PAGE_ORIGIN.test(origin) ? origin : undefined
}

/** A page cannot add any header to a handshake. */
const PROXY_HEADERS = [
  'forwarded',
  'via',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-proto',
  'x-real-ip',
]

export function mayBeBrowser(request: HttpRequest): boolean {
  const { method, headers } = request
  if ('sec-fetch-site' in headers) return true
  const origin = pageOriginOf(headers)
  if (origin !== undefined) return !isLibraryHandshake(origin, headers)
  return (method === 'GET' || method === 'HEAD') && !isHandshake(headers) && hasBrowserDefaults(request)
}

export function isHandshake({ upgrade }: IncomingHttpHeaders): boolean {
  return upgrade?.toLowerCase() === 'websocket'
}

/** WebSocket libraries derive an `Origin` from their URL, which differs from `Host` only behind a proxy. */
function isLibraryHandshake(origin: string, headers: IncomingHttpHeaders): boolean {
  if (!isHandshake(headers) || 'accept-language' in headers || 'sec-fetch-mode' in headers) return false
  if (headers['user-agent']?.startsWith('Mozilla/') === true) return false
  if (PROXY_HEADERS.some((name) => name in headers)) return true
  return origin !== 'null' && hostnameOf(origin.replace(/^.*\/\//, '')) === hostnameOf(headers.host ?? '')
}

/** Recognizes a GET without TLS, which has neither `Origin` nor `Sec-Fetch-*`. */
function hasBrowserDefaults({ headers, rawHeaders }: HttpRequest): boolean {
  const language = headers['accept-language']
  const isWebKit = headers['user-agent']?.includes('AppleWebKit/') === true
  if (language === undefined) return isWebKit
  // The `fetch` of Node and Deno sends a language too, but beside headers that a page without TLS cannot.
  if ('sec-fetch-mode' in headers) return false
  if (language !== '*') return true
  if (/\bbr\b/.test(headers['accept-encoding'] ?? '')) return false
  // Node's differs only in spelling. Unlike that of `Host`, this one survives nginx. Some proxies lower all names.
  const isLowerCase = rawHeaders.some((name, i) => i % 2 === 0 && name === 'accept-encoding')
  return !isLowerCase || isWebKit || 'priority' in headers
}

/** Whether a browser may have sent its request without TLS. Otherwise a reverse proxy has ended TLS, or the URL is on loopback. */
export function mayLackTls(headers: IncomingHttpHeaders): boolean {
  if ('sec-fetch-mode' in headers || 'sec-fetch-site' in headers) return false
  // A page with TLS can submit a form without, but cannot open such a WebSocket.
  return !isHandshake(headers) || headers.origin?.startsWith('https://') !== true
}

/** Removes the port, and the brackets of an IPv6 address. */
export function hostnameOf(host: string): string {
  return /^\[([^\]]*)\]/.exec(host)?.[1] ?? host.replace(/:\d*$/, '')
}
