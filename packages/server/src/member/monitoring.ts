import { hexId } from '@etcd-ts/api'
import type { Raft } from '@etcd-ts/raft'
import { alarmName } from '../state-machine/apply/alarms.ts'
import { labelOf } from '../state-machine/quota/prefix-quotas.ts'
import { describeFeatures, withoutSecrets } from '../common/config/index.ts'
import type { MemberParts } from './parts.ts'

/** Clients choose the names of directories, so the number of series needs a bound. */
const PREFIXES_MAX = 100

/** Copies the member's state into its metrics once per scrape, so that the hot path need not update them. */
export function fillFromMember(parts: MemberParts): void {
  const { memberId, cluster, store, watches, wal, loop, proposals, quota, alarms, authStore, config } = parts
  const { prefixQuotas } = parts
  const { server, mvcc, disk, auth, v2store } = parts.metrics
  server.id = hexId(memberId)
  server.clusterVersion = cluster.version?.replace(/\.0$/, '') ?? ''
  server.hasLeader = loop.leader !== 0n
  server.isLeader = loop.isLeader
  server.isLearner = cluster.isLearner(memberId)
  server.proposalsCommitted = loop.committedIndex
  server.proposalsApplied = loop.appliedIndex
  server.proposalsPending = proposals.size
  server.quotaBackendBytes = quota.limitBytes
  // Anybody may read the metrics, and the name of a directory is part of its keys.
  const accounts = authStore.isEnabled
    ? prefixQuotas?.fullestOfEachRule()
    : prefixQuotas?.fullest(PREFIXES_MAX)
  server.prefixes = (accounts ?? [])
    .slice(0, PREFIXES_MAX)
    .map(({ name, bytes, rule }) => ({ prefix: labelOf(name), bytes, limitBytes: rule.limitBytes }))
  server.prefixRejections = prefixQuotas?.rejections() ?? []
  server.alarms = alarms
    .list()
    .map(({ memberID, alarm }) => ({ memberId: hexId(memberID), type: alarmName(alarm) }))
  server.features = describeFeatures(config.features)
  auth.revision = authStore.revision
  v2store.activity = cluster.v2.activity
  v2store.watchers = cluster.v2.stats.watchers
  mvcc.currentRevision = store.revision
  mvcc.compactRevision = store.compactedRevision
  mvcc.keys = store.keyCount
  mvcc.events = watches.sent
  mvcc.watchers = watches.watchers
  mvcc.slowWatchers = watches.behind
  mvcc.dbBytes = quota.sizeBytes
  mvcc.dbBytesInUse = quota.inUseBytes
  mvcc.dbFileBytes = quota.fileBytes
  disk.walBytes = wal.bytesWritten
  disk.watched = [parts.diskGuard.data, parts.diskGuard.wal]
}

const STATE_NAMES = {
  follower: 'StateFollower',
  preCandidate: 'StatePreCandidate',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
}

export function debugVars({
  id,
  term,
  vote,
  leader,
  role,
  log,
  transferee,
}: Raft): Readonly<Record<string, unknown>> {
  return {
    cmdline: withoutSecrets(process.argv),
    memstats: process.memoryUsage(),
    'raft.status': {
      id: hexId(id),
      term,
      vote: hexId(vote),
      commit: log.committed,
      lead: hexId(leader),
      raftState: STATE_NAMES[role],
      applied: log.applied,
      leadtransferee: hexId(transferee),
    },
  }
}
