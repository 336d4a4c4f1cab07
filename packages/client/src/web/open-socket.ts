import { SAME_ORIGIN_HEADER, UNARY_SUBPROTOCOL } from '@etcd-ts/api'
import { withAnySignal } from '../core/async.ts'
import type { Clock } from '../core/clock.ts'

export const OPEN_TIMEOUT_MS = 5_000
/** The size of the largest usual cluster. */
const COOKIE_REQUESTS = 7

/** Browsers cannot set headers on a WebSocket, so the gateway accepts the token in the list of subprotocols. */
export function newSocket(httpUrl: string, token: string | undefined, ...subprotocols: string[]): WebSocket {
  const bearer = token === undefined ? [] : ['Bearer', token]
  return new WebSocket(httpUrl.replace(/^http/, 'ws'), [...subprotocols, ...bearer])
}

/** Resolves to true once the WebSocket is open, or to false if it closes first. */
export function opens(socket: WebSocket, signal: AbortSignal, clock: Clock): Promise<boolean> {
  const timer = clock.setTimer(OPEN_TIMEOUT_MS, () => socket.close())
  return new Promise((resolve) => {
    const settle = (isOpen: boolean): void => {
      timer.cancel()
      resolve(isOpen)
    }
    socket.addEventListener('open', () => settle(true))
    socket.addEventListener('close', () => settle(false))
    socket.addEventListener('error', () => settle(false)) // no close event follows if the page's policy forbids it
    signal.addEventListener('abort', () => socket.close())
    if (signal.aborted) socket.close()
  })
}

/**
 * Browsers delay every WebSocket of a page by seconds once several handshakes have failed. A `fetch` fails at no such cost.
 *
 * @returns whether the endpoint may serve `UNARY_SUBPROTOCOL`
 * @throws TypeError if the browser shows no response; another error after a timeout or a proxy's error, or if `signal` aborts
 */
export async function probe(
  httpUrl: string,
  token: string | undefined,
  signal: AbortSignal,
  clock: Clock,
): Promise<boolean> {
  const late = new AbortController()
  const timer = clock.setTimer(OPEN_TIMEOUT_MS, () => late.abort())
  const url = `${httpUrl.split('?')[0]}?${UNARY_SUBPROTOCOL}`
  const headers = { ...(token !== undefined && { Authorization: token }) }
  return withAnySignal([signal, late.signal], async (signal) => {
    // A proxy that rejects the GET without CORS headers looks like a network error. A read tells the two apart.
    const probed = await fetch(url, { headers, signal }).catch(() => undefined)
    const response = probed ?? (await listMembers(url, token, signal))
    await response.text()
    const { status } = response
    // etcd rejects the method with 405 or 501. These others come from a proxy, and say nothing about the member.
    if (status === 429 || (status >= 500 && status !== 501)) throw new Error(`status ${status}`)
    return probed === undefined || status === 204
  }).finally(() => timer.cancel())
}

/**
 * Behind a reverse proxy that rewrites `Host`, a member accepts a page's handshake only with a cookie, which it sets in
 * response to a POST from the same origin. The proxy may take turns among the members, and each has its own cookie.
 *
 * @returns whether a failed handshake is worth repeating
 */
export async function obtainCookies(
  httpUrl: string,
  token: string | undefined,
  signal: AbortSignal,
  clock: Clock,
): Promise<boolean> {
  if (!isOwnOrigin(httpUrl)) return false
  const late = new AbortController()
  const timer = clock.setTimer(OPEN_TIMEOUT_MS / 2, () => late.abort())
  return withAnySignal([signal, late.signal], async (signal) => {
    const isServed = (): Promise<boolean> =>
      listMembers(httpUrl, token, signal)
        .then((response) => response.text().then(() => response.status < 500))
        .catch(() => false)
    if (!(await isServed())) return false
    await Promise.all(Array.from({ length: COOKIE_REQUESTS - 1 }, isServed))
    return true
  }).finally(() => timer.cancel())
}

export function postHeaders(httpUrl: string, token: string | undefined): Record<string, string> {
  return {
    'Content-Type': 'application/json',
    ...(token !== undefined && { Authorization: token }),
    ...(isOwnOrigin(httpUrl) && { [SAME_ORIGIN_HEADER]: '1' }),
  }
}

/** A read that a member serves from memory. @param httpUrl that of any method */
function listMembers(httpUrl: string, token: string | undefined, signal: AbortSignal): Promise<Response> {
  const url = `${httpUrl.slice(0, httpUrl.lastIndexOf('/v3/'))}/v3/cluster/member/list`
  return fetch(url, { method: 'POST', headers: postHeaders(url, token), body: '{}', signal })
}

/** False outside browsers. */
function isOwnOrigin(httpUrl: string): boolean {
  const { location } = globalThis as { readonly location?: { readonly origin: string } }
  return location !== undefined && new URL(httpUrl).origin === location.origin
}
