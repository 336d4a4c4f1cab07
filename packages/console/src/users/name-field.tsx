import type { VNode } from 'preact'
import { words } from '../words/words.ts'

interface NameFieldProps {
  readonly value: string
  readonly onInput: (name: string) => void
}

/** Takes the name of a user or role. */
export function NameField({ value, onInput }: NameFieldProps): VNode {
  return (
    <label>
      {words.name}
      <input
        value={value}
        required
        // `etcdctl` reads what follows a colon as the password.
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
