import { shellWord } from '@etcd-ts/api'
import type { Alarm, Remedy } from '@etcd-ts/client/web'
import { type Commands, curl, etcdctl, type Target } from './command-line.ts'

function memberCommands(target: Target, action: string, path: string, id: bigint): Commands {
  return {
    etcdctl: etcdctl(target, `${action} ${id.toString(16)}`),
    curl: curl(target, path, { ID: String(id) }),
  }
}

export function addMemberCommands(
  target: Target,
  name: string,
  peerUrl: string,
  isLearner: boolean,
): Commands {
  const learner = isLearner ? ' --learner' : ''
  const body = { peerURLs: [peerUrl], ...(isLearner && { isLearner }) }
  return {
    etcdctl: etcdctl(target, `member add --peer-urls=${shellWord(peerUrl)}${learner}`, name),
    curl: curl(target, 'cluster/member/add', shellWord(JSON.stringify(body))),
  }
}

export function removeMemberCommands(target: Target, id: bigint): Commands {
  return memberCommands(target, 'member remove', 'cluster/member/remove', id)
}

export function promoteCommands(target: Target, id: bigint): Commands {
  return memberCommands(target, 'member promote', 'cluster/member/promote', id)
}

export function moveLeaderCommands(target: Target, id: bigint): Commands {
  return {
    etcdctl: etcdctl(target, `move-leader ${id.toString(16)}`),
    curl: curl(target, 'maintenance/transfer-leadership', { targetID: String(id) }),
  }
}

export function compactCommands(target: Target, revision: number): Commands {
  return {
    etcdctl: etcdctl(target, `compact --physical ${revision}`),
    curl: curl(target, 'kv/compaction', { revision: String(revision), physical: true }),
  }
}

/** One line for each member. A large database takes longer than the default timeout of `etcdctl`. */
export function defragmentCommands(targets: readonly Target[]): Commands {
  return {
    etcdctl: targets.map((target) => etcdctl(target, 'defrag --command-timeout=5m')).join('\n'),
    curl: targets.map((target) => curl(target, 'maintenance/defragment', {})).join('\n'),
  }
}

export function statusCommand(target: Target): string {
  return etcdctl(target, 'endpoint status --write-out=table')
}

export function remedyCommand({ user }: Target, { endpoint, args }: Remedy): string {
  return etcdctl({ member: endpoint.replace(/\/$/, ''), user }, args.join(' '))
}

const alarmNames = { noSpace: 'NOSPACE', corrupt: 'CORRUPT' } as const

/** `etcdctl` disarms all alarms in one command, whereas the API needs one request per alarm. */
export function disarmCommands(target: Target, alarms: readonly Alarm[]): Commands {
  const calls = alarms.map(({ memberId, type }) =>
    curl(target, 'maintenance/alarm', {
      action: 'DEACTIVATE',
      memberID: String(memberId),
      alarm: alarmNames[type],
    }),
  )
  return { etcdctl: etcdctl(target, 'alarm disarm'), curl: calls.join('\n') }
}

export function revokeCommands(target: Target, lease: bigint): Commands {
  return {
    etcdctl: etcdctl(target, 'lease revoke', lease.toString(16)),
    curl: curl(target, 'lease/revoke', { ID: String(lease) }),
  }
}
