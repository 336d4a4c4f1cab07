/** What the page knows of the store while it is open, for whoever uses it. */
import { effect, signal } from '@preact/signals'
import type { Key, Keys } from '@etcd-ts/client/web'
import { covers, type Rights, rightsOf, within } from '../rights/rights.ts'
import { ask, session, type Session } from '../session/session.ts'
import { Feed } from './feed.ts'

export interface Live {
  readonly feed: Feed
  readonly rights: Rights
}

/** Undefined until it is known what the user may do. */
export const live = signal<Live | undefined>(undefined)
/** Why nothing is followed any more. */
export const liveFailure = signal<unknown>(undefined)

/** Whether the user of the page may write the key, or all of the keys. */
export function mayWrite(keys: Key | Keys): boolean {
  return covers(live.value?.rights.write ?? [], keys)
}

/** Whether the user of the page may write any of the keys. */
export function mayWriteSome(keys: Keys): boolean {
  return within(live.value?.rights.write ?? [], keys).length > 0
}

/** Follows the store for each user of the page in turn. What is shown stays until it is known what the next one may do. */
export function followStore(): void {
  effect(() => void follow(session.value))
}

const PERIOD_MS = 3_000

/** Begins anew whenever the user has got other rights, and after a failure. */
async function follow(current: Session): Promise<void> {
  const { etcd, user } = current
  const isOver = (): boolean => current !== session.peek()
  let feed: Feed | undefined
  let followed = ''
  for (; !isOver(); await new Promise((resolve) => setTimeout(resolve, PERIOD_MS))) {
    // Without a user there are no rights that could change.
    if (followed !== '' && (user === undefined || document.hidden)) continue
    try {
      // Where somebody has to sign in first, another session goes on, with a feed of its own.
      const rights = await ask((etcd) => rightsOf(etcd, user))
      if (isOver()) break
      if (followed === JSON.stringify(rights)) continue
      feed?.stop()
      const next = new Feed(etcd)
      feed = next
      followed = JSON.stringify(rights)
      live.value = { feed, rights }
      liveFailure.value = undefined
      ask(() => next.run(rights.read)).catch((error: unknown) => {
        if (isOver() || feed !== next) return
        liveFailure.value = error
        followed = ''
      })
    } catch (error) {
      if (!isOver()) liveFailure.value = error
    }
  }
  feed?.stop()
}
