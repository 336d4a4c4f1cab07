import { useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { notifyError } from '../parts/notices.ts'
import { words } from '../words/words.ts'

interface NewKeyFormProps {
  /** The initial text of the name field. */
  readonly start: string
  /** A pattern that the name must match. */
  readonly pattern?: string
  readonly action: string
  readonly begin: (name: string) => Promise<void>
  /** Rendered below the name field. */
  readonly children: ComponentChildren
}

export function NewKeyForm({ start, pattern, action, begin, children }: NewKeyFormProps): VNode {
  const [name, setName] = useState(start)
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    begin(name).catch(notifyError)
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
