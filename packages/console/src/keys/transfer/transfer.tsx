import { useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { prefix } from '@etcd-ts/client/web'
import { saveCommands } from '../../commands/transfer-commands.ts'
import { notifyError } from '../../parts/notices.ts'
import { Progress } from '../../parts/progress.tsx'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { saveFile } from '../../parts/save-file.ts'
import { commandTarget } from '../../session/session.ts'
import { count } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { FilePreview } from './file-preview.tsx'
import { fileNameOf, readIntoFile, type Steps } from './save-folder.ts'

export function Transfer({ path }: { readonly path: string }): VNode {
  const [steps, setSteps] = useState<Steps | undefined>(undefined)
  const [file, setFile] = useState<File | undefined>(undefined)
  const saving = useRef(new AbortController())
  const chooser = useRef<HTMLInputElement>(null)
  const name = fileNameOf(path)
  const save = async (): Promise<void> => {
    const { signal } = (saving.current = new AbortController())
    setSteps({ done: 0, total: undefined })
    try {
      const content = await readIntoFile(path, setSteps, signal)
      if (content !== undefined) saveFile(content, name)
    } finally {
      setSteps(undefined)
    }
  }
  const onFile = ({ currentTarget }: { readonly currentTarget: HTMLInputElement }): void => {
    setFile(currentTarget.files?.[0])
    // Reset the input, so that choosing the same file again fires another event.
    currentTarget.value = ''
  }
  return (
    <section aria-labelledby="files">
      <h2 id="files">{words.files}</h2>
      <div class="toolbar">
        <button type="button" disabled={steps !== undefined} onClick={() => void save().catch(notifyError)}>
          {words.export}
        </button>
        <button type="button" onClick={() => chooser.current?.click()}>
          {words.import}
        </button>
        <input ref={chooser} type="file" hidden aria-label={words.import} onChange={onFile} />
      </div>
      {steps && (
        <Progress
          text={words.stepsDone(
            count(steps.done),
            steps.total === undefined ? undefined : count(steps.total),
          )}
          {...steps}
          onStop={() => saving.current.abort()}
        />
      )}
      {file && (
        <FilePreview key={`${file.name} ${file.lastModified}`} file={file} onEnd={() => setFile(undefined)} />
      )}
      {!file && <EquivalentCommands commands={saveCommands(commandTarget(), path, prefix(path).to, name)} />}
    </section>
  )
}
