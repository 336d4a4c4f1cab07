/** How the cluster is, as the member that serves the page sees it. */
import type { Alarm, Member, Status } from '@etcd-ts/client/web'

export interface ClusterFacts {
  /** Undefined where the user may not ask. */
  readonly members: readonly Member[] | undefined
  readonly status: Status
  /** What each member says of itself, by its id, where the browser reaches it. */
  readonly statuses: ReadonlyMap<bigint, Status>
  readonly alarms: readonly Alarm[]
  /** Whether the answering member is connected with the others, by id in hexadecimal. */
  readonly peers: ReadonlyMap<string, boolean>
  /** Largest size of the store in bytes; undefined: not known. */
  readonly quotaBytes: number | undefined
}

export type MemberState = 'leads' | 'follows' | 'learns' | 'notStarted' | 'away'

export function stateOf(member: Member, { status, peers }: ClusterFacts): MemberState {
  if (member.id !== status.memberId && peers.get(idText(member.id)) === false) {
    return member.name === '' ? 'notStarted' : 'away'
  }
  if (member.id === status.leaderId) return 'leads'
  return member.isLearner ? 'learns' : 'follows'
}

/** How many log entries a member has still to apply; undefined where it is not known. */
export function entriesBehind({ id }: Member, { status, statuses }: ClusterFacts): number | undefined {
  const own = statuses.get(id)
  return own && Math.max(0, status.raftIndex - own.appliedIndex)
}

/** As `etcdctl` writes it. */
export function idText(id: bigint): string {
  return id.toString(16)
}

/** The one thing that matters most now, with what it takes to say it. */
export type Health =
  | { readonly is: 'well'; readonly members: number }
  | { readonly is: 'noLeader'; readonly reached: number; readonly needed: number; readonly voters: number }
  | { readonly is: 'corrupt'; readonly names: readonly string[] }
  | { readonly is: 'full' }
  | {
      readonly is: 'away'
      readonly names: readonly string[]
      readonly members: number
      readonly spare: number
    }
  | { readonly is: 'notStarted'; readonly names: readonly string[] }
  | { readonly is: 'nearlyFull'; readonly part: number }

/** From here on the store counts as nearly full. */
const FULL_PART = 0.8

export function healthOf(facts: ClusterFacts): Health {
  const { status, alarms, quotaBytes } = facts
  const members = facts.members ?? []
  const voters = members.filter(({ isLearner }) => !isLearner)
  const isAway = (member: Member): boolean => /^(?:away|notStarted)$/.test(stateOf(member, facts))
  const needed = Math.floor(voters.length / 2) + 1
  const reached = voters.filter((member) => !isAway(member)).length
  if (status.leaderId === 0n) return { is: 'noLeader', reached, needed, voters: voters.length }
  const corrupt = alarms.filter(({ type }) => type === 'corrupt')
  if (corrupt.length > 0)
    return { is: 'corrupt', names: corrupt.map(({ memberId }) => nameOf(memberId, members)) }
  if (alarms.length > 0) return { is: 'full' }
  const away = members.filter(isAway)
  if (away.length > 0) {
    const names = away.map(({ id }) => nameOf(id, members))
    if (away.every(({ name }) => name === '')) return { is: 'notStarted', names }
    return { is: 'away', names, members: members.length, spare: reached - needed }
  }
  const part = quotaBytes === undefined ? 0 : status.sizeBytes / quotaBytes
  return part >= FULL_PART ? { is: 'nearlyFull', part } : { is: 'well', members: Math.max(members.length, 1) }
}

export function nameOf(id: bigint, members: readonly Member[]): string {
  const member = members.find((member) => member.id === id)
  return member?.name || member?.peerUrls[0] || idText(id)
}
