import type { Etcd, Member, Status } from '@etcd-ts/client/web'

/** Backoff state per unreachable URL. An advertised client URL may never be reachable from the browser's network. */
const unreached = new Map<string, { readonly againAtMs: number; readonly pauseMs: number }>()

/** The client URLs known when the page was loaded. The Content Security Policy blocks requests to any other. */
let allowed: ReadonlySet<string> | undefined

/** Whether the member joined after the page was loaded, so that the page must be reloaded to query it. */
export function isNewcomer({ clientUrls: [url] }: Member): boolean {
  return url !== undefined && allowed?.has(url) === false
}

const PAUSE_FIRST_MS = 5_000
const PAUSE_MAX_MS = 300_000

/** Requests the status of each reachable member that is not down. `own` is that of the connected member. */
export async function readStatuses(
  etcd: Etcd,
  members: readonly Member[],
  own: Status,
  isDown: (member: Member) => boolean,
): Promise<ReadonlyMap<bigint, Status>> {
  if (members.length > 0) allowed ??= new Set(members.flatMap(({ clientUrls }) => clientUrls))
  const statuses = new Map([[own.memberId, own]])
  const others = members.filter((member) => member.id !== own.memberId && !isDown(member))
  await Promise.all(
    others.map(async (member) => {
      const {
        id,
        clientUrls: [url],
      } = member
      if (url === undefined || isNewcomer(member)) return
      const failure = unreached.get(url)
      if (failure && performance.now() < failure.againAtMs) return
      try {
        statuses.set(id, await etcd.maintenance.status(url, { timeoutMs: 1_000 }))
        unreached.delete(url)
      } catch {
        const pauseMs = Math.min(2 * (failure?.pauseMs ?? PAUSE_FIRST_MS / 2), PAUSE_MAX_MS)
        unreached.set(url, { pauseMs, againAtMs: performance.now() + pauseMs })
      }
    }),
  )
  return statuses
}
