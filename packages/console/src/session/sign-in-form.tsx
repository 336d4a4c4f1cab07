import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import { needsUser } from './session.ts'

interface SignInFormProps {
  /** Prefills the name field. */
  readonly user?: string | undefined
  readonly signIn: (name: string, password: string) => Promise<void>
}

export function SignInForm({ user = '', signIn }: SignInFormProps): VNode {
  const [name, setName] = useState(user)
  const [password, setPassword] = useState('')
  const [failure, setFailure] = useState('')
  const [isBusy, setBusy] = useState(false)
  const go = async (): Promise<void> => {
    setBusy(true)
    setFailure('')
    try {
      await signIn(name, password)
    } catch (error) {
      setFailure(needsUser(error) ? words.wrongPassword : failureText(error))
    }
    setBusy(false)
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    void go()
  }
  return (
    <form class="question" onSubmit={onSubmit}>
      <label>
        {words.userName}
        <input
          value={name}
          required
          autofocus
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
      <label>
        {words.password}
        <input
          type="password"
          value={password}
          required
          autocomplete="current-password"
          onInput={({ currentTarget }) => setPassword(currentTarget.value)}
        />
      </label>
      {failure !== '' && (
        <p class="failure" role="alert">
          {failure}
        </p>
      )}
      <button class="primary" disabled={isBusy}>
        {words.signIn}
      </button>
    </form>
  )
}
