import { SAME_ORIGIN_HEADER } from '@etcd-ts/api'
import {
  hostnameOf,
  isHandshake,
  mayBeBrowser,
  mayLackTls,
  pageOriginOf,
} from '../../api/http/browser-headers.ts'
import { isConsoleModule } from '../../api/http/console.ts'
import type { HttpRequest, HttpResponse } from '../../api/http/messages.ts'
import { sendError } from '../../api/http/responses.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import { OriginCookies } from './origin-cookies.ts'
import { type MemberUrls, isLoopbackOrigin, isMemberOrigin, isOriginOfAny, isOwnName } from './own-sites.ts'

export type BrowserRules = Pick<ServerConfig, 'cors' | 'hostWhitelist'>

export interface Rejection {
  readonly status: number
  readonly text: string
}

const FOREIGN_ORIGIN: Rejection = {
  status: 403,
  text: 'the origin of this page is not allowed; to allow it, add it to --cors, as in --cors=https://app.example:443',
}

/**
 * Decides which web pages may use a listener, by `--cors` and `--host-whitelist`. A browser lets any page send a form, a
 * plain POST or a WebSocket to any address, so withholding the CORS headers is not enough.
 *
 * @see docs/operations/security.md, "Cross-origin requests"
 */
export class BrowserGuard {
  readonly #cors: readonly string[]
  readonly #allowsAll: boolean
  readonly #hosts: readonly string[]
  readonly #members: () => readonly MemberUrls[]
  readonly #cookies = new OriginCookies()

  constructor({ cors, hostWhitelist }: BrowserRules, members: () => readonly MemberUrls[]) {
    this.#cors = cors
    this.#allowsAll = cors.includes('*')
    this.#hosts = hostWhitelist
    this.#members = members
  }

