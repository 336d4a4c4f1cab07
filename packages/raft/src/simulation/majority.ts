import type { SimMember } from './sim-member.ts'
import type { SimRandom } from './sim-random.ts'

/**
 * Picks a random set of members that has a quorum on its own, whichever of them is elected.
 *
 * @param latest the members of the newest configuration
 * @returns undefined if they have no quorum, or while a configuration change that may need other members is pending
 */
export function someMajority(latest: readonly SimMember[], random: SimRandom): SimMember[] | undefined {
  if (latest.some((member) => !member.isUp || hasUnappliedChange(member))) return undefined
  const chosen = new Set(latest)
  const isChosen = (voter: bigint): boolean => [...chosen].some(({ id }) => id === voter)
  const suffices = (): boolean => latest.every(({ raft }) => raft.membership.isQuorum(isChosen))
  if (!suffices()) return undefined
  for (const member of shuffled(latest, random)) {
    chosen.delete(member)
    if (!suffices()) chosen.add(member)
  }
  return [...chosen]
}

/** Whether the member's log has a configuration change that is not applied yet. */
function hasUnappliedChange({ raft: { log }, applied }: SimMember): boolean {
  return log.isInstalling || log.changes.some((index) => index > applied)
}

function shuffled<T>(things: readonly T[], random: SimRandom): T[] {
  const left = [...things]
  const order: T[] = []
  while (left.length > 0) order.push(...left.splice(random.below(left.length), 1))
  return order
}
