import { useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { tellFailure } from '../parts/notices.ts'
import { words } from '../words/words.ts'

interface NewKeyFormProps {
  /** What the name may begin with. */
  readonly start: string
  /** Names that are allowed; default: all. */
  readonly pattern?: string
  /** What the button says. */
  readonly action: string
  readonly begin: (name: string) => Promise<void>
  /** What stands below the name. */
  readonly children: ComponentChildren
}

/** Asks for the name of a new key. */
export function NewKeyForm({ start, pattern, action, begin, children }: NewKeyFormProps): VNode {
  const [name, setName] = useState(start)
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    begin(name).catch(tellFailure)
  }
  return (
    <form class="new-key" onSubmit={onSubmit}>
      <h1>{words.newKey}</h1>
      <label>
        {words.name}
        <input
          class="code-input"
          value={name}
          required
          pattern={pattern}
          autofocus
          autocomplete="off"
          spellcheck={false}
          placeholder="/config/color"
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
      {children}
      <button class="primary">{action}</button>
    </form>
  )
}
