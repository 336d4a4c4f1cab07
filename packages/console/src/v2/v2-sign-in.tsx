import { useEffect, useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { cluster } from '../cluster/cluster.ts'
import { tellFailure } from '../parts/notices.ts'
import { SignInForm } from '../session/sign-in-form.tsx'
import { words } from '../words/words.ts'
import { send, type V2User, v2User } from './calls.ts'

/** Asks for a user of API 2 where guests may not see its keys. @param children what is there in all other cases */
export function V2SignIn({ children }: { readonly children: ComponentChildren }): VNode {
  const [refused, setRefused] = useState<{ readonly user: V2User | undefined } | undefined>(undefined)
  const user = v2User.value
  useEffect(() => {
    let isOver = false
    const read = async (): Promise<void> => {
      const { status } = await send('HEAD', '/')
      // Otherwise somebody else has signed in meanwhile.
      if (!isOver) setRefused(status === 401 ? { user } : undefined)
    }
    read().catch(tellFailure)
    return () => {
      isOver = true
    }
  }, [user])
  if (cluster.value?.v2 === 'closed') return <p class="note">{words.v2.isClosed}</p>
  if (refused === undefined) return <>{children}</>
  const signIn = async (name: string, password: string): Promise<void> => {
    v2User.value = { name, password }
  }
  return (
    <>
      <p class="note">{refused.user === undefined ? words.v2.whySignIn : words.wrongPassword}</p>
      <SignInForm signIn={signIn} />
    </>
  )
}
