/** What fills the store, and which step frees it. It is derived from each poll, so the guide keeps no state. */
import { FILLING_UP_SHARE, type Finding, type MemberFacts } from '@etcd-ts/client/web'
import { hasNeverStarted, type MemberView } from '../member-views.ts'

/** The second warning of a member's log. */
const CRITICAL_SHARE = 0.9
/** The share of its quota that a member must have free before the alarm is cleared, as when it clears itself. */
const ROOM_SHARE = 0.05

export type Step = 'delete' | 'compact' | 'defragment' | 'disarm'

export interface SpacePlan {
  /** The members whose size and quota are known, the fullest first. */
  readonly known: readonly KnownMember[]
  /** The members that may be full without the page knowing it. */
  readonly unknown: readonly MemberView[]
  /** Those without the room to clear the alarm. */
  readonly full: readonly KnownMember[]
  /** Those that are filling up, and whose free pages count against their quota. */
  readonly fragmented: readonly KnownMember[]
  /** The same on all members. Undefined if none that responds runs etcd-ts. */
  readonly data: { readonly liveBytes: number; readonly historyBytes: number } | undefined
  /** False if the store is compacted up to its current revision, which keeps the deletions of that revision. */
  readonly canCompact: boolean
  readonly alarm: 'none' | 'clearsItself' | 'stays'
  /** Undefined if all known members have room and there is no alarm, or if there is no leader to take a step. */
  readonly next: Step | undefined
}

export interface KnownMember extends MemberView {
  readonly facts: MemberFacts
}

export function planOf(members: readonly MemberView[], findings: readonly Finding[]): SpacePlan {
  const isKnown = (member: MemberView): member is KnownMember => member.facts?.quotaBytes !== undefined
  const known = members
    .filter(isKnown)
    .toSorted((a, b) => shareOf(b.facts) - shareOf(a.facts) || b.facts.countedBytes - a.facts.countedBytes)
  const unknown = members.filter((member) => !isKnown(member) && !hasNeverStarted(member))
  const crowded = known.filter(({ facts }) => shareOf(facts) >= FILLING_UP_SHARE)
  const full = crowded.filter(({ facts }) => shareOf(facts) > 1 - ROOM_SHARE)
  const fragmented = crowded.filter(
    ({ facts }) => shareOf(facts, facts.countedBytes - facts.inUseBytes) >= ROOM_SHARE,
  )
  const [report] = known
    .flatMap(({ facts }) => facts.report ?? [])
    .toSorted((a, b) => b.appliedIndex - a.appliedIndex)
  const data = report && {
    liveBytes: report.inUseBytes - report.historyBytes,
    historyBytes: report.historyBytes,
  }
  const canCompact =
    !report || (report.historyBytes > 0 && report.compactRevision !== report.header?.revision)
  const noSpace = findings.find((finding) => finding.kind === 'noSpace')
  const alarm = noSpace === undefined ? 'none' : noSpace.clearsItself ? 'clearsItself' : 'stays'
  const nextStep = (): Step | undefined => {
    if (findings.some(({ kind }) => kind === 'noLeader')) return undefined
    const fullest = crowded[0]?.facts
    if (fullest === undefined) return alarm === 'none' ? undefined : 'disarm'
    if (shareOf(fullest, data?.liveBytes ?? 0) > 1 - ROOM_SHARE) return 'delete'
    if (canCompact && shareOf(fullest, data?.historyBytes ?? 0) >= ROOM_SHARE) return 'compact'
    if (fragmented.length > 0) return 'defragment'
    return alarm !== 'none' && full.length === 0 ? 'disarm' : 'delete'
  }
  return { known, unknown, full, fragmented, data, canCompact, alarm, next: nextStep() }
}

/** The share of a member's quota that `bytes` take; 0 if it has none. */
export function shareOf({ quotaBytes = Infinity, countedBytes }: MemberFacts, bytes = countedBytes): number {
  return bytes / quotaBytes
}

export function toneOf(facts: MemberFacts): 'good' | 'warn' | 'bad' {
  const share = shareOf(facts)
  return share >= CRITICAL_SHARE ? 'bad' : share >= FILLING_UP_SHARE ? 'warn' : 'good'
}
