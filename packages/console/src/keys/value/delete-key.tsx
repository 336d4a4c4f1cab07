import type { VNode } from 'preact'
import { ConflictError, type Entry } from '@etcd-ts/client/web'
import { deleteCommands } from '../../commands/key-commands.ts'
import { commandTarget } from '../../session/command-target.ts'
import { ask } from '../../session/session.ts'
import { words } from '../../words/words.ts'
import { DeleteQuestion } from './delete-question.tsx'

/** Deletes a key as it is shown. */
export function DeleteKey({
  entry,
  onEnd,
}: {
  readonly entry: Entry<Uint8Array>
  readonly onEnd: () => void
}): VNode {
  const { key, value, revision } = entry
  const remove = async (): Promise<void> => {
    try {
      await ask((etcd) => etcd.delete(key, { ifRevision: revision }))
    } catch (error) {
      throw error instanceof ConflictError ? new Error(words.changedMeanwhile) : error
    }
  }
  return (
    <DeleteQuestion
      path={key}
      commands={deleteCommands(commandTarget(), key, revision)}
      remove={remove}
      putBack={() => ask((etcd) => etcd.put(key, value, { ifRevision: 0 }))}
      onEnd={onEnd}
    >
      {words.deletionIsUndone}
    </DeleteQuestion>
  )
}
