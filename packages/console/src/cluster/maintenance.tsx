import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { compactCommands, defragmentCommands } from '../commands/cluster-commands.ts'
import type { Target } from '../commands/command-line.ts'
import { DialogButton } from '../parts/dialog-button.tsx'
import { Command } from '../parts/equivalent-commands.tsx'
import { notify, notifyError } from '../parts/notices.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { saveFile } from '../parts/save-file.ts'
import { commandTarget, request } from '../session/session.ts'
import { words } from '../words/words.ts'
import { cluster, readCluster } from './cluster.ts'
import { hasNeverStarted, type MemberView } from './member-views.ts'

export function DownloadSnapshot(): VNode {
  return (
    <button type="button" onClick={() => void saveBackup().catch(notifyError)}>
      {words.downloadSnapshot}
    </button>
  )
}

interface CompactProps {
  readonly isPrimary?: boolean
  readonly onDone?: () => Promise<void>
}

export function Compact({ isPrimary = false, onDone }: CompactProps): VNode {
  return (
    <DialogButton text={words.compact} isPrimary={isPrimary}>
      {(onEnd) => <CompactDialog onDone={onDone} onEnd={onEnd} />}
    </DialogButton>
  )
}

interface CompactDialogProps {
  readonly onDone: CompactProps['onDone']
  readonly onEnd: () => void
}

function CompactDialog({ onDone, onEnd }: CompactDialogProps): VNode {
  const newest = Math.max(1, ...(cluster.value?.members ?? []).map(({ facts }) => facts?.revision ?? 0))
  const [revision, setRevision] = useState(newest)
  const run = async (): Promise<void> => {
    await request((etcd) => etcd.compact(revision, { physical: true, timeoutMs: Infinity }))
    notify({ text: words.compacted(revision) })
    await Promise.all([readCluster(), onDone?.()])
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

interface DefragmentProps {
  readonly members: readonly MemberView[]
  readonly isPrimary?: boolean
}

/** Defragments members one at a time. Those that the browser does not reach get a command instead. */
export function Defragment({ members, isPrimary = false }: DefragmentProps): VNode {
  return (
    <DialogButton text={words.defragment} isPrimary={isPrimary}>
      {(onEnd) => <DefragmentDialog members={members} onEnd={onEnd} />}
    </DialogButton>
  )
}

/** The leader comes after the followers, as its pause stops all writes. Learners are last: those of etcd may refuse. */
const turns: Partial<Record<MemberView['state'], number>> = { leader: 1, learner: 2 }

function DefragmentDialog(props: Pick<DefragmentProps, 'members'> & { readonly onEnd: () => void }): VNode {
  const [members] = useState(props.members.toSorted((a, b) => (turns[a.state] ?? 0) - (turns[b.state] ?? 0)))
  const [busy, setBusy] = useState('')
  const reached = members.filter(({ endpoint }) => endpoint)
  const others = members.filter((member) => !member.endpoint && !hasNeverStarted(member))
  const run = async (): Promise<void> => {
    try {
      for (const { label, endpoint } of reached) {
        setBusy(label)
        await request((etcd) => etcd.maintenance.defragment(endpoint))
      }
    } finally {
      await readCluster()
      setBusy('')
    }
    notify({ text: words.defragmented(reached.map(({ label }) => label)) })
  }
  return (
    <ConfirmDialog
      title={words.defragmentTitle}
      action={words.defragment}
      commands={defragmentCommands(reached.map(targetOf))}
      run={run}
      onEnd={props.onEnd}
    >
      <p>{words.defragmentEffect(reached.map(({ label }) => label))}</p>
      {reached.some(({ isEtcd }) => isEtcd) && <p class="note warn">{words.defragmentBlocks}</p>}
      {others.map((member) => (
        <div key={member.label}>
          <p>{words.defragmentSkips(member.label)}</p>
          <Command name="etcdctl" text={defragmentCommands([targetOf(member)]).etcdctl} />
        </div>
      ))}
      {busy !== '' && <p role="status">{words.defragmenting(busy)}</p>}
    </ConfirmDialog>
  )
}

/** The target of a command that is about one member. */
export function targetOf({ endpoint, clientUrls }: MemberView): Target {
  return { ...commandTarget(), member: (endpoint ?? clientUrls[0] ?? 'URL').replace(/\/$/, '') }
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
