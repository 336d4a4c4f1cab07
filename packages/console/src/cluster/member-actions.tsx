import type { VNode } from 'preact'
import type { Etcd } from '@etcd-ts/client/web'
import { moveLeaderCommands, promoteCommands, removeMemberCommands } from '../commands/cluster-commands.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { go } from '../route/location.ts'
import { commandTarget, request } from '../session/session.ts'
import { words } from '../words/words.ts'
import { readCluster } from './cluster.ts'
import type { MemberView } from './member-views.ts'
import { QuorumNote } from './quorum-note.tsx'

/** `promote` makes a learner a voter. `lead` transfers leadership to the member. */
export type MemberAction = 'promote' | 'lead' | 'remove'

const actions = {
  promote: { commands: promoteCommands, run: (etcd: Etcd, id: bigint) => etcd.members.promote(id) },
  lead: { commands: moveLeaderCommands, run: (etcd: Etcd, id: bigint) => etcd.maintenance.moveLeader(id) },
  remove: { commands: removeMemberCommands, run: (etcd: Etcd, id: bigint) => etcd.members.remove(id) },
} as const

interface MemberActionDialogProps {
  readonly action: MemberAction
  readonly member: MemberView
  readonly members: readonly MemberView[]
  readonly onEnd: () => void
}

export function MemberActionDialog({ action, member, members, onEnd }: MemberActionDialogProps): VNode {
  const { id } = member
  const { commands, run } = actions[action]
  const change = action === 'promote' ? { promotes: member } : { removes: member }
  const runAndRefresh = async (): Promise<void> => {
    await request((etcd) => run(etcd, id))
    if (action === 'remove') go({ page: 'cluster' })
    await readCluster()
  }
  return (
    <ConfirmDialog
      title={`${words.memberActions[action]}: ${member.label}`}
      action={words.memberActions[action]}
      isDestructive={action === 'remove'}
      commands={commands(commandTarget(), id)}
      run={runAndRefresh}
      onEnd={onEnd}
    >
      <p>{words.memberActionEffects[action]}</p>
      {action !== 'lead' && <QuorumNote members={members} change={change} />}
    </ConfirmDialog>
  )
}
