import { useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import type { Commands } from '../commands/command-line.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import { Dialog } from './dialog.tsx'
import { EquivalentCommands } from './equivalent-commands.tsx'

export interface ConfirmDialogProps {
  readonly title: string
  readonly children: ComponentChildren
  readonly action: string
  /** Styles the confirm button as dangerous, and focuses Cancel. */
  readonly isDestructive?: boolean
  readonly commands: Commands
  /** Performs the action. If it throws, the dialog stays open and shows the error. */
  readonly run: () => Promise<void>
  readonly onEnd: () => void
}

export function ConfirmDialog({
  title,
  children,
  action,
  isDestructive = false,
  commands,
  run,
  onEnd,
}: ConfirmDialogProps): VNode {
  const [failure, setFailure] = useState('')
  const [isBusy, setBusy] = useState(false)
  const go = async (): Promise<void> => {
    setBusy(true)
    setFailure('')
    try {
      await run()
      onEnd()
    } catch (error) {
      setFailure(failureText(error))
      setBusy(false)
    }
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    void go()
  }
  return (
    <Dialog title={title} onEnd={onEnd}>
      <form class="question" onSubmit={onSubmit}>
        {children}
        {failure !== '' && (
          <p class="failure" role="alert">
            {failure}
          </p>
        )}
        <EquivalentCommands commands={commands} />
        <div class="actions">
          <button type="button" autofocus={isDestructive} onClick={onEnd}>
            {words.cancel}
          </button>
          <button class={isDestructive ? 'danger' : 'primary'} disabled={isBusy}>
            {action}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
