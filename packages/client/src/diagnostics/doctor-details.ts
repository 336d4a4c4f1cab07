/** The requests that make findings precise, but cost too much for a caller that polls. */
import { bytesOf, type etcdts, textOf } from '@etcd-ts/api'
import { ClusterView, type Details, type LeaseCounts } from './cluster-view.ts'
import type { Visitor } from './doctor-visit.ts'
import type { ClusterFacts, Finding } from './finding-types.ts'
import { crowdedPrefixes } from './findings-prefixes.ts'
import { excessShare, WORTH_FREEING_SHARE } from './findings-space.ts'

const LEASES_SAMPLED = 100
/** Fewer leases neither are a leak nor fill a store. */
const LEASES_MIN = 1000
/** Each step of the search scans the key index, so it ends when its bounds are within this factor. */
const PRECISION = 1.1
/** A compaction for a prefix keeps as much history as fits into this share of its limit. */
const COMPACTED_PREFIX_SHARE = 0.6
/** How many of the limited prefixes inside another one are measured. */
const NESTED_MAX = 20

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
  const prefixKeptRevisions = await measurePrefix(visitor, view).catch(() => undefined)
  return { activities: activities.flat(), keptRevisions, prefixKeptRevisions }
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

async function measureKeptRevisions(visitor: Visitor, view: ClusterView): Promise<number | undefined> {
  const { client, timeoutMs } = visitor
  const { inUseBytes } = view.report!
  const now = await client.diagnostics.usage({}, { timeoutMs })
  if (now.restricted) return undefined
  const { liveBytes, historyBytes } = now.total!
  // Just after a large deletion, the report does not count all its tombstones yet.
  const uncountedBytes = Math.max(0, liveBytes + historyBytes - inUseBytes)
  return revisionsWithin(visitor, view, {}, historyBytes - uncountedBytes - excessShare(view) * inUseBytes)
}

async function measurePrefix(visitor: Visitor, view: ClusterView): Promise<number | undefined> {
  const { client, timeoutMs } = visitor
  const [fullest] = crowdedPrefixes(view)
  if (fullest === undefined) return undefined
  const { prefix, usedBytes, limitBytes } = fullest
  const sharedOnly = /(^|\/)\*\/$/.test(prefix)
  const keys = { prefix: bytesOf(sharedOnly ? prefix.slice(0, -'*/'.length) : prefix), sharedOnly }
  const usageOf = (request: etcdts.UsageRequestInit) => client.diagnostics.usage(request, { timeoutMs })
  const { total, quotas } = await usageOf(keys)
  let { liveBytes } = total!
  // The total includes the keys that a longer prefix limits. Those that are left in only make the history seem smaller.
  const names = sharedOnly ? [] : quotas.map((quota) => textOf(quota.prefix))
  const nested = names.filter((name) => name.length > prefix.length)
  const outermost = nested
    .slice(0, NESTED_MAX)
    .filter((name) => !nested.some((other) => other !== name && name.startsWith(other)))
  for (const name of outermost) liveBytes -= (await usageOf({ prefix: bytesOf(name) })).total!.liveBytes
  if (Math.min(total!.historyBytes, usedBytes - liveBytes) < WORTH_FREEING_SHARE * limitBytes)
    return undefined
  return revisionsWithin(visitor, view, keys, COMPACTED_PREFIX_SHARE * limitBytes - liveBytes)
}

/**
 * How many revisions a compaction can keep, if the history of `keys` may take `historyBytesMax`. Bisects on a
 * logarithmic scale, because each of the latest revisions matters more than a thousand old ones.
 */
async function revisionsWithin(
  { client, timeoutMs }: Visitor,
  view: ClusterView,
  keys: etcdts.UsageRequestInit,
  historyBytesMax: number,
): Promise<number> {
  const { revision } = view.working[0]!.facts
  let [fitting, tooMany] = [0, historyBytesMax > 0 ? revision - view.report!.compactRevision : 0]
  while (tooMany > fitting * PRECISION + 1) {
    const kept = Math.floor(Math.sqrt((fitting + 1) * tooMany))
    const request = { ...keys, compactRevision: revision - kept }
    const { total } = await client.diagnostics.usage(request, { timeoutMs })
    if (total!.historyBytes <= historyBytesMax) fitting = kept
    else tooMany = kept
  }
  return fitting
}
