import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterView, highest } from './cluster-view.ts'
import type { Finding, Remedy, SpaceFigures } from './finding-types.ts'
import { pruneLeases } from './findings-leaks.ts'
import type { MemberFacts } from './member-facts.ts'

const { NOSPACE, CORRUPT } = etcdserverpb.AlarmType

/** The share of its quota from which a member is reported as filling up. */
export const FILLING_UP_SHARE = 0.8
/** The share of the quota from which it is worth freeing history, or the free pages of etcd. */
export const WORTH_FREEING_SHARE = 0.1
/** The number of past revisions from which it is worth compacting, however small they are. */
const WORTH_FREEING_REVISIONS = 10_000
/** A suggested compaction keeps as much history as fits into this share of the quota. */
const COMPACTED_SHARE = 0.7
/** The share of the revisions that it keeps if space is not short. */
const RECENT_SHARE = 0.1
/** About what a lease counts against the quota. */
const LEASE_BYTES = { ours: 32, etcd: 64 }
const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3
/** A large store needs more than the default of five seconds. */
const LONG_TIMEOUT = '--command-timeout=5m'

/** The CORRUPT alarm, and at most one finding about space. */
export function storeFindings(view: ClusterView): Finding[] {
  const corrupt = view.alarms(CORRUPT)
  const space = spaceFinding(view)
  if (corrupt.length === 0) return space
  const alarm: Finding = {
    kind: 'corrupt',
    severity: 'critical',
    members: view.facts.members.filter(({ id }) => corrupt.some(({ memberId }) => memberId === id)),
    remedies: view.remedy('disarm', ['alarm', 'disarm']),
  }
  // This alarm rejects compactions too.
  return [alarm, ...space.map((finding) => ({ ...finding, remedies: [] }))]
}

function spaceFinding(view: ClusterView): Finding[] {
  const fullest = highest(view.responding, ({ facts }) => shareOf(facts.countedBytes, facts))
  if (fullest === undefined) return []
  const { facts } = fullest
  const figures: SpaceFigures = {
    countedBytes: facts.countedBytes,
    quotaBytes: facts.quotaBytes ?? Infinity,
    historyBytes: view.report?.historyBytes,
    cause: causeOf(facts, view),
  }
  const remedies = spaceRemedies(view, figures)
  const alarms = view.alarms(NOSPACE)
  if (alarms.length > 0) {
    const clearsItself = alarms.every(({ memberId }) =>
      alarms.some((alarm) => alarm.memberId === memberId && alarm.clearsItself),
    )
    if (!clearsItself) remedies.push(...view.remedy('disarm', ['alarm', 'disarm']))
    return [{ kind: 'noSpace', severity: 'critical', members: [fullest], remedies, clearsItself, ...figures }]
  }
  if (figures.cause === 'none') return neverCompacted(view, facts)
  return [{ kind: 'fillingUp', severity: 'warning', members: [fullest], remedies, ...figures }]
}

function shareOf(bytes: number, { quotaBytes = Infinity }: MemberFacts): number {
  return bytes / quotaBytes
}

function causeOf(facts: MemberFacts, { report, leases: { leases } }: ClusterView): SpaceFigures['cause'] {
  const { countedBytes, inUseBytes } = facts
  if (shareOf(countedBytes, facts) < FILLING_UP_SHARE) return 'none'
  if (inUseBytes < countedBytes / 2) return 'freePages'
  if (report === undefined) return leases * LEASE_BYTES.etcd > inUseBytes / 2 ? 'leases' : 'unknown'
  // Both figures are the report's, because etcd may need twice the space for the same rows.
  if (report.historyBytes > report.inUseBytes / 2) return 'history'
  return leases * LEASE_BYTES.ours > (report.inUseBytes - report.historyBytes) / 2 ? 'leases' : 'liveKeys'
}

function spaceRemedies(view: ClusterView, { cause, historyBytes, quotaBytes }: SpaceFigures): Remedy[] {
  if (cause === 'none') return []
  const findsKeys = cause === 'liveKeys' || cause === 'unknown'
  const compacts =
    cause !== 'freePages' &&
    (historyBytes ?? (cause === 'leases' ? 0 : Infinity)) / quotaBytes >= WORTH_FREEING_SHARE
  const compaction = compacts ? compact(view, view.details.keptRevisions ?? estimateKeptRevisions(view)) : []
  const freeing = [...(cause === 'leases' ? pruneLeases(view) : []), ...compaction]
  // etcd counts freed space only after a defragmentation, which blocks the member. The leader comes last.
  const fragmented = view.working.toReversed().filter(({ facts }) => {
    const freeShare = shareOf(facts.countedBytes - facts.inUseBytes, facts)
    return facts.report === undefined && (freeing.length > 0 || freeShare >= WORTH_FREEING_SHARE)
  })
  return [
    ...(findsKeys ? view.remedy('findLargeKeys', ['du', '--depth=2']) : []),
    ...freeing,
    ...fragmented.flatMap((member) => view.remedy('defragment', ['defrag', LONG_TIMEOUT], member)),
  ]
}

/** The share of the data that a compaction has to free for all members to have ample room. */
export function excessShare({ responding }: ClusterView): number {
  return 1 - COMPACTED_SHARE / Math.max(...responding.map(({ facts }) => shareOf(facts.inUseBytes, facts)))
}

/** Assumes that all revisions are of the same size and, for etcd, that a third of the data is live. */
function estimateKeptRevisions(view: ClusterView): number {
  const { revision = 0, compactRevision = 0 } = view.working[0]?.facts ?? {}
  const historyShare = view.report ? view.report.historyBytes / view.report.inUseBytes : 2 / 3
  return Math.max(0, Math.floor((revision - compactRevision) * (1 - excessShare(view) / historyShare)))
}

export function compact(view: ClusterView, keptRevisions: number): Remedy[] {
  const { revision = 0, compactRevision = 0 } = view.working[0]?.facts ?? {}
  if (revision - keptRevisions <= compactRevision) return []
  return view
    .remedy('compact', ['compaction', String(revision - keptRevisions), '--physical', LONG_TIMEOUT])
    .map((remedy) => ({ ...remedy, keptRevisions }))
}

/** A store needs no compaction until its history matters, and auto-compaction waits for its retention period. */
function neverCompacted(view: ClusterView, facts: MemberFacts): Finding[] {
  const { compactRevision, revision, keys = revision, inUseBytes, quotaBytes = Infinity } = facts
  if (compactRevision !== 0 || view.responding.some(({ facts }) => facts.report?.hasAutoCompaction)) return []
  const historyBytes = view.report?.historyBytes
  // For etcd, assume that all revisions are of the same size.
  const bytes = historyBytes ?? inUseBytes * (1 - keys / revision)
  const limitBytes = Number.isFinite(quotaBytes) ? quotaBytes : DEFAULT_QUOTA_BYTES
  const isLarge = bytes >= limitBytes * WORTH_FREEING_SHARE || revision - keys >= WORTH_FREEING_REVISIONS
  if (bytes <= inUseBytes / 2 || !isLarge) return []
  const remedies = compact(view, Math.floor(revision * RECENT_SHARE))
  return [{ kind: 'neverCompacted', severity: 'warning', members: [], remedies, revision, historyBytes }]
}
