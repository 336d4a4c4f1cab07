import { etcdserverpb } from '@etcd-ts/api'
import { mergeCounts } from './activity.ts'
import type { ClusterView } from './cluster-view.ts'
import type { Finding, Remedy } from './finding-types.ts'

const LEAKED_LEASES_MIN = 10_000
/** Half of what a stream may have, so that the finding comes before watchers are rejected. */
const LEAKED_WATCHERS_MIN = 5000
const CLIENTS_MAX = 3

export function leakedLeases(view: ClusterView): Finding[] {
  const count = view.leases.leasesWithoutKeys
  if (count < LEAKED_LEASES_MIN) return []
  const { activities = [] } = view.details
  const clients = mergeCounts(activities.flatMap((each) => each.leasesWithoutKeys)).slice(0, CLIENTS_MAX)
  return [
    { kind: 'leakedLeases', severity: 'warning', members: [], remedies: pruneLeases(view), count, clients },
  ]
}

export function pruneLeases(view: ClusterView): Remedy[] {
  // By default a lease is spared for half of its TTL. A cluster that rejects all writes cannot wait that long.
  const isFull = view.alarms(etcdserverpb.AlarmType.NOSPACE).length > 0
  const prune = ['lease', 'prune', ...(isFull ? ['--idle=30s'] : [])]
  return [
    ...view.remedy('previewLeases', prune),
    ...(view.leader?.facts.report?.canRevokeEmpty
      ? view.remedy('pruneLeases', [...prune, '--apply'])
      : view.remedy('forcePruneLeases', [...prune, '--apply', '--force'])),
  ]
}

export function leakedWatchers({ responding, details: { activities = [] } }: ClusterView): Finding[] {
  const members = responding.filter(({ facts }) => (facts.clientWatchersMax ?? 0) >= LEAKED_WATCHERS_MIN)
  if (members.length === 0) return []
  const count = Math.max(...members.map(({ facts }) => facts.clientWatchersMax ?? 0))
  const clients = mergeCounts(activities.flatMap(({ watchers }) => watchers))
    .filter((client) => client.count >= LEAKED_WATCHERS_MIN)
    .slice(0, CLIENTS_MAX)
  return [{ kind: 'leakedWatchers', severity: 'warning', members, remedies: [], count, clients }]
}
