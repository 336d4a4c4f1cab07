import { shellWord } from '@etcd-ts/api'
import { sitesOf } from '@etcd-ts/client/sites'
import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { addMemberCommands } from '../commands/cluster-commands.ts'
import { DialogButton } from '../parts/dialog-button.tsx'
import { Dialog } from '../parts/dialog.tsx'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { Command } from '../parts/equivalent-commands.tsx'
import { commandTarget, request } from '../session/session.ts'
import { words } from '../words/words.ts'
import { readCluster } from './cluster.ts'
import type { MemberView } from './member-views.ts'
import { QuorumNote } from './quorum-note.tsx'

export function AddMember({ members }: { readonly members: readonly MemberView[] }): VNode {
  const [startCommand, setStartCommand] = useState('')
  return (
    <div>
      <DialogButton text={words.addMember} icon="add" isQuiet>
        {(onEnd) => <AddMemberDialog members={members} onAdded={setStartCommand} onEnd={onEnd} />}
      </DialogButton>
      {startCommand !== '' && (
        <Dialog title={words.startMember} onEnd={() => setStartCommand('')}>
          <p>{words.startMemberHow}</p>
          <Command name="etcd" text={startCommand} />
          <form method="dialog" class="actions">
            <button autofocus>{words.close}</button>
          </form>
        </Dialog>
      )}
    </div>
  )
}

interface AddMemberDialogProps {
  readonly members: readonly MemberView[]
  readonly onAdded: (command: string) => void
  readonly onEnd: () => void
}

function AddMemberDialog({ members, onAdded, onEnd }: AddMemberDialogProps): VNode {
  const [name, setName] = useState('')
  const [peerUrl, setPeerUrl] = useState('')
  const [site, setSite] = useState('')
  const [isLearner, setLearner] = useState(true)
  const run = async (): Promise<void> => {
    await request((etcd) => etcd.members.add(peerUrl, { learner: isLearner }))
    onAdded(commandToStart({ name, peerUrl, site }, members))
    await readCluster()
  }
  return (
    <ConfirmDialog
      title={words.addMember}
      action={words.add}
      commands={addMemberCommands(commandTarget(), name || 'NAME', peerUrl || 'http://HOST:2380', isLearner)}
      run={run}
      onEnd={onEnd}
    >
      <label>
        {words.name}
        <input
          value={name}
          required
          pattern="[^,=\s]+"
          autofocus
          spellcheck={false}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
      <label>
        {words.peerUrl}
        <input
          type="url"
          value={peerUrl}
          required
          placeholder="http://10.0.0.4:2380"
          onInput={({ currentTarget }) => setPeerUrl(currentTarget.value)}
        />
      </label>
      {sitesOf(members).length > 0 && (
        <label>
          {words.site}
          <input
            value={site}
            pattern="[\w.\-]{1,63}"
            spellcheck={false}
            onInput={({ currentTarget }) => setSite(currentTarget.value)}
          />
        </label>
      )}
      <label class="check">
        <input
          type="checkbox"
          checked={isLearner}
          onChange={({ currentTarget }) => setLearner(currentTarget.checked)}
        />
        {words.asLearner}
      </label>
      <QuorumNote members={members} change={{ adds: isLearner ? 'learner' : 'voter', site }} />
    </ConfirmDialog>
  )
}

/** The command line for the new member. By convention, its client port is the peer port minus one. */
function commandToStart(
  { name, peerUrl, site }: Record<'name' | 'peerUrl' | 'site', string>,
  members: readonly MemberView[],
): string {
  const others = members
    .filter((member) => member.name !== '')
    .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
  const { protocol, hostname, port } = new URL(peerUrl)
  const clientUrl = `${protocol}//${hostname}:${Number(port || 2380) - 1}`
  const flags = {
    name,
    ...(site && { site }),
    'initial-advertise-peer-urls': peerUrl,
    'listen-peer-urls': peerUrl,
    'advertise-client-urls': clientUrl,
    'listen-client-urls': clientUrl,
    'initial-cluster': [...others, `${name}=${peerUrl}`].join(','),
    'initial-cluster-state': 'existing',
  }
  return ['etcd', ...Object.entries(flags).map(([flag, value]) => `--${flag}=${shellWord(value)}`)].join(
    ' \\\n  ',
  )
}
