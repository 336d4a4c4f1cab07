import type { VNode } from 'preact'
import { OWN_VERSION } from '@etcd-ts/api'
import { ownCluster, ownName } from '../cluster/cluster.ts'
import { live } from '../feed/live.ts'
import { Icon } from '../parts/icon.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { keysRoute, route } from '../route/location.ts'
import { addressOf, type Route } from '../route/route.ts'
import { session, signOut } from '../session/session.ts'
import { words } from '../words/words.ts'
import { Banner } from './banner.tsx'

/** Maps each detail page to its navigation tab. */
const partOf: Partial<Record<Route['page'], Route['page']>> = {
  member: 'cluster',
  space: 'cluster',
  user: 'users',
  role: 'users',
}

export function Header(): VNode {
  const { page } = route.value
  const here = partOf[page] ?? page
  const { user } = session.value
  const places: Route[] = [{ page: 'cluster' }, keysRoute(), { page: 'leases' }]
  if (live.value?.access.isRoot === true) places.push({ page: 'users' })
  return (
    <header class="top">
      <a class="brand" aria-label="etcd" href={addressOf({ page: 'cluster' })}>
        <Mark />
        <span>etcd</span>
      </a>
      <nav aria-label={words.pages}>
        {places.map((place) => {
          return (
            <a
              key={place.page}
              href={addressOf(place)}
              aria-current={place.page === here ? 'page' : undefined}
            >
              {words.pageNames[place.page]}
            </a>
          )
        })}
      </nav>
      <Banner page={page} />
      <div class="identity">
        <p class="name" title={ownName.value}>
          <PlainText text={ownName.value} />
        </p>
        <p>{ownCluster.value}</p>
        <p class="version">etcd-ts {OWN_VERSION}</p>
      </div>
      {user !== undefined && (
        <div class="user">
          <a href={addressOf({ page: 'user', name: user })} title={words.yourPermissions}>
            {user}
          </a>
          <button
            type="button"
            class="quiet icon-only"
            title={words.signOut}
            aria-label={words.signOut}
            onClick={signOut}
          >
            <Icon name="leave" />
          </button>
        </div>
      )}
    </header>
  )
}

/** The logo: three connected members. */
function Mark(): VNode {
  return (
    <svg class="mark" viewBox="0 0 20 20" aria-hidden="true">
      <path d="M10 4 4 15h12z" />
      <circle cx="10" cy="4" r="2.8" />
      <circle cx="4" cy="15" r="2.8" />
      <circle cx="16" cy="15" r="2.8" />
    </svg>
  )
}
