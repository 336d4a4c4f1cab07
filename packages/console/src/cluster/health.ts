/** Derives the cluster's health from the view of the connected member. */
import type { Alarm, Member, Status } from '@etcd-ts/client/web'

export interface ClusterFacts {
  /** Undefined if the member list could not be read. */
  readonly members: readonly Member[] | undefined
  readonly status: Status
  /** The status of each member that the browser can reach, by member ID. */
  readonly statuses: ReadonlyMap<bigint, Status>
  readonly alarms: readonly Alarm[]
  /** Whether the connected member has a connection to each peer, by hexadecimal member ID. */
  readonly peers: ReadonlyMap<string, boolean>
  readonly quotaBytes: number | undefined
}

export type MemberState = 'leader' | 'follower' | 'learner' | 'notStarted' | 'down'

export function stateOf(member: Member, { status, peers }: ClusterFacts): MemberState {
  if (member.id !== status.memberId && peers.get(idText(member.id)) === false) {
    return member.name === '' ? 'notStarted' : 'down'
  }
  if (member.id === status.leaderId) return 'leader'
  return member.isLearner ? 'learner' : 'follower'
}

/** The number of log entries that a member has yet to apply, or undefined if its status is unknown. */
export function entriesBehind({ id }: Member, { status, statuses }: ClusterFacts): number | undefined {
  const own = statuses.get(id)
  return own && Math.max(0, status.raftIndex - own.appliedIndex)
}

/** Formats an ID in hexadecimal, as `etcdctl` does. */
export function idText(id: bigint): string {
  return id.toString(16)
}

/** The most severe current condition, with the details that its message needs. */
export type Health =
  | { readonly is: 'healthy'; readonly members: number }
  | { readonly is: 'noLeader'; readonly reached: number; readonly needed: number; readonly voters: number }
  | { readonly is: 'corrupt'; readonly names: readonly string[] }
  | { readonly is: 'full' }
  | {
      readonly is: 'down'
      readonly names: readonly string[]
      readonly members: number
      readonly spare: number
    }
  | { readonly is: 'notStarted'; readonly names: readonly string[] }
  | { readonly is: 'nearlyFull'; readonly part: number }

/** The fraction of the quota at which the console starts to warn. */
const FULL_PART = 0.8

export function healthOf(facts: ClusterFacts): Health {
  const { status, alarms, quotaBytes } = facts
  const members = facts.members ?? []
  const voters = members.filter(({ isLearner }) => !isLearner)
  const isDown = (member: Member): boolean => /^(?:down|notStarted)$/.test(stateOf(member, facts))
  const needed = Math.floor(voters.length / 2) + 1
  const reached = voters.filter((member) => !isDown(member)).length
  if (status.leaderId === 0n) return { is: 'noLeader', reached, needed, voters: voters.length }
  const corrupt = alarms.filter(({ type }) => type === 'corrupt')
  if (corrupt.length > 0)
    return { is: 'corrupt', names: corrupt.map(({ memberId }) => nameOf(memberId, members)) }
  if (alarms.length > 0) return { is: 'full' }
  const down = members.filter(isDown)
  if (down.length > 0) {
    const names = down.map(({ id }) => nameOf(id, members))
    if (down.every(({ name }) => name === '')) return { is: 'notStarted', names }
    return { is: 'down', names, members: members.length, spare: reached - needed }
  }
  const part = quotaBytes === undefined ? 0 : status.sizeBytes / quotaBytes
  return part >= FULL_PART
    ? { is: 'nearlyFull', part }
    : { is: 'healthy', members: Math.max(members.length, 1) }
}

export function nameOf(id: bigint, members: readonly Member[]): string {
  const member = members.find((member) => member.id === id)
  return member?.name || member?.peerUrls[0] || idText(id)
}
