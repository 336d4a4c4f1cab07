import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { compactCommands, defragmentCommands } from '../commands/cluster-commands.ts'
import { DialogButton } from '../parts/dialog-button.tsx'
import { notify, notifyError } from '../parts/notices.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { saveFile } from '../parts/save-file.ts'
import { commandTarget, request } from '../session/session.ts'
import { words } from '../words/words.ts'
import { readCluster } from './cluster.ts'

export function Maintenance({ revision }: { readonly revision: number }): VNode {
  return (
    <div class="toolbar">
      <button type="button" onClick={() => void saveBackup().catch(notifyError)}>
        {words.downloadSnapshot}
      </button>
      <DialogButton text={words.compact}>
        {(onEnd) => <Compact newest={revision} onEnd={onEnd} />}
      </DialogButton>
      <DialogButton text={words.defragment}>{(onEnd) => <Defragment onEnd={onEnd} />}</DialogButton>
    </div>
  )
}

function Compact({ newest, onEnd }: { readonly newest: number; readonly onEnd: () => void }): VNode {
  const [revision, setRevision] = useState(newest)
  const run = async (): Promise<void> => {
    await request((etcd) => etcd.compact(revision, { physical: true }))
    notify({ text: words.compacted(revision) })
  }
  return (
    <ConfirmDialog
      title={words.compactTitle}
      action={words.compact}
      isDestructive
      commands={compactCommands(commandTarget(), revision)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.compactEffect}</p>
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
    </ConfirmDialog>
  )
}

function Defragment({ onEnd }: { readonly onEnd: () => void }): VNode {
  const run = async (): Promise<void> => {
    await request((etcd, { core }) => etcd.maintenance.defragment(core.endpoint))
    notify({ text: words.defragmented })
    await readCluster()
  }
  return (
    <ConfirmDialog
      title={words.defragmentTitle}
      action={words.defragment}
      commands={defragmentCommands(commandTarget())}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.defragmentEffect}</p>
    </ConfirmDialog>
  )
}

/** Downloads the same file as `etcdctl snapshot save`. */
async function saveBackup(): Promise<void> {
  notify({ text: words.downloadingSnapshot })
  const parts = await request(async (etcd, { core }) => {
    const parts: Blob[] = []
    // Browsers spill large blobs to disk, so the snapshot need not fit in memory.
    for await (const part of etcd.maintenance.snapshot(core.endpoint)) parts.push(new Blob([part.slice()]))
    return parts
  })
  const name = `etcd-${new Date().toISOString().slice(0, 16).replace(/\D/g, '-')}.db`
  saveFile(new Blob(parts), name)
  notify({ text: words.snapshotSaved(name) })
}
