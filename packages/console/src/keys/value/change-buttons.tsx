import type { VNode } from 'preact'
import { Icon } from '../../parts/icon.tsx'
import { useShortcut } from '../../parts/shortcuts.ts'
import { words } from '../../words/words.ts'

export function ChangeButtons({
  onDelete,
  onEdit,
}: {
  readonly onDelete: () => void
  readonly onEdit: () => void
}): VNode {
  useShortcut('e', words.edit, onEdit)
  useShortcut('Delete', words.delete, onDelete)
  return (
    <>
      <button type="button" onClick={onDelete}>
        <Icon name="delete" />
        {words.delete}
      </button>
      <button type="button" class="primary" onClick={onEdit}>
        <Icon name="edit" />
        {words.edit}
      </button>
    </>
  )
}
