import { type ClusterView, highest } from './cluster-view.ts'
import type { ExaminedMember, Finding, SkippedCheck } from './finding-types.ts'

/** No remedy repairs anything: the member that differs from the majority may be the one with the right data. */
export function diverged(view: ClusterView): Finding[] {
  const found = ownDifference(view) ?? reportedDifference(view)
  if (found === undefined) return []
  const remedies = view.remedy('showStatus', ['endpoint', 'status', '--cluster', '--write-out=table'])
  return [{ kind: 'diverged', severity: 'critical', remedies, ...found }]
}

type Found = Pick<Extract<Finding, { kind: 'diverged' }>, 'members' | 'evidence'>

function ownDifference({ details: { comparison } }: ClusterView): Found | undefined {
  if (comparison?.differences[0] === undefined) return undefined
  const mentions = comparison.differences.flatMap(({ members }) => members)
  const involved = [...new Set(mentions)].sort((a, b) => a.name.localeCompare(b.name))
  const minority = involved.filter(
    (one) => 2 * mentions.filter((each) => each === one).length >= involved.length,
  )
  return { members: minority.length > 0 ? minority : involved, evidence: comparison.differences[0].evidence }
}

/** A leader's report can stand until the next compaction. If the hashes match now, it has been repaired since. */
function reportedDifference(view: ClusterView): Found | undefined {
  const reports = view.responding.flatMap(({ facts }) => facts.report ?? [])
  const ids = highest(reports, ({ mismatchRevision }) => mismatchRevision)?.mismatchedMembers ?? []
  const members = view.facts.members.filter(({ id }) => ids.includes(id))
  const isOutdated = [...view.voters, ...members].every((member) => matches(view, member))
  return members.length === 0 || isOutdated ? undefined : { members, evidence: 'compaction' }
}

export function corruptDatabase({ responding }: ClusterView): Finding[] {
  const members = responding.filter(({ facts }) => facts.report?.isCorrupt)
  return members.length === 0
    ? []
    : [{ kind: 'corruptDatabase', severity: 'critical', members, remedies: [] }]
}

/** The members that respond, but are known neither to match nor to differ, grouped by the reason. */
export function uncompared(view: ClusterView): SkippedCheck[] {
  const { comparison } = view.details
  if (view.facts.members.length < 2 && !comparison?.hasPairs) return []
  const differing = comparison?.differences.flatMap(({ members }) => members.map(({ id }) => id)) ?? []
  const checks = new Map<string | boolean, SkippedCheck>()
  for (const member of view.responding) {
    if (matches(view, member) || differing.includes(member.id)) continue
    const error = comparison?.errors.get(member.id)
    const reason = error?.message ?? member.isLearner
    const members = [...(checks.get(reason)?.members ?? []), member]
    checks.set(reason, { kind: 'diverged', members, ...(error && { error }) })
  }
  return [...checks.values()]
}

/** Whether the comparison has left out only what it never covers: learners, a single voter, or all for lack of the root role. */
export function isComparedIfPossible(view: ClusterView): boolean {
  const hasPairs = view.voters.length > 1 || view.details.comparison?.hasPairs === true
  return uncompared(view).every(({ members, error }) =>
    error === undefined ? !hasPairs || members.every(({ isLearner }) => isLearner) : isDenial(error),
  )
}

/** Before 3.6, etcd denies a hash with another code and prefix. */
function isDenial({ message }: Error): boolean {
  return message.endsWith('permission denied')
}

function matches({ details }: ClusterView, { id }: ExaminedMember): boolean {
  return details.comparison?.matching.some((member) => member.id === id) ?? false
}
