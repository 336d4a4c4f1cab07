import type { VNode } from 'preact'
import type { Etcd, Member } from '@etcd-ts/client/web'
import { moveLeaderCommands, promoteCommands, removeMemberCommands } from '../commands/cluster-commands.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { go } from '../route/location.ts'
import { commandTarget, request } from '../session/session.ts'
import { words } from '../words/words.ts'
import { readCluster } from './cluster.ts'
import { type ClusterFacts, nameOf } from './health.ts'
import { quorumAfter } from './quorum.ts'

/** `promote` makes a learner a voter. `lead` transfers leadership to the member. */
export type MemberAction = 'promote' | 'lead' | 'remove'

const actions = {
  promote: { commands: promoteCommands, run: (etcd: Etcd, id: bigint) => etcd.members.promote(id) },
  lead: { commands: moveLeaderCommands, run: (etcd: Etcd, id: bigint) => etcd.maintenance.moveLeader(id) },
  remove: { commands: removeMemberCommands, run: (etcd: Etcd, id: bigint) => etcd.members.remove(id) },
} as const

interface MemberActionDialogProps {
  readonly action: MemberAction
  readonly member: Member
  readonly facts: ClusterFacts
  readonly onEnd: () => void
}

export function MemberActionDialog({ action, member, facts, onEnd }: MemberActionDialogProps): VNode {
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
      title={`${words.memberActions[action]}: ${nameOf(id, facts.members ?? [])}`}
      action={words.memberActions[action]}
      isDestructive={action === 'remove'}
      commands={commands(commandTarget(), id)}
      run={runAndRefresh}
      onEnd={onEnd}
    >
      <p>{words.memberActionEffects[action]}</p>
      {action !== 'lead' && <p>{words.quorum(quorumAfter(facts, change))}</p>}
    </ConfirmDialog>
  )
}
