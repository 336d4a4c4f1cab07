import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { words } from '../words/words.ts'

interface NameFieldProps {
  readonly value: string
  readonly onInput: (name: string) => void
}

export function NameField({ value, onInput }: NameFieldProps): VNode {
  return (
    <label>
      {words.name}
      <input
        value={value}
        required
        // `etcdctl` treats the text after a colon as the password.
        pattern="[^:]+"
        title={words.withoutColon}
        autofocus
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
    </label>
  )
}

interface PasswordFieldProps {
  readonly label: string
  readonly value: string
  readonly onInput: (password: string) => void
}

/** The input for a new password. It can be revealed, so there is no confirmation field. */
export function PasswordField({ label, value, onInput }: PasswordFieldProps): VNode {
  const [isShown, setShown] = useState(false)
  return (
    <>
      <label>
        {label}
        <input
          {...(isShown ? { type: 'text' as const } : { type: 'password' as const })}
          value={value}
          required
          autocomplete="new-password"
          autocapitalize="none"
          spellcheck={false}
          onInput={({ currentTarget }) => onInput(currentTarget.value)}
        />
      </label>
      <label class="check">
        <input
          type="checkbox"
          checked={isShown}
          onChange={({ currentTarget }) => setShown(currentTarget.checked)}
        />
        {words.showPassword}
      </label>
    </>
  )
}
