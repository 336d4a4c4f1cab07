import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { type Entry, ConflictError } from '@etcd-ts/client/web'
import { getCommands, deleteCommands } from '../../commands/key-commands.ts'
import { mayWrite } from '../../feed/live.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { commandTarget, request } from '../../session/session.ts'
import { words } from '../../words/words.ts'
import { ChangeButtons } from './change-buttons.tsx'
import { Facts } from './facts.tsx'
import { drafts } from './key-drafts.ts'
import { ShownValue } from './shown-value.tsx'
import { DeleteDialog } from './delete-dialog.tsx'

export function ValueView({ entry }: { readonly entry: Entry<Uint8Array> }): VNode {
  const { key, value } = entry
  const [isDeleting, setDeleting] = useState(false)
  return (
    <section aria-label={words.value}>
      <Facts entry={entry} />
      <ShownValue name={key} value={value}>
        {mayWrite(key) && (
          <ChangeButtons onDelete={() => setDeleting(true)} onEdit={() => void drafts.edit(key, entry)} />
        )}
      </ShownValue>
      <EquivalentCommands commands={getCommands(commandTarget(), key)} />
      {isDeleting && <DeleteKey entry={entry} onEnd={() => setDeleting(false)} />}
    </section>
  )
}

/** Deletes a key, unless it was modified after the version that is shown. */
function DeleteKey({
  entry,
  onEnd,
}: {
  readonly entry: Entry<Uint8Array>
  readonly onEnd: () => void
}): VNode {
  const { key, value, revision } = entry
  const remove = async (): Promise<void> => {
    try {
      await request((etcd) => etcd.delete(key, { ifRevision: revision }))
    } catch (error) {
      throw error instanceof ConflictError ? new Error(words.modifiedConcurrently) : error
    }
  }
  return (
    <DeleteDialog
      path={key}
      commands={deleteCommands(commandTarget(), key, revision)}
      remove={remove}
      restore={() => request((etcd) => etcd.put(key, value, { ifRevision: 0 }))}
      onEnd={onEnd}
    >
      {words.canUndoDeletion}
    </DeleteDialog>
  )
}
