/** The event feed and the permissions of the current user. */
import { effect, signal } from '@preact/signals'
import type { Key, Keys } from '@etcd-ts/client/web'
import { covers, type Access, accessOf, within } from '../access/access.ts'
import { request, session, type Session } from '../session/session.ts'
import { Feed } from './feed.ts'

export interface Live {
  readonly feed: Feed
  readonly access: Access
}

/** Undefined until the user's permissions have been loaded. */
export const live = signal<Live | undefined>(undefined)
export const liveFailure = signal<unknown>(undefined)

export function mayWrite(keys: Key | Keys): boolean {
  return covers(live.value?.access.write ?? [], keys)
}

export function mayWriteSome(keys: Keys): boolean {
  return within(live.value?.access.write ?? [], keys).length > 0
}

/** Runs a feed for each new session. The old one stays on screen until the new user's permissions have been loaded. */
export function followStore(): void {
  effect(() => void follow(session.value))
}

const PERIOD_MS = 3_000

/** Polls the user's permissions, and restarts the feed when they change or after a failure. */
async function follow(current: Session): Promise<void> {
  const { etcd, user } = current
  const isStale = (): boolean => current !== session.peek()
  let feed: Feed | undefined
  let followed = ''
  for (; !isStale(); await new Promise((resolve) => setTimeout(resolve, PERIOD_MS))) {
    // An anonymous session has no permissions that could change.
    if (followed !== '' && (user === undefined || document.hidden)) continue
    try {
      // If this triggers a sign-in, the new session starts its own feed and this loop ends.
      const access = await request((etcd) => accessOf(etcd, user))
      if (isStale()) break
      liveFailure.value = undefined
      if (followed === JSON.stringify(access)) continue
      feed?.stop()
      const next = new Feed(etcd)
      feed = next
      followed = JSON.stringify(access)
      live.value = { feed, access }
      request(() => next.run(access.read)).catch((error: unknown) => {
        if (isStale() || feed !== next) return
        liveFailure.value = error
        followed = ''
      })
    } catch (error) {
      if (!isStale()) liveFailure.value = error
    }
  }
  feed?.stop()
}
