import { createHmac, randomBytes } from 'node:crypto'

/** Each start of a member leaves a cookie of its own, so they must expire. */
const MAX_AGE_SECONDS = 24 * 60 * 60

/**
 * Behind a reverse proxy that rewrites `Host`, nothing in a WebSocket handshake shows that the page has the proxy's origin.
 * A `fetch` can show it, so its response sets a cookie that the later handshakes carry.
 *
 * The cookie is no credential, and holds for one origin only. It is signed because pages on other ports and in sibling
 * domains can set cookies too. The signature is its name, so that the members behind one proxy do not overwrite each other's.
 */
export class OriginCookies {
  readonly #key = randomBytes(32)

  /** The value of `Set-Cookie`. */
  issue(origin: string): string {
    return `${this.#pair(origin)}; Path=/; Max-Age=${MAX_AGE_SECONDS}; HttpOnly; SameSite=Strict`
  }

  /** @param header the value of `Cookie` */
  vouchFor(origin: string, header: string | undefined): boolean {
    return header?.includes(this.#pair(origin)) === true
  }

  #pair(origin: string): string {
    return `etcd-origin-${createHmac('sha256', this.#key).update(origin).digest('hex').slice(0, 32)}=1`
  }
}
