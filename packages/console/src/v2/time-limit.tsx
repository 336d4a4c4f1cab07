import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { timeLimitCommands } from '../commands/v2-commands.ts'
import { tell } from '../parts/notices.ts'
import { Question } from '../parts/question.tsx'
import { words } from '../words/words.ts'
import { writeNode } from './calls.ts'
import { v2Target } from './command-target.ts'
import { type NodeQuestionProps, unlessChanged } from './delete-node.tsx'

/** Says when a key of API 2 is to end, or that it is to stay. */
export function TimeLimit({ path, node, onEnd }: NodeQuestionProps): VNode {
  const { value = '', ttl, modifiedIndex } = node
  const [seconds, setSeconds] = useState(ttl)
  const run = async (): Promise<void> => {
    const { modifiedIndex: index } = await unlessChanged(() =>
      writeNode(path, { value, ttl: seconds, prevIndex: modifiedIndex }),
    )
    tell({ text: words.saved(index) })
  }
  return (
    <Question
      title={words.v2.timeLimit}
      action={words.save}
      commands={timeLimitCommands(v2Target(), path, value, seconds)}
      run={run}
      onEnd={onEnd}
    >
      <SecondsInput seconds={seconds} onInput={setSeconds} />
    </Question>
  )
}

/** Seconds that something is to live, or nothing. */
export function SecondsInput({
  seconds,
  onInput,
}: {
  readonly seconds: number | undefined
  readonly onInput: (seconds: number | undefined) => void
}): VNode {
  return (
    <label>
      {words.v2.endsAfter}
      <input
        type="number"
        min={1}
        value={seconds ?? ''}
        placeholder={words.v2.stays}
        onInput={({ currentTarget }) => onInput(currentTarget.valueAsNumber || undefined)}
      />
    </label>
  )
}
