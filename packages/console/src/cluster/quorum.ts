import { majorityAfter } from '@etcd-ts/client/sites'
import type { MemberView } from './member-views.ts'

/** Quorum arithmetic: a majority of the voting members must be available. */
export interface Quorum {
  readonly voters: number
  readonly needed: number
  /** How many more members can fail before the quorum is lost. Negative if it is lost already. */
  readonly spare: number
}

type Placed = Pick<MemberView, 'id' | 'isLearner' | 'site'>

export type MemberChange =
  | { readonly adds: 'voter' | 'learner'; readonly site?: string }
  | { readonly removes: Placed }
  | { readonly promotes: Placed }

/** The quorum after a membership change. A newly added member counts as unavailable, because it has not started yet. */
export function quorumAfter(
  members: readonly Pick<MemberView, 'id' | 'isLearner' | 'state'>[],
  change: MemberChange,
): Quorum {
  const voting = members.filter(({ isLearner }) => !isLearner)
  const available = voting.filter(({ state }) => state !== 'down' && state !== 'notStarted')
  let voters = voting.length
  let reached = available.length
  if ('adds' in change) voters += change.adds === 'voter' ? 1 : 0
  else if ('promotes' in change) {
    voters++
    reached++
  } else if (!change.removes.isLearner) {
    voters--
    if (available.some(({ id }) => id === change.removes.id)) reached--
  }
  const needed = Math.floor(voters / 2) + 1
  return { voters, needed, spare: reached - needed }
}

/** The site that would be a quorum by itself after a change, by the rule of `etcdctl doctor`. */
export function majoritySiteAfter(members: readonly MemberView[], change: MemberChange): string | undefined {
  const down = members.filter(({ state }) => state === 'down')
  if ('promotes' in change) return majorityAfter(members, [change.promotes], down)
  if ('removes' in change)
    return majorityAfter(
      members,
      [change.removes].filter(({ isLearner }) => !isLearner),
      down,
    )
  if (change.adds === 'learner') return undefined
  return majorityAfter(members, [{ isLearner: true, ...(change.site && { site: change.site }) }], down)
}
