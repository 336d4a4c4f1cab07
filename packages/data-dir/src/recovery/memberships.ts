import { raftpb } from '@etcd-ts/api'
import { type Member, isPromotion, parseMember } from '../members/member.ts'
import type { Survey } from './survey.ts'

/** The members of a cluster between two changes. */
export type Membership = readonly Member[]

/** The term of the entries with which a cluster is founded. No write is acknowledged between them. */
const FOUNDING_TERM = 1

/**
 * The memberships that a cluster had from the newest database on, oldest first. There is at least one, which is empty if no
 * directory tells.
 *
 * @param used the directory whose log has the later changes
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

/** Like a member, ignores changes that do not fit. */
function change(members: Map<bigint, Member>, { type, nodeId, context }: raftpb.ConfChange): void {
  const known = members.get(nodeId)
  const text = Buffer.from(context ?? []).toString('utf8')
  if (type === raftpb.ConfChangeType.ConfChangeRemoveNode) {
    members.delete(nodeId)
  } else if (type === raftpb.ConfChangeType.ConfChangeUpdateNode) {
    if (known !== undefined) members.set(nodeId, { ...known, peerUrls: parseMember(text).peerUrls })
  } else if (isPromotion(text)) {
    if (known !== undefined) members.set(nodeId, { ...known, isLearner: false })
  } else if (known === undefined) {
    members.set(nodeId, parseMember(text))
  }
}
