import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { Dialog } from '../parts/dialog.tsx'
import { shortcuts, useShortcut } from '../parts/shortcuts.ts'
import { words } from '../words/words.ts'

export function ShortcutsDialog(): VNode | null {
  const [isOpen, setOpen] = useState(false)
  useShortcut('?', words.listShortcuts, () => setOpen(true))
  if (!isOpen) return null
  return (
    <Dialog title={words.shortcuts} onEnd={() => setOpen(false)}>
      <dl class="shortcuts">
        {[...shortcuts.value].map(({ key, label }) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{label}</dd>
          </div>
        ))}
        <div>
          <dt>
            <kbd>↑</kbd> <kbd>↓</kbd> <kbd>←</kbd> <kbd>→</kbd>
          </dt>
          <dd>{words.moveInTree}</dd>
        </div>
      </dl>
      <form method="dialog" class="actions">
        <button autofocus>{words.close}</button>
      </form>
    </Dialog>
  )
}
