/** The requests that make findings precise, but cost too much for a caller that polls. */
import { ClusterView, type Details, type LeaseCounts } from './cluster-view.ts'
import type { Visitor } from './doctor-visit.ts'
import type { ClusterFacts, Finding } from './finding-types.ts'
import { excessShare } from './findings-space.ts'

const LEASES_SAMPLED = 100
/** Fewer leases neither are a leak nor fill a store. */
const LEASES_MIN = 1000
/** Each step of the search scans the key index, so it ends when its bounds are within this factor. */
const PRECISION = 1.1

/** Leaves out whatever a member denies or does not deliver in time. */
export async function detailsOf(
  visitor: Visitor,
  cluster: ClusterFacts,
  findings: readonly Finding[],
): Promise<Details> {
  const { client, timeoutMs } = visitor
  const view = new ClusterView(cluster)
  if (view.working.length === 0) return {}
  if (view.report === undefined) return { leases: await sampleLeases(visitor).catch(() => undefined) }
  const hasLeak = findings.some(({ kind }) => kind === 'leakedLeases' || kind === 'leakedWatchers')
  const activities = await Promise.all(
    (hasLeak ? view.responding : []).map(({ endpoint }) =>
      client.diagnostics.activity(endpoint, { timeoutMs }).catch(() => []),
    ),
  )
  const needsRoom = findings.some(
    (finding) => 'cause' in finding && finding.remedies.some(({ purpose }) => purpose === 'compact'),
  )
  const keptRevisions = needsRoom
    ? await measureKeptRevisions(visitor, view).catch(() => undefined)
    : undefined
  return { activities: activities.flat(), keptRevisions }
}

async function sampleLeases({ client, timeoutMs }: Visitor): Promise<LeaseCounts | undefined> {
  const { leases } = await client.lease.list({ timeoutMs })
  if (leases.length < LEASES_MIN) return undefined
  const stride = Math.floor(leases.length / LEASES_SAMPLED)
  const sample = await Promise.all(
    leases
      .filter((_, at) => at % stride === 0)
      .map(({ ID }) => client.lease.timeToLive({ ID, keys: true }, { timeoutMs })),
  )
  const share = sample.filter(({ TTL, keys }) => TTL >= 0n && keys.length === 0).length / sample.length
  return { leases: leases.length, leasesWithoutKeys: Math.round(share * leases.length) }
}

/** Bisects on a logarithmic scale, because each of the latest revisions matters more than a thousand old ones. */
async function measureKeptRevisions(
  { client, timeoutMs }: Visitor,
  view: ClusterView,
): Promise<number | undefined> {
  const { inUseBytes, compactRevision } = view.report!
  const { revision } = view.working[0]!.facts
  const usageAfter = (at: number) => client.diagnostics.usage({ compactRevision: at }, { timeoutMs })
  const now = await usageAfter(0)
  if (now.restricted) return undefined
  const { liveBytes, historyBytes } = now.total!
  // Just after a large deletion, the report does not count all its tombstones yet.
  const uncountedBytes = Math.max(0, liveBytes + historyBytes - inUseBytes)
  const historyBytesMax = historyBytes - uncountedBytes - excessShare(view) * inUseBytes
  let [fitting, tooMany] = [0, historyBytesMax > 0 ? revision - compactRevision : 0]
  while (tooMany > fitting * PRECISION + 1) {
    const kept = Math.floor(Math.sqrt((fitting + 1) * tooMany))
    const { total } = await usageAfter(revision - kept)
    if (total!.historyBytes <= historyBytesMax) fitting = kept
    else tooMany = kept
  }
  return fitting
}
