import type { VNode } from 'preact'
import { live } from '../feed/live.ts'
import type { NamedRoute, PlainRoute } from '../route/route.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import { OwnRights } from './own-rights.tsx'
import { RolePage } from './role-page.tsx'
import { UserPage } from './user-page.tsx'
import { users } from './users.ts'
import { UsersPage } from './users-page.tsx'

interface UsersPagesProps {
  readonly place: NamedRoute | PlainRoute
}

/** Users and roles: all of them, or one. Whoever may not look after them sees what he may do himself. */
export function UsersPages({ place }: UsersPagesProps): VNode {
  const rights = live.value?.rights
  return (
    <main class="cluster">
      {rights?.isRoot === true && <AllUsers place={place} />}
      {rights?.isRoot === false && <OwnRights rights={rights} />}
    </main>
  )
}

function AllUsers({ place }: UsersPagesProps): VNode {
  const { value, error } = users.use()
  return (
    <>
      {error !== undefined && <p class="failure">{failureText(error)}</p>}
      {value === undefined && error === undefined && <p class="aside">{words.reading}</p>}
      {value && place.page === 'user' && <UserPage key={place.name} name={place.name} all={value} />}
      {value && place.page === 'role' && <RolePage key={place.name} name={place.name} all={value} />}
      {value && !('name' in place) && <UsersPage all={value} />}
    </>
  )
}