  /** Why a browser's request must not be served. Undefined for other programs. */
  rejectionOf(request: HttpRequest): Rejection | undefined {
    if (!mayBeBrowser(request)) return undefined
    if (this.#isForeign(request) && !isConsoleModule(request)) return FOREIGN_ORIGIN
    return this.#mayBeRebound(request) ? reboundName(request.headers.host ?? '') : undefined
  }

  /** Sends the rejection, or else sets the headers that a browser needs. @returns whether it was rejected */
  rejects(request: HttpRequest, response: HttpResponse): boolean {
    const { headers } = request
    if (!mayBeBrowser(request)) return false
    const origin = pageOriginOf(headers)
    // Without TLS, a foreign page's <script> looks like the console's GET. It must not learn even the status.
    if (origin === undefined && !this.#allowsAll)
      response.setHeader('Cross-Origin-Resource-Policy', 'same-origin')
    const rejection = this.rejectionOf(request)
    if (rejection !== undefined) sendError(response, rejection.status, rejection.text)
    else if (origin !== undefined && this.#needsCookie(origin, request))
      response.setHeader('Set-Cookie', this.#cookies.issue(origin))
    return rejection !== undefined
  }

  /** Whether `--host-whitelist` is set and lacks the request's host. As in etcd, this binds all programs, but only on client URLs. */
  isUnlistedHost({ socket, headers }: HttpRequest): boolean {
    if (this.#hosts.length === 0 || this.#hosts.includes('*') || 'encrypted' in socket) return false
    return !this.#hosts.includes(hostnameOf(headers.host ?? ''))
  }

  rejectsUnlistedHost(request: HttpRequest, response: HttpResponse): boolean {
    if (!this.isUnlistedHost(request)) return false
    sendError(response, 421, unlistedName(request.headers.host ?? ''))
    return true
  }

  /** Lets an allowed page read the response. Without `--cors`, other programs get etcd's `*`, which means nothing to them. */
  addCorsHeaders(request: HttpRequest, response: HttpResponse): void {
    if (this.#allowsAll || (this.#cors.length === 0 && !mayBeBrowser(request)))
      return allowReading(response, '*')
    const origin = pageOriginOf(request.headers)
    if (origin === undefined || !this.#isAllowed(origin)) return
    allowReading(response, origin)
    response.setHeader('Vary', 'Origin')
  }

  #isAllowed(origin: string): boolean {
    const isNamed = this.#cors.length === 0 ? isLoopbackOrigin(origin) : isOriginOfAny(this.#cors, origin)
    return isNamed || isMemberOrigin(this.#members(), origin)
  }

  /** Whether the page has shown that it has the same origin, in a way that its WebSockets cannot. Any site can send `null`. */
  #needsCookie(origin: string, request: HttpRequest): boolean {
    if (this.#allowsAll || origin === 'null' || isOriginOfHost(origin, request)) return false
    return !this.#isAllowed(origin) && !this.#isForeign(request)
  }

  #isForeign(request: HttpRequest): boolean {
    if (this.#allowsAll) return false
    const { method, headers } = request
    const site = headers['sec-fetch-site']
    // `none` is the user's own action, such as a bookmark.
    if (site === 'same-origin' || site === 'none') return false
    const origin = pageOriginOf(headers)
    if (origin !== undefined) return !this.#isAllowed(origin) && !this.#isSameOrigin(origin, request)
    // Any page may link here, because it cannot read the new page.
    return site !== undefined && !(method === 'GET' && headers['sec-fetch-dest'] === 'document')
  }

  /** A reverse proxy may have rewritten `Host`. Another origin cannot add headers without a preflight, which allows neither of these. */
  #isSameOrigin(origin: string, request: HttpRequest): boolean {
    const { headers } = request
    if (isOriginOfHost(origin, request) || this.#cookies.vouchFor(origin, headers.cookie)) return true
    // The browser's own word counts for more: it may have cached the preflight of an earlier server at this URL.
    if ('sec-fetch-site' in headers && !isHandshake(headers)) return false
    return origin.replace(/^https?:\/\//, '') === headers['x-forwarded-host'] || SAME_ORIGIN_HEADER in headers
  }

  /**
   * With DNS rebinding, a site points its own name at this address, and so has the same origin. Its other origins can add any
   * header too, by a preflight that the site has allowed before. So only `Host` counts.
   * With TLS, the certificate does not match its name.
   */
  #mayBeRebound({ socket, headers }: HttpRequest): boolean {
    const name = hostnameOf(headers.host ?? '')
    if ('encrypted' in socket || this.#hosts.includes('*') || this.#hosts.includes(name)) return false
    if (!mayLackTls(headers)) return false
    const origin = pageOriginOf(headers)
    if (origin !== undefined && (this.#allowsAll || this.#isAllowed(origin))) return false
    const advertised = this.#members().flatMap(({ clientUrls, peerUrls }) => [...clientUrls, ...peerUrls])
    return !isOwnName([...advertised, ...this.#cors], name)
  }
}

/** A reverse proxy may have ended TLS. The reverse would let a page without TLS use the browser's client certificate. */
function isOriginOfHost(origin: string, { socket, headers: { host } }: HttpRequest): boolean {
  return origin === `https://${host}` || (origin === `http://${host}` && !('encrypted' in socket))
}

function allowReading(response: HttpResponse, origin: string): void {
  response.setHeader('Access-Control-Allow-Methods', 'POST, GET, OPTIONS, PUT, DELETE')
  response.setHeader('Access-Control-Allow-Origin', origin)
  response.setHeader('Access-Control-Allow-Headers', 'accept, content-type, authorization')
}

const UNRECOGNIZED_HOST = '\netcd received your request, but the Host header was unrecognized.\n'

function unlistedName(host: string): string {
  return `${UNRECOGNIZED_HOST}
Without TLS, this member serves only the hosts in --host-whitelist, as a defence against DNS rebinding (CVE-2018-5702).
Use HTTPS, or add ${JSON.stringify(hostnameOf(host))} to that flag.
`
}

function reboundName(host: string): Rejection {
  const origin = `http://${host}${/:\d+$/.test(host) ? '' : ':80'}`
  const text = `${UNRECOGNIZED_HOST}
Without TLS, browsers are served only under known names, as a defence against DNS rebinding (CVE-2018-5702).
Use HTTPS or an IP address. If this name is yours, add ${JSON.stringify(origin)} to --cors, or list all names in --host-whitelist.
`
  return { status: 421, text }
}
