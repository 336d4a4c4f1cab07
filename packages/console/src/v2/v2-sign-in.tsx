import { useEffect, useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { cluster } from '../cluster/cluster.ts'
import { notifyError } from '../parts/notices.ts'
import { SignInForm } from '../session/sign-in-form.tsx'
import { words } from '../words/words.ts'
import { send, type V2User, v2User } from './calls.ts'

/** Shows a sign-in form if the v2 API denies access, and `children` otherwise. */
export function V2SignIn({ children }: { readonly children: ComponentChildren }): VNode {
  const [denied, setDenied] = useState<{ readonly user: V2User | undefined } | undefined>(undefined)
  const user = v2User.value
  useEffect(() => {
    let isStale = false
    const read = async (): Promise<void> => {
      const { status } = await send('HEAD', '/')
      // Ignore the result if the user has changed in the meantime.
      if (!isStale) setDenied(status === 401 ? { user } : undefined)
    }
    read().catch(notifyError)
    return () => {
      isStale = true
    }
  }, [user])
  if (cluster.value?.v2 === 'closed') return <p class="note">{words.v2.isClosed}</p>
  if (denied === undefined) return <>{children}</>
  const signIn = async (name: string, password: string): Promise<void> => {
    v2User.value = { name, password }
  }
  return (
    <>
      <p class="note">{denied.user === undefined ? words.v2.whySignIn : words.wrongPassword}</p>
      <SignInForm signIn={signIn} />
    </>
  )
}
