import type { VNode } from 'preact'
import { prefix } from '@etcd-ts/client/web'
import { deleteAllCommands } from '../../commands/key-commands.ts'
import { notify, notifyError } from '../../parts/notices.ts'
import { PlainText } from '../../parts/plain-text.tsx'
import { ConfirmDialog } from '../../parts/confirm-dialog.tsx'
import { commandTarget } from '../../session/session.ts'
import { count } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { deleteFolder, type FolderState, revertFolder } from './folder-state.ts'

export function DeleteFolder({
  path,
  state: { keys, revision },
  onEnd,
}: {
  readonly path: string
  readonly state: FolderState
  readonly onEnd: () => void
}): VNode {
  const run = async (): Promise<void> => {
    const deleted = await deleteFolder(path, revision)
    if (deleted === undefined) throw new Error(words.folderConflict)
    const restore = (): void => {
      revertFolder(path, deleted - 1, deleted).then((text) => notify({ text }), notifyError)
    }
    notify({ text: words.deleted, action: { text: words.undo, run: restore } })
  }
  return (
    <ConfirmDialog
      title={words.deleteKeys(keys, count(keys))}
      action={words.deleteAll}
      isDestructive
      commands={deleteAllCommands(commandTarget(), path, prefix(path).to)}
      run={run}
      onEnd={onEnd}
    >
      <PlainText text={path} />
      <p>{words.canUndoDeletion}</p>
    </ConfirmDialog>
  )
}
