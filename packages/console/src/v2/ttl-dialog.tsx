import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { ttlCommands } from '../commands/v2-commands.ts'
import { notify } from '../parts/notices.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { words } from '../words/words.ts'
import { writeNode, v2Target } from './calls.ts'
import { type NodeDialogProps, unlessChanged } from './delete-node.tsx'

export function TtlDialog({ path, node, onEnd }: NodeDialogProps): VNode {
  const { value = '', ttl, modifiedIndex } = node
  const [seconds, setSeconds] = useState(ttl)
  const run = async (): Promise<void> => {
    const { modifiedIndex: index } = await unlessChanged(() =>
      writeNode(path, { value, ttl: seconds, prevIndex: modifiedIndex }),
    )
    notify({ text: words.saved(index) })
  }
  return (
    <ConfirmDialog
      title={words.v2.setTtl}
      action={words.save}
      commands={ttlCommands(v2Target(), path, value, seconds)}
      run={run}
      onEnd={onEnd}
    >
      <SecondsInput seconds={seconds} onInput={setSeconds} />
    </ConfirmDialog>
  )
}

export function SecondsInput({
  seconds,
  onInput,
}: {
  readonly seconds: number | undefined
  readonly onInput: (seconds: number | undefined) => void
}): VNode {
  return (
    <label>
      {words.v2.ttlSeconds}
      <input
        type="number"
        min={1}
        value={seconds ?? ''}
        placeholder={words.v2.noExpiry}
        onInput={({ currentTarget }) => onInput(currentTarget.valueAsNumber || undefined)}
      />
    </label>
  )
}
