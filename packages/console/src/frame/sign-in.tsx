import type { VNode } from 'preact'
import { useModal } from '../parts/dialog.tsx'
import { SignInForm } from '../session/sign-in-form.tsx'
import { session, signIn } from '../session/session.ts'
import { words } from '../words/words.ts'

/** A modal sign-in dialog. The page behind it keeps its state. */
export function SignIn(): VNode {
  const dialog = useModal()
  const { user } = session.peek()
  return (
    <dialog
      ref={dialog}
      class="sign-in"
      aria-labelledby="sign-in"
      // The dialog cannot be dismissed, because every request needs a user.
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
