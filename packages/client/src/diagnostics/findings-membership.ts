/** The findings that advise a membership change. None offers a command that would make a site a quorum by itself. */
import { type ClusterView, isStalled, type RespondingMember } from './cluster-view.ts'
import type { ExaminedMember, Finding, Remedy } from './finding-types.ts'
import { majorityAfter, sitesOf } from './sites.ts'

/** @param split the finding of another cluster. Its members are running, and any other may belong to it, so none is to be removed. */
export function absentMembers(view: ClusterView, split: Finding | undefined): Finding[] {
  const { responding, working, down, facts } = view
  if (responding.length === 0) return []
  if (working.length === 0) {
    const quorum = facts.isListed ? view.quorum : undefined
    return [{ kind: 'noLeader', severity: 'critical', members: down, remedies: [], quorum }]
  }
  const members = down.filter((member) => !split?.members.includes(member))
  const findings: Finding[] = []
  const cutOff = responding.filter((member) => !working.includes(member))
  // A member that is not ready may be unable to acknowledge writes, although the leader hears from it.
  const unready = view.voters.filter(
    (voter) => voter.phase !== undefined || cutOff.some(({ id }) => id === voter.id),
  )
  // A voter that was heard of, but not examined, may or may not be ready.
  const [spareMin, spareMax] = [readyVoters(view) - view.quorum, view.spareVoters([...down, ...unready])]
  const lacksQuorum = facts.isListed && spareMax < 0
  if (members.length > 0) {
    const lost =
      facts.isListed && !split && spareMin >= 0 ? members.filter(({ phase }) => phase === undefined) : []
    const safe = safeChanges(view)
    const replaceFirst = lost.filter((member) => !member.isLearner && !safe.includes(member))
    findings.push({
      kind: 'unreachable',
      severity: lacksQuorum ? 'critical' : 'warning',
      members,
      remedies: lost
        .filter((member) => !replaceFirst.includes(member))
        .flatMap(({ id }) => view.remedy('removeLost', ['member', 'remove', id.toString(16)])),
      spare: facts.isListed && !lacksQuorum && spareMin === spareMax ? spareMin : undefined,
      ...(replaceFirst.length > 0 && { replaceFirst }),
    })
  } else if (lacksQuorum && !unready.every(isStalled)) {
    // A stall has a finding of its own, and a member that has stepped aside still votes.
    findings.push({ kind: 'tooFewReady', severity: 'critical', members: unready, remedies: [] })
  }
  if (cutOff.length > 0)
    findings.push({ kind: 'partitioned', severity: 'warning', members: cutOff, remedies: [] })
  return findings
}

/** How many voters were examined and found ready. */
function readyVoters({ working }: ClusterView): number {
  return working.filter(({ isLearner, phase }) => !isLearner && phase === undefined).length
}

export function siteMajority(view: ClusterView): Finding[] {
  const sites = sitesOf(view.voters)
  const largest = sites.find(({ cost }) => cost === 'writes')
  // In the replacement of a lost voter, its site has one too many until that is removed.
  if (sites.length < 2 || largest === undefined || largest.voters.some((voter) => view.down.includes(voter)))
    return []
  const remedies = promotions(view).slice(0, 1)
  return [
    { kind: 'siteMajority', severity: 'warning', members: largest.voters, remedies, site: largest.name },
  ]
}

export function evenVoters(view: ClusterView): Finding[] {
  const voters = view.voters.length
  if (!view.facts.isListed || voters % 2 === 1) return []
  const remedies = promotions(view).slice(0, 1)
  // Two sites are meant to have equal numbers, unless the voter of a third is missing.
  const isComplete = remedies.length === 0 && view.responding.some((member) => configuredBy(member) <= voters)
  if ((sitesOf(view.voters).length === 2 && isComplete) || siteMajority(view).length > 0) return []
  const follower = view.working
    .slice(1)
    .findLast((member) => !member.isLearner && !majorityAfter(view.voters, [member], view.down))
  // Two members at least keep two copies of the data.
  if (
    remedies.length === 0 &&
    follower !== undefined &&
    voters > 2 &&
    readyVoters(view) >= view.quorum &&
    view.responding.every((member) => configuredBy(member) <= voters)
  )
    remedies.push(...view.remedy('removeVoter', ['member', 'remove', follower.id.toString(16)]))
  return [{ kind: 'evenVoters', severity: 'warning', members: [], remedies, voters }]
}

/** With an even number, `evenVoters` already asks for another. */
export function missingVoters(view: ClusterView): Finding[] {
  const voters = view.voters.length
  // A member that was added before its predecessor was removed lists one more, which would tolerate no more failures.
  const configuredMax = view.facts.members.length === 1 ? 1 : voters + 1
  const members = view.responding.filter((member) => configuredBy(member) > configuredMax)
  if (members.length === 0 || voters % 2 === 0) return []
  const configured = Math.max(...members.map(configuredBy))
  const remedies = promotions(view)
  return [{ kind: 'missingVoters', severity: 'warning', members, remedies, voters, configured }]
}

function configuredBy({ facts }: RespondingMember): number {
  return facts.report?.configuredMembers ?? 0
}

function promotions(view: ClusterView): Remedy[] {
  return safeChanges(view)
    .filter(({ isLearner }) => isLearner)
    .flatMap(({ id }) => view.remedy('promote', ['member', 'promote', id.toString(16)]))
}

/** The lost voters to remove and the learners to promote. They are chosen together, because an operator may run any of the commands. */
function safeChanges({ voters, down, working }: ClusterView): ExaminedMember[] {
  const lost = down.filter(({ isLearner, phase }) => !isLearner && phase === undefined)
  const safe: ExaminedMember[] = []
  for (const member of [...lost, ...working.filter(({ isLearner }) => isLearner)])
    if (!majorityAfter(voters, [...safe, member], down)) safe.push(member)
  return safe
}
