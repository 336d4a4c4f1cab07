/** Which web pages may call a member: `--cors`. */
import type { IncomingHttpHeaders } from 'node:http'

/** Whether `--cors` allows every origin, as it does by default. */
export function allowsAllOrigins(cors: readonly string[]): boolean {
  return cors.length === 0 || cors.includes('*')
}

/** Whether `--cors` names an origin. The flag demands a port, but browsers leave out the default one. */
export function isListed(cors: readonly string[], origin: string): boolean {
  return cors.includes(origin) || cors.includes(`${origin}:${origin.startsWith('https:') ? 443 : 80}`)
}

/**
 * Whether a request comes from a page that `--cors` does not allow. Browsers ask for permission before most cross-origin
 * requests, but not before a WebSocket, a form or a POST of plain text, so the member has to reject those itself.
 *
 * The member's own pages are always allowed. Other programs send no origin.
 */
export function isDisallowedOrigin(cors: readonly string[], headers: IncomingHttpHeaders): boolean {
  const { origin } = headers
  if (origin === undefined || allowsAllOrigins(cors) || isListed(cors, origin)) return false
  // A reverse proxy may have replaced Host. No page can set any of these headers without permission.
  const host = origin.replace(/^https?:\/\//, '')
  return (
    host !== headers.host &&
    host !== headers['x-forwarded-host'] &&
    headers['sec-fetch-site'] !== 'same-origin'
  )
}
