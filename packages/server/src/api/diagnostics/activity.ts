import { etcdts } from '@etcd-ts/api'
import type { Method } from '@etcd-ts/grpc'
import type { Lessor } from '@etcd-ts/lease'
import type { Scheduler, Task } from '@etcd-ts/platform'
import type { ActiveWatchStream, Activity } from '../activity/activity.ts'
import { countByClient } from '../activity/client-counts.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type HeaderSource, fullHeader } from '../rpc/header.ts'
import { onBehalfOf, unaryAsync } from '../rpc/respond.ts'
import type { History } from './history.ts'

export interface ActivityParts extends HeaderSource {
  readonly activity: Activity
  readonly history: Pick<History, 'recent'>
  readonly lessor: Pick<Lessor, 'find'>
  readonly loop: Pick<RaftLoop, 'term' | 'isLeader'>
  readonly scheduler: Scheduler
  readonly config: Pick<ServerConfig, 'name' | 'warningApplyDurationMs'>
}

const WATCH_STREAMS_MAX = 20
const LEASES_MAX = 1000

export function activityMethod(parts: ActivityParts): [path: string, method: Method] {
  const { activity, history, lessor, loop, scheduler, config } = parts
  return unaryAsync(etcdts.DiagnosticsService.Activity, async ({ leases }, call) => ({
    watchStreams: await scheduler.run(notableStreams(activity.watchStreams), onBehalfOf(call)),
    watchers: await scheduler.run(activity.watchersByClient(), onBehalfOf(call)),
    leasesWithoutKeys: await scheduler.run(
      countByClient(activity.leaseHolders.all(), ({ leaseId }) =>
        Number(lessor.find(leaseId)?.keyCount === 0),
      ),
      onBehalfOf(call),
    ),
    header: fullHeader(parts),
    name: config.name,
    isLeader: loop.isLeader,
    load: history.recent(),
    clients: activity.clients(),
    prefixes: activity.prefixes(),
    keys: activity.keys(),
    slowRequests: activity.slow.list(),
    slowMs: Math.max(0, Math.round(config.warningApplyDurationMs)),
    leaseHolders: activity.leaseHolders.list(leases.slice(0, LEASES_MAX)),
  }))
}

/** The streams that lag most, then those with the most watchers. A member may have 100,000. */
function* notableStreams(streams: Iterable<ActiveWatchStream>): Task<etcdts.WatchStreamActivity[]> {
  const best: etcdts.WatchStreamActivity[] = []
  for (const stream of streams) {
    yield
    const last = best[WATCH_STREAMS_MAX - 1]
    const watchersToBeat = last === undefined ? 0 : last.revisionsBehind > 0 ? Infinity : last.watchers
    if (stream.behind === 0 && stream.watcherCount <= watchersToBeat) continue
    best.push(stream.describe())
    best.sort((a, b) => b.revisionsBehind - a.revisionsBehind || b.watchers - a.watchers)
    best.splice(WATCH_STREAMS_MAX)
  }
  return best
}
