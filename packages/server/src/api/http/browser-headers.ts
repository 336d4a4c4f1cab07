/**
 * Tells browsers from other programs, by headers that a page can neither forge nor remove (Fetch Standard, "forbidden
 * request-header").
 *
 *     Origin            on WebSockets, on every method but GET and HEAD, and whenever another origin wants to read the response
 *     Sec-Fetch-*       only to HTTPS and loopback URLs, and not on the WebSockets of all browsers
 *     Accept-Language   always, except from headless Chromium. A page can change its value, but cannot remove it
 *     User-Agent        a page can replace it in Firefox, but not in Chromium. PowerShell's begins with `Mozilla/` too
 *     Accept-Encoding   lists `br` only to HTTPS and loopback URLs
 */
import type { IncomingHttpHeaders } from 'node:http'

/** WebSocket libraries also send `ws://host` and URLs with a path, which are the origin of no page. */
const PAGE_ORIGIN = /^(?:null|(?!wss?:)[a-z][a-z\d+.-]*:\/\/[^/]*)$/i

/** The `Origin` header, if a browser may have written it. A sandboxed or local page, or one that hides itself, sends `null`. */
export function pageOriginOf({ origin }: IncomingHttpHeaders): string | undefined {
  return origin !== undefined && PAGE_ORIGIN.test(origin) ? origin : undefined
}

export function mayBeBrowser(headers: IncomingHttpHeaders): boolean {
  return pageOriginOf(headers) !== undefined || 'sec-fetch-site' in headers || hasBrowserDefaults(headers)
}

/** Recognizes a GET without TLS, which has neither `Origin` nor `Sec-Fetch-*`. */
function hasBrowserDefaults(headers: IncomingHttpHeaders): boolean {
  const language = headers['accept-language']
  if (language === undefined) return headers['user-agent']?.includes('AppleWebKit/') === true
  // The `fetch` of Node and Deno sends a language too, but beside headers that a page without TLS cannot.
  if ('sec-fetch-mode' in headers) return false
  return language !== '*' || !/\bbr\b/.test(headers['accept-encoding'] ?? '')
}

/** Whether the request may come from a page that was loaded without TLS from `hostname`, the name in its `Host` header. */
export function mayBePlainPageAt(hostname: string, headers: IncomingHttpHeaders): boolean {
  if ('sec-fetch-mode' in headers || 'sec-fetch-site' in headers) return false
  const origin = pageOriginOf(headers)
  if (origin === undefined) return hasBrowserDefaults(headers)
  const isOwn = origin.startsWith('http://') && hostnameOf(origin.slice('http://'.length)) === hostname
  if (!isOwn && origin !== 'null') return false
  if (headers.upgrade?.toLowerCase() !== 'websocket') return true
  // WebSocket libraries derive an `Origin` from their URL. A page cannot change any header of a handshake.
  return 'accept-language' in headers || headers['user-agent']?.startsWith('Mozilla/') === true
}

/** Removes the port, and the brackets of an IPv6 address. */
export function hostnameOf(host: string): string {
  return /^\[([^\]]*)\]/.exec(host)?.[1] ?? host.replace(/:\d*$/, '')
}
