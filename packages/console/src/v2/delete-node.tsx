import type { VNode } from 'preact'
import { deleteV2Commands } from '../commands/v2-commands.ts'
import { DeleteDialog } from '../keys/value/delete-dialog.tsx'
import { words } from '../words/words.ts'
import { deleteNode, V2Error, type V2Node, writeNode, v2Target } from './calls.ts'

export interface NodeDialogProps {
  readonly path: string
  readonly node: V2Node
  readonly onEnd: () => void
}

/**
 * Deletes a v2 key unless it was modified. The undo uses the value in memory, because the v2 store keeps no history.
 */
export function DeleteNode({ path, node, onEnd }: NodeDialogProps): VNode {
  const { value, ttl, modifiedIndex } = node
  return (
    <DeleteDialog
      path={path}
      commands={deleteV2Commands(v2Target(), path, modifiedIndex)}
      remove={() => unlessChanged(() => deleteNode(path, { prevIndex: modifiedIndex }))}
      restore={() => writeNode(path, { value, ttl, prevExist: false })}
      onEnd={onEnd}
    >
      {words.v2.noHistory}
    </DeleteDialog>
  )
}

/** Runs a request that has `prevIndex`, and turns a failed comparison into a readable error. */
export async function unlessChanged<Result>(call: () => Promise<Result>): Promise<Result> {
  try {
    return await call()
  } catch (error) {
    throw error instanceof V2Error && error.reason === 'conflict'
      ? new Error(words.modifiedConcurrently)
      : error
  }
}
