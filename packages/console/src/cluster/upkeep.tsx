import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { compactCommands, defragmentCommands } from '../commands/cluster-commands.ts'
import { AskButton } from '../parts/ask-button.tsx'
import { tell, tellFailure } from '../parts/notices.ts'
import { Question } from '../parts/question.tsx'
import { saveFile } from '../parts/save-file.ts'
import { commandTarget } from '../session/command-target.ts'
import { ask } from '../session/session.ts'
import { words } from '../words/words.ts'
import { readCluster } from './cluster.ts'

/** What one does for the store now and then. */
export function Upkeep({ revision }: { readonly revision: number }): VNode {
  return (
    <div class="toolbar">
      <button type="button" onClick={() => void saveBackup().catch(tellFailure)}>
        {words.saveBackup}
      </button>
      <AskButton text={words.compact}>{(onEnd) => <Compact newest={revision} onEnd={onEnd} />}</AskButton>
      <AskButton text={words.defragment}>{(onEnd) => <Defragment onEnd={onEnd} />}</AskButton>
    </div>
  )
}

function Compact({ newest, onEnd }: { readonly newest: number; readonly onEnd: () => void }): VNode {
  const [revision, setRevision] = useState(newest)
  const run = async (): Promise<void> => {
    await ask((etcd) => etcd.compact(revision, { physical: true }))
    tell({ text: words.compacted(revision) })
  }
  return (
    <Question
      title={words.compactTitle}
      action={words.compact}
      isLoss
      commands={compactCommands(commandTarget(), revision)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.whatCompactDoes}</p>
      <label>
        {words.upToRevision}
        <input
          type="number"
          min={1}
          max={newest}
          required
          value={revision}
          onInput={({ currentTarget }) => setRevision(currentTarget.valueAsNumber || newest)}
        />
      </label>
    </Question>
  )
}

function Defragment({ onEnd }: { readonly onEnd: () => void }): VNode {
  const run = async (): Promise<void> => {
    await ask((etcd, { core }) => etcd.maintenance.defragment(core.endpoint))
    tell({ text: words.defragmented })
    await readCluster()
  }
  return (
    <Question
      title={words.defragmentTitle}
      action={words.defragment}
      commands={defragmentCommands(commandTarget())}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.whatDefragmentDoes}</p>
    </Question>
  )
}

/** Saves what `etcdctl snapshot save` does. */
async function saveBackup(): Promise<void> {
  tell({ text: words.readingBackup })
  const parts = await ask(async (etcd, { core }) => {
    const parts: Blob[] = []
    // The browser keeps blobs on its disk when they grow.
    for await (const part of etcd.maintenance.snapshot(core.endpoint)) parts.push(new Blob([part.slice()]))
    return parts
  })
  const name = `etcd-${new Date().toISOString().slice(0, 16).replace(/\D/g, '-')}.db`
  saveFile(new Blob(parts), name)
  tell({ text: words.backupSaved(name) })
}
