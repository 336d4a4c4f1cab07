import type { VNode } from 'preact'
import { live } from '../feed/live.ts'
import type { NamedRoute, PlainRoute } from '../route/route.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import { RolePage } from './role-page.tsx'
import { UserPage } from './user-page.tsx'
import { users } from './users.ts'
import { UsersPage } from './users-page.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import type { Access } from '../access/access.ts'
import { session } from '../session/session.ts'
import { AccessSummary } from './permissions.tsx'

interface UsersPagesProps {
  readonly place: NamedRoute | PlainRoute
}

/** Routes between the user and role pages. A user without the root role sees only their own permissions. */
export function UsersPages({ place }: UsersPagesProps): VNode {
  const access = live.value?.access
  return (
    <main class="cluster">
      {access?.isRoot === true && <AllUsers place={place} />}
      {access?.isRoot === false && <OwnPermissions access={access} />}
    </main>
  )
}

function AllUsers({ place }: UsersPagesProps): VNode {
  const { value, error } = users.use()
  return (
    <>
      {value === undefined && error !== undefined && <p class="failure">{failureText(error)}</p>}
      {value === undefined && error === undefined && <p class="aside">{words.reading}</p>}
      {value && place.page === 'user' && <UserPage key={place.name} name={place.name} all={value} />}
      {value && place.page === 'role' && <RolePage key={place.name} name={place.name} all={value} />}
      {value && !('name' in place) && <UsersPage all={value} />}
    </>
  )
}

function OwnPermissions({ access }: { readonly access: Access }): VNode {
  return (
    <article class="panel member" aria-labelledby="user">
      <h1 id="user">
        <PlainText text={session.value.user ?? ''} />
      </h1>
      <AccessSummary access={access} />
      <p class="aside">{words.whoGivesRoles}</p>
    </article>
  )
}
