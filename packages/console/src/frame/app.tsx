import { useEffect } from 'preact/hooks'
import type { VNode } from 'preact'
import { ownCluster, ownName } from '../cluster/cluster.ts'
import { MemberPage } from '../cluster/member-page.tsx'
import { KeysPage } from '../keys/keys-page.tsx'
import { ClusterPage } from '../cluster/cluster-page.tsx'
import { SpacePage } from '../cluster/space/space-page.tsx'
import { LeasesPage } from '../leases/leases-page.tsx'
import { route } from '../route/location.ts'
import type { Route } from '../route/route.ts'
import { isSignInNeeded } from '../session/session.ts'
import { UsersPages } from '../users/users-pages.tsx'
import { V2Link } from '../v2/v2-link.tsx'
import { V2Page } from '../v2/v2-page.tsx'
import { words } from '../words/words.ts'
import { Header } from './header.tsx'
import { NoticeBar } from './notice-bar.tsx'
import { ShortcutsDialog } from './shortcuts-dialog.tsx'
import { SignIn } from './sign-in.tsx'

export function App(): VNode {
  const place = route.value
  const title = [nameOf(place) || words.pageNames[place.page], ownName.value, ownCluster.value, 'etcd']
    .filter(Boolean)
    .join(' – ')
  useEffect(() => {
    document.title = title
  }, [title])
  return (
    <>
      <Header />
      {place.page === 'cluster' && <ClusterPage />}
      {place.page === 'space' && <SpacePage />}
      {place.page === 'member' && <MemberPage id={place.id} />}
      {place.page === 'keys' && place.api !== 2 && (
        <KeysPage>
          <V2Link />
        </KeysPage>
      )}
      {place.page === 'keys' && place.api === 2 && <V2Page />}
      {place.page === 'leases' && <LeasesPage />}
      {(place.page === 'users' || place.page === 'user' || place.page === 'role') && (
        <UsersPages place={place} />
      )}
      <NoticeBar />
      <ShortcutsDialog />
      {isSignInNeeded.value && <SignIn />}
    </>
  )
}

/** The key, folder, user or role that the page shows, for the window title. */
function nameOf(place: Route): string | undefined {
  if (place.page === 'keys') return place.key || place.folder
  return 'name' in place ? place.name : undefined
}
