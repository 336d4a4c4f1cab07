import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { words } from '../words/words.ts'

interface PasswordFieldProps {
  readonly label: string
  readonly value: string
  readonly onInput: (password: string) => void
}

/** Takes a new password, which one can look at instead of typing it twice. */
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
