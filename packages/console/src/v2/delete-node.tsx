import type { VNode } from 'preact'
import { deleteV2Commands } from '../commands/v2-commands.ts'
import { DeleteQuestion } from '../keys/value/delete-question.tsx'
import { words } from '../words/words.ts'
import { deleteNode, V2Error, type V2Node, writeNode } from './calls.ts'
import { v2Target } from './command-target.ts'

export interface NodeQuestionProps {
  readonly path: string
  readonly node: V2Node
  readonly onEnd: () => void
}

/** Deletes a key of API 2 as it is shown, and offers the way back: API 2 itself keeps no old values. */
export function DeleteNode({ path, node, onEnd }: NodeQuestionProps): VNode {
  const { value, ttl, modifiedIndex } = node
  return (
    <DeleteQuestion
      path={path}
      commands={deleteV2Commands(v2Target(), path, modifiedIndex)}
      remove={() => unlessChanged(() => deleteNode(path, { prevIndex: modifiedIndex }))}
      putBack={() => writeNode(path, { value, ttl, prevExist: false })}
      onEnd={onEnd}
    >
      {words.v2.noHistory}
    </DeleteQuestion>
  )
}

/** Makes a call with `prevIndex`. @throws Error that says who was faster */
export async function unlessChanged<Answer>(call: () => Promise<Answer>): Promise<Answer> {
  try {
    return await call()
  } catch (error) {
    throw error instanceof V2Error && error.reason === 'conflict' ? new Error(words.changedMeanwhile) : error
  }
}
