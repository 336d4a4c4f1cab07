import { raftpb } from '@etcd-ts/api'
import { type Member, isPromotion, parseMember } from '../members/member.ts'
import type { Survey } from './survey.ts'

/** The members of a cluster between two configuration changes. */
export type Membership = readonly Member[]

/** The term of the bootstrap entries. No write is acknowledged between them. */
const FOUNDING_TERM = 1

/**
 * Returns each membership from the newest database onward, oldest first. There is at least one, which is empty if no
 * directory records any members.
 *
 * @param used the directory whose WAL supplies the later configuration changes
 */
export function membershipsOf(surveys: readonly Survey[], used: Survey | undefined): readonly Membership[] {
  const databases = surveys.flatMap(({ database }) => database ?? [])
  const newest = databases.toSorted((a, b) => b.applied.index - a.applied.index)[0]
  const members = new Map(newest?.members.map((member) => [member.id, member]))
  const memberships: Membership[] = []
  for (const { index, term, data } of used?.log?.memberChanges ?? []) {
    if (index <= (newest?.applied.index ?? 0) || data === undefined) continue
    if (term > FOUNDING_TERM) memberships.push([...members.values()])
    change(members, raftpb.ConfChange.decode(data))
  }
  return [...memberships, [...members.values()]]
}

/** Ignores invalid changes, as a member does. */
function change(members: Map<bigint, Member>, { type, nodeId, context }: raftpb.ConfChange): void {
  const known = members.get(nodeId)
  const text = Buffer.from(context ?? []).toString('utf8')
  if (type === raftpb.ConfChangeType.ConfChangeRemoveNode) {
    const leavesVoter = [...members.values()].some(({ id, isLearner }) => id !== nodeId && !isLearner)
    if (leavesVoter) members.delete(nodeId)
  } else if (type === raftpb.ConfChangeType.ConfChangeUpdateNode) {
    if (known !== undefined) members.set(nodeId, { ...known, peerUrls: parseMember(text).peerUrls })
  } else if (isPromotion(text)) {
    if (known !== undefined) members.set(nodeId, { ...known, isLearner: false })
  } else if (known === undefined) {
    members.set(nodeId, parseMember(text))
  }
}
