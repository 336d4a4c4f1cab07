/** Which client URLs the page asks. An advertised URL may never be reachable from the browser's network. */
import type { Diagnosis, Member } from '@etcd-ts/client/web'

/** The URLs that have failed, with their backoff. */
const unreached = new Map<string, { readonly againAtMs: number; readonly pauseMs: number }>()

/** The client URLs known when the page was loaded. The Content Security Policy blocks requests to any other. */
let allowed: ReadonlySet<string> | undefined

const PAUSE_FIRST_MS = 5_000
const PAUSE_MAX_MS = 60_000

/** Whether the member joined after the page was loaded, so that the page must be reloaded to query it. */
export function isNewcomer({ clientUrls }: Pick<Member, 'clientUrls'>): boolean {
  return clientUrls.length > 0 && clientUrls.every((url) => allowed?.has(url) === false)
}

export function isWorthAsking(url: string): boolean {
  const isDue = performance.now() >= (unreached.get(url)?.againAtMs ?? 0)
  return /^https?:/.test(url) && allowed?.has(url) !== false && isDue
}

export function noteReach({ members, isListed, failures, notReady = [] }: Diagnosis): void {
  if (isListed) allowed ??= new Set(members.flatMap(({ clientUrls }) => clientUrls))
  for (const { endpoint, facts } of members) if (facts && endpoint) unreached.delete(endpoint)
  for (const { endpoint, hasResponded } of failures) {
    if (hasResponded || notReady.some((each) => each.endpoint === endpoint)) continue
    backOff(endpoint)
  }
}

function backOff(url: string): void {
  const pauseMs = Math.min(2 * (unreached.get(url)?.pauseMs ?? PAUSE_FIRST_MS / 2), PAUSE_MAX_MS)
  unreached.set(url, { pauseMs, againAtMs: performance.now() + pauseMs })
}

/** Whether the page's URL is no member's, so that the other members may reject it unless it is in their `--cors`. */
export function isAtAlias(clientUrls: readonly string[]): boolean {
  return !clientUrls.some((url) => URL.parse(url)?.origin === location.origin)
}

/** To a page, a rejected origin looks like a lost connection, which the client would retry until its timeout. One request settles it. */
export async function skipRejecting(urls: readonly string[], timeoutMs: number): Promise<void> {
  const check = (url: string): Promise<unknown> =>
    fetch(`${url.replace(/\/$/, '')}/livez`, { signal: AbortSignal.timeout(timeoutMs) })
      .then((response) => response.text())
      .catch((error: unknown) => error instanceof TypeError && backOff(url))
  await Promise.all(urls.filter(isWorthAsking).map(check))
}
