import type { ComponentChildren, VNode } from 'preact'
import type { Commands } from '../../commands/command-line.ts'
import { notify, notifyError } from '../../parts/notices.ts'
import { PlainText } from '../../parts/plain-text.tsx'
import { ConfirmDialog } from '../../parts/confirm-dialog.tsx'
import { words } from '../../words/words.ts'

interface DeleteDialogProps {
  readonly path: string
  readonly commands: Commands
  readonly remove: () => Promise<unknown>
  /** Recreates the key with its old value. */
  readonly restore: () => Promise<unknown>
  readonly onEnd: () => void
  /** A note on whether the deletion can be undone. */
  readonly children: ComponentChildren
}

export function DeleteDialog(props: DeleteDialogProps): VNode {
  const { path, commands, remove, restore, onEnd, children } = props
  const undo = (): void => {
    restore().then(() => notify({ text: words.restored }), notifyError)
  }
  const run = async (): Promise<void> => {
    await remove()
    notify({ text: words.deleted, action: { text: words.undo, run: undo } })
  }
  return (
    <ConfirmDialog
      title={words.deleteKey}
      action={words.delete}
      isDestructive
      commands={commands}
      run={run}
      onEnd={onEnd}
    >
      <PlainText text={path} />
      <p>{children}</p>
    </ConfirmDialog>
  )
}
