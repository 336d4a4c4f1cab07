import type { ComponentChildren, VNode } from 'preact'
import type { Commands } from '../../commands/command-line.ts'
import { tell, tellFailure } from '../../parts/notices.ts'
import { PlainText } from '../../parts/plain-text.tsx'
import { Question } from '../../parts/question.tsx'
import { words } from '../../words/words.ts'

interface DeleteQuestionProps {
  readonly path: string
  readonly commands: Commands
  readonly remove: () => Promise<unknown>
  /** Creates the key as it was. */
  readonly putBack: () => Promise<unknown>
  readonly onEnd: () => void
  /** Whether there is a way back. */
  readonly children: ComponentChildren
}

/** Deletes a key, and offers the way back afterwards. */
export function DeleteQuestion(props: DeleteQuestionProps): VNode {
  const { path, commands, remove, putBack, onEnd, children } = props
  const undo = (): void => {
    putBack().then(() => tell({ text: words.restored }), tellFailure)
  }
  const run = async (): Promise<void> => {
    await remove()
    tell({ text: words.deleted, action: { text: words.undo, run: undo } })
  }
  return (
    <Question
      title={words.deleteKey}
      action={words.delete}
      isLoss
      commands={commands}
      run={run}
      onEnd={onEnd}
    >
      <PlainText text={path} />
      <p>{children}</p>
    </Question>
  )
}
