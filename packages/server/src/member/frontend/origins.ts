/** Enforces `--cors`, which lists the origins that may call a member from a browser. */
import type { IncomingHttpHeaders } from 'node:http'

export function allowsAllOrigins(cors: readonly string[]): boolean {
  return cors.length === 0 || cors.includes('*')
}

/** Whether `--cors` lists `origin`. The flag requires a port, but browsers omit the default port. */
export function isListed(cors: readonly string[], origin: string): boolean {
  return cors.includes(origin) || cors.includes(`${origin}:${origin.startsWith('https:') ? 443 : 80}`)
}

/**
 * Whether a request comes from an origin that `--cors` does not allow. Browsers send no preflight before a WebSocket,
 * a form submission or a text/plain POST, so the member must reject those itself.
 *
 * Same-origin requests are always allowed, as are clients other than browsers, which send no Origin header.
 */
export function isDisallowedOrigin(cors: readonly string[], headers: IncomingHttpHeaders): boolean {
  const { origin } = headers
  if (origin === undefined || allowsAllOrigins(cors) || isListed(cors, origin)) return false
  // A reverse proxy may have rewritten Host. A page cannot forge any of these headers without a preflight.
  const host = origin.replace(/^https?:\/\//, '')
  return (
    host !== headers.host &&
    host !== headers['x-forwarded-host'] &&
    headers['sec-fetch-site'] !== 'same-origin'
  )
}
