import type { VNode } from 'preact'
import { useModal } from '../parts/dialog.tsx'
import { SignInForm } from '../session/sign-in-form.tsx'
import { session, signIn } from '../session/session.ts'
import { words } from '../words/words.ts'

/** Asks who uses the page. What is behind it stays as it is. */
export function SignIn(): VNode {
  const dialog = useModal()
  const { user } = session.peek()
  return (
    <dialog
      ref={dialog}
      class="sign-in"
      aria-labelledby="sign-in"
      // Nothing works without a user.
      onCancel={(event) => event.preventDefault()}
      onClose={() => dialog.current?.showModal()}
    >
      <div class="dialog-body">
        <h2 id="sign-in">{words.signIn}</h2>
        <p class="aside">{user === undefined ? words.whySignIn : words.whySignInAgain}</p>
        <SignInForm user={user} signIn={signIn} />
      </div>
    </dialog>
  )
}
