import type { Etcd, Member, Status } from '@etcd-ts/client/web'

/** Addresses that the browser has not reached, and when it is worth another try: a member may have other addresses for its clients. */
const unreached = new Map<string, { readonly againAtMs: number; readonly pauseMs: number }>()

/** Addresses of the members that there were when the page was loaded: its policy lets it call no others. */
let allowed: ReadonlySet<string> | undefined

/** Whether a member has joined since, so that the page cannot ask it before it is loaded anew. */
export function isNewcomer({ clientUrls: [url] }: Member): boolean {
  return url !== undefined && allowed?.has(url) === false
}

const PAUSE_FIRST_MS = 5_000
const PAUSE_MAX_MS = 300_000

/**
 * Asks each member how it is, where the browser reaches it.
 *
 * @param own what the member says that serves the page
 * @param isAway says which ones need not be asked
 */
export async function readStatuses(
  etcd: Etcd,
  members: readonly Member[],
  own: Status,
  isAway: (member: Member) => boolean,
): Promise<ReadonlyMap<bigint, Status>> {
  if (members.length > 0) allowed ??= new Set(members.flatMap(({ clientUrls }) => clientUrls))
  const statuses = new Map([[own.memberId, own]])
  const others = members.filter((member) => member.id !== own.memberId && !isAway(member))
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
