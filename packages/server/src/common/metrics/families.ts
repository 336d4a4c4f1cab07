/** The name, type and help text of every metric. docs/reference/metrics.md is generated from this table. */
import { COMPAT_VERSION } from '@etcd-ts/api'
import type { V2Activity } from '@etcd-ts/v2store'
import { RUNTIME_VERSION } from '../config/version.ts'
import { counter, gauge, histogram, histograms, info, labelled, type Family, type Sample } from './family.ts'
import type { Labels } from './labelled-values.ts'
import type { PeerMetrics, Counters } from './counters.ts'

function perDisk(
  name: string,
  help: string,
  read: (disk: Counters['disk']['watched'][number]) => number,
): Family {
  return labelled('gauge', name, help, (m) =>
    m.disk.watched.map((disk) => ({ labels: { directory: disk.directory }, value: read(disk) })),
  )
}

const program: readonly Family[] = [
  info(
    'etcd_server_version',
    'Always 1; the label is the etcd version that this member is compatible with.',
    'server_version',
    () => COMPAT_VERSION,
  ),
  info(
    'etcd_server_go_version',
    'Always 1; the label is the Node.js version.',
    'server_go_version',
    () => RUNTIME_VERSION,
  ),
  counter(
    'etcd_ts_internal_errors_total',
    'Unexpected exceptions while serving a request. Each ended one call or connection, and is a bug.',
    (m) => m.internalErrors,
  ),
  gauge(
    'etcd_ts_client_memory_bytes',
    'Memory that clients hold: connections, requests, watchers and unsent responses.',
    (m) => m.clientMemory.usedBytes,
  ),
  gauge(
    'etcd_ts_client_memory_limit_bytes',
    'The memory that clients may hold.',
    (m) => m.clientMemory.limitBytes,
  ),
  counter(
    'etcd_ts_client_memory_evictions_total',
    'Times that calls of a connection were ended, or that it was closed, to keep clients within their memory.',
    (m) => m.clientMemory.evictions,
  ),
]

const server: readonly Family[] = [
  info(
    'etcd_cluster_version',
    'Always 1; the label is the cluster version.',
    'cluster_version',
    (m) => m.server.clusterVersion,
  ),
  info(
    'etcd_server_id',
    'Always 1; the label is the member ID in hexadecimal.',
    'server_id',
    (m) => m.server.id,
  ),
  gauge('etcd_server_has_leader', '1 if this member knows a leader, otherwise 0.', (m) => m.server.hasLeader),
  gauge('etcd_server_is_leader', '1 if this member is the leader, otherwise 0.', (m) => m.server.isLeader),
  gauge('etcd_server_is_learner', '1 if this member is a learner, otherwise 0.', (m) => m.server.isLearner),
  counter(
    'etcd_server_leader_changes_seen_total',
    'Leader changes seen by this member.',
    (m) => m.server.leaderChangesSeen,
  ),
  gauge(
    'etcd_server_proposals_committed_total',
    'Index of the last committed Raft entry.',
    (m) => m.server.proposalsCommitted,
  ),
  gauge(
    'etcd_server_proposals_applied_total',
    'Index of the last applied Raft entry.',
    (m) => m.server.proposalsApplied,
  ),
  gauge(
    'etcd_server_proposals_pending',
    'Proposals from this member that are waiting to commit.',
    (m) => m.server.proposalsPending,
  ),
  counter(
    'etcd_server_proposals_failed_total',
    'Proposals from this member that failed.',
    (m) => m.server.proposalsFailed,
  ),
  counter(
    'etcd_server_read_indexes_failed_total',
    'ReadIndex rounds interrupted by a leader change.',
    (m) => m.server.readIndexes.failed,
  ),
  counter(
    'etcd_server_slow_read_indexes_total',
    'ReadIndex rounds that were superseded or timed out.',
    (m) => m.server.readIndexes.slow,
  ),
  counter(
    'etcd_server_slow_apply_total',
    'Entries that took longer than --warning-apply-duration to apply.',
    (m) => m.server.appliesSlow,
  ),
  counter(
    'etcd_server_heartbeat_send_failures_total',
    'Heartbeats that this member sent late as leader.',
    (m) => m.server.heartbeatSendFailures,
  ),
  counter('etcd_server_health_success', 'Successful requests to /health.', (m) => m.server.healthSuccesses),
  counter('etcd_server_health_failures', 'Failed requests to /health.', (m) => m.server.healthFailures),
  labelled(
    'gauge',
    'etcd_server_healthcheck',
    'Last result of each /livez and /readyz check: 1 for success, 0 for failure.',
    (m) => m.server.healthcheck.samples(),
  ),
  labelled(
    'counter',
    'etcd_server_healthchecks_total',
    'Runs of each /livez and /readyz check, by result.',
    (m) => m.server.healthchecks.samples(),
  ),
  counter(
    'etcd_server_learner_promote_successes',
    'Learners promoted by this member as leader.',
    (m) => m.server.learnerPromoteSuccesses,
  ),
  labelled(
    'counter',
    'etcd_server_learner_promote_failures',
    'Learner promotions rejected by this member as leader.',
    (m) => m.server.learnerPromoteFailures.samples(),
  ),
  gauge(
    'etcd_server_snapshot_apply_in_progress_total',
    '1 while a snapshot from the leader is being applied, otherwise 0.',
    (m) => m.server.snapshotApplyInProgress,
  ),
  gauge(
    'etcd_server_quota_backend_bytes',
    'Backend quota: the database size at which writes are rejected.',
    (m) => m.server.quotaBackendBytes,
  ),
  labelled(
    'gauge',
    'etcd_ts_prefix_bytes',
    'Size of a prefix under --quota-prefix-bytes, history included. Only the 100 fullest are listed. With authentication, each rule stands for its fullest directory.',
    (m) => m.server.prefixes.map(({ prefix, bytes }) => ({ labels: { prefix }, value: bytes })),
  ),
  labelled(
    'gauge',
    'etcd_ts_prefix_quota_bytes',
    'Limit of that prefix. New keys are rejected from 80% of it.',
    (m) => m.server.prefixes.map(({ prefix, limitBytes }) => ({ labels: { prefix }, value: limitBytes })),
  ),
  labelled(
    'counter',
    'etcd_ts_prefix_quota_rejections_total',
    'Requests that this member has rejected under a rule of --quota-prefix-bytes.',
    (m) => m.server.prefixRejections.map(({ rule, total }) => ({ labels: { rule }, value: total })),
  ),
  labelled(
    'gauge',
    'etcd_ts_certificate_expiry_timestamp_seconds',
    'Unix time of the earliest expiry among the certificates in a file.',
    (m) =>
      m.server.certificates.map(({ flag, file, expirySeconds }) => ({
        labels: { flag, file },
        value: expirySeconds,
      })),
  ),
  labelled(
    'gauge',
    'etcd_ts_v2_api_state',
    'Always 1, and present only while v3 authentication is enabled; the label says whether the v2 API is closed, unprotected or protected.',
    (m) => (m.server.v2State === '' ? [] : [{ labels: { state: m.server.v2State }, value: 1 }]),
  ),
  labelled(
    'counter',
    'etcd_server_client_requests_total',
    'Client requests, by the API version that the client reports.',
    (m) => m.server.clientRequests.samples(),
  ),
  histograms('etcd_server_apply_duration_seconds', 'Apply latency, by operation.', (m) =>
    m.requests.allApplies().flatMap((seconds) => seconds.children()),
  ),
  histograms('etcd_server_range_duration_seconds', 'Latency of range reads from the store.', (m) =>
    m.requests.rangeReads.children(),
  ),
  histograms(
    'etcd_server_request_duration_seconds',
    'Request latency from arrival to result, by request type.',
    (m) => m.requests.allTypes().flatMap((seconds) => seconds.children()),
  ),
  labelled('gauge', 'etcd_server_feature_enabled', '1 if the feature gate is enabled, otherwise 0.', (m) =>
    m.server.features.map(({ name, stage, isEnabled }) => ({
      labels: { name, stage },
      value: Number(isEnabled),
    })),
  ),
  labelled(
    'gauge',
    'etcd_debugging_server_alarms',
    '1 for each active alarm, by type and affected member.',
    (m) =>
      m.server.alarms.map(({ memberId, type }) => ({
        labels: { alarm_type: type, server_id: memberId },
        value: 1,
      })),
  ),
  counter(
    'etcd_debugging_server_lease_expired_total',
    'Leases that have expired.',
    (m) => m.server.leasesExpired,
  ),
  gauge('etcd_debugging_auth_revision', 'Current revision of the auth store.', (m) => m.auth.revision),
]

const mvcc: readonly Family[] = [
  counter(
    'etcd_mvcc_range_total',
    'Range reads on this member, including those for comparisons and previous values.',
    (m) => m.mvcc.ranges,
  ),
  counter('etcd_mvcc_put_total', 'Puts applied on this member.', (m) => m.mvcc.puts),
  counter('etcd_mvcc_delete_total', 'Deletes applied on this member.', (m) => m.mvcc.deletes),
  counter(
    'etcd_mvcc_txn_total',
    'Store transactions with more than one operation on this member.',
    (m) => m.mvcc.txns,
  ),
  gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    'Size of the database to compare with the quota: the data, plus reclaimable space up to 75% of the quota.',
    (m) => m.mvcc.dbBytes,
  ),
  gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'Size of the data, which the quota limits. It falls with a compaction.',
    (m) => m.mvcc.dbBytesInUse,
  ),
  gauge(
    'etcd_ts_db_file_size_bytes',
    'Size of the database file, which can exceed the quota.',
    (m) => m.mvcc.dbFileBytes,
  ),
  gauge(
    'etcd_mvcc_db_open_read_transactions',
    'Database snapshots being sent to clients or peers.',
    (m) => m.mvcc.dbOpenReadTransactions,
  ),
  histogram('etcd_mvcc_hash_duration_seconds', 'Duration of Hash operations.', (m) => m.mvcc.hashSeconds),
  histogram(
    'etcd_mvcc_hash_rev_duration_seconds',
    'Duration of HashKV operations.',
    (m) => m.mvcc.hashRevSeconds,
  ),
  counter('etcd_debugging_mvcc_range_total', 'Alias of etcd_mvcc_range_total.', (m) => m.mvcc.ranges),
  counter('etcd_debugging_mvcc_put_total', 'Alias of etcd_mvcc_put_total.', (m) => m.mvcc.puts),
  counter('etcd_debugging_mvcc_delete_total', 'Alias of etcd_mvcc_delete_total.', (m) => m.mvcc.deletes),
  counter('etcd_debugging_mvcc_txn_total', 'Alias of etcd_mvcc_txn_total.', (m) => m.mvcc.txns),
  gauge(
    'etcd_debugging_mvcc_db_total_size_in_bytes',
    'Alias of etcd_mvcc_db_total_size_in_bytes.',
    (m) => m.mvcc.dbBytes,
  ),
  gauge(
    'etcd_debugging_mvcc_current_revision',
    'Current revision of the store.',
    (m) => m.mvcc.currentRevision,
  ),
  gauge(
    'etcd_debugging_mvcc_compact_revision',
    'Revision of the last compaction, or -1 if there was none.',
    (m) => m.mvcc.compactRevision,
  ),
  gauge('etcd_debugging_mvcc_keys_total', 'Keys in the store.', (m) => m.mvcc.keys),
  gauge(
    'etcd_debugging_mvcc_total_put_size_in_bytes',
    'Total size of the keys and values put on this member.',
    (m) => m.mvcc.putBytes,
  ),
  counter('etcd_debugging_mvcc_events_total', 'Events sent to watchers.', (m) => m.mvcc.events),
  gauge('etcd_debugging_mvcc_watch_stream_total', 'Open watch streams.', (m) => m.mvcc.watchStreams),
  gauge('etcd_debugging_mvcc_watcher_total', 'Active watchers.', (m) => m.mvcc.watchers),
  gauge(
    'etcd_debugging_mvcc_slow_watcher_total',
    'Watchers that lag behind the current revision.',
    (m) => m.mvcc.slowWatchers,
  ),
  histogram(
    'etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds',
    'Time that a watch response with events waited for its client.',
    (m) => m.watchSends.eventsSeconds,
  ),
  histogram(
    'etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds',
    'Time that a watch response waited for its client, divided by its events.',
    (m) => m.watchSends.perEventSeconds,
  ),
  histogram(
    'etcd_debugging_server_watch_send_loop_control_stream_duration_seconds',
    'Time that a watch response without events waited for its client.',
    (m) => m.watchSends.controlSeconds,
  ),
  histogram(
    'etcd_debugging_server_watch_send_loop_progress_duration_seconds',
    'Duration of a round of progress notifications on a watch stream.',
    (m) => m.watchSends.progressSeconds,
  ),
  counter(
    'etcd_debugging_mvcc_db_compaction_keys_total',
    'Revisions removed by compaction.',
    (m) => m.mvcc.compactedKeys,
  ),
  gauge(
    'etcd_debugging_mvcc_db_compaction_last',
    'Unix time of the last compaction, or 0 if there was none since startup.',
    (m) => m.mvcc.lastCompactionSeconds,
  ),
  histogram(
    'etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds',
    'Time for which each compaction step blocked other work.',
    (m) => m.mvcc.compactionPauseMs,
  ),
  histogram(
    'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
    'Total duration of each compaction.',
    (m) => m.mvcc.compactionTotalMs,
  ),
  histogram(
    'etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds',
    'Time for which compaction of the key index blocked other work.',
    (m) => m.mvcc.indexCompactionPauseMs,
  ),
]

const disk: readonly Family[] = [
  histogram(
    'etcd_disk_wal_fsync_duration_seconds',
    'Latency of WAL fsync calls.',
    (m) => m.disk.walFsyncSeconds,
  ),
  histogram(
    'etcd_disk_wal_write_duration_seconds',
    'Latency of WAL write calls.',
    (m) => m.disk.walWriteSeconds,
  ),
  gauge('etcd_disk_wal_write_bytes_total', 'Bytes written to the WAL.', (m) => m.disk.walBytes),
  histogram(
    'etcd_disk_backend_commit_duration_seconds',
    'Latency of backend commits.',
    (m) => m.disk.backendCommitSeconds,
  ),
  histogram(
    'etcd_disk_backend_defrag_duration_seconds',
    'Duration of defragmentations.',
    (m) => m.disk.backendDefragSeconds,
  ),
  histogram(
    'etcd_disk_backend_snapshot_duration_seconds',
    'Time to stream a database snapshot.',
    (m) => m.disk.backendSnapshotSeconds,
  ),
  labelled(
    'counter',
    'etcd_ts_disk_corruptions_total',
    'Times that the `database` or the `wal` was found corrupt since the process started.',
    (m) => Object.entries(m.disk.corruptions).map(([file, value]) => ({ labels: { file }, value })),
  ),
  labelled(
    'counter',
    'etcd_ts_hash_checks_total',
    "Comparisons with the peers' hashes: `initial`, `periodic` or at a `compaction`. The result is `match`, `mismatch` or `incomplete`.",
    (m) =>
      Object.entries(m.mvcc.hashChecks).flatMap(([check, results]) =>
        Object.entries(results).map(([result, value]) => ({ labels: { check, result }, value })),
      ),
  ),
  counter(
    'etcd_ts_disk_scrubs_total',
    'Completed verifications of the database and the WAL.',
    (m) => m.disk.scrubs,
  ),
  counter(
    'etcd_ts_disk_cold_read_seconds_total',
    'Time that reads have waited for rows that were not in the page cache. Concurrent waits add up.',
    (m) => m.disk.coldReadSeconds,
  ),
  perDisk(
    'etcd_ts_disk_free_bytes',
    'Free space on the file system of the `data` or `wal` directory; +Inf if it reports none.',
    (disk) => disk.freeBytes,
  ),
  perDisk(
    'etcd_ts_disk_reserve_bytes',
    'Free space below which the member rejects writes that add data.',
    (disk) => disk.reserveBytes,
  ),
  perDisk(
    'etcd_ts_disk_full',
    '1 while the member rejects writes for lack of disk space, otherwise 0.',
    (disk) => Number(disk.isFull),
  ),
  gauge(
    'etcd_disk_defrag_inflight',
    '1 while a defragmentation is in progress, otherwise 0.',
    (m) => m.disk.defragmentations > 0,
  ),
  histogram(
    'etcd_snap_fsync_duration_seconds',
    'Latency of fsync calls on .snap files.',
    (m) => m.snap.fsyncSeconds,
  ),
  histogram(
    'etcd_snap_db_fsync_duration_seconds',
    'Latency of fsync calls on received databases.',
    (m) => m.snap.dbFsyncSeconds,
  ),
  histogram(
    'etcd_snap_db_save_total_duration_seconds',
    'Time to save a received database.',
    (m) => m.snap.dbSaveSeconds,
  ),
  histogram(
    'etcd_debugging_snap_save_marshalling_duration_seconds',
    'Time to encode a .snap file.',
    (m) => m.snap.saveMarshallingSeconds,
  ),
  histogram(
    'etcd_debugging_snap_save_total_duration_seconds',
    'Time to save a .snap file.',
    (m) => m.snap.saveSeconds,
  ),
]

const leases: readonly Family[] = [
  counter('etcd_debugging_lease_granted_total', 'Leases granted.', (m) => m.lease.granted),
  counter('etcd_debugging_lease_revoked_total', 'Leases revoked.', (m) => m.lease.revoked),
  counter(
    'etcd_debugging_lease_renewed_total',
    'Leases renewed by this member as leader.',
    (m) => m.lease.renewed,
  ),
  histogram(
    'etcd_debugging_lease_ttl_total',
    'TTLs of granted leases, in seconds.',
    (m) => m.lease.ttlSeconds,
  ),
]

function perAction({ actions }: V2Activity, kind: 'reads' | 'writes', count: 'total' | 'failed'): Sample[] {
  return Object.entries(actions)
    .filter(([, { isWrite }]) => isWrite === (kind === 'writes'))
    .map(([action, counts]) => ({ labels: { action }, value: counts[count] }))
}

const v2store: readonly Family[] = [
  labelled('counter', 'etcd_debugging_store_reads_total', 'Reads of the v2 store by action.', (m) =>
    perAction(m.v2store.activity, 'reads', 'total'),
  ),
  labelled(
    'counter',
    'etcd_debugging_store_reads_failed_total',
    'Failed reads of the v2 store by action.',
    (m) => perAction(m.v2store.activity, 'reads', 'failed'),
  ),
  labelled('counter', 'etcd_debugging_store_writes_total', 'Writes to the v2 store by action.', (m) =>
    perAction(m.v2store.activity, 'writes', 'total'),
  ),
  labelled(
    'counter',
    'etcd_debugging_store_writes_failed_total',
    'Failed writes to the v2 store by action.',
    (m) => perAction(m.v2store.activity, 'writes', 'failed'),
  ),
  counter(
    'etcd_debugging_store_expires_total',
    'Expired keys of the v2 store.',
    (m) => m.v2store.activity.expires,
  ),
  counter(
    'etcd_debugging_store_watch_requests_total',
    'Watch requests to the v2 store.',
    (m) => m.v2store.activity.watchRequests,
  ),
  gauge('etcd_debugging_store_watchers', 'Active watchers of the v2 store.', (m) => m.v2store.watchers),
]

function perPeer(
  metrics: Counters,
  labels: (id: string) => Labels,
  read: (peer: PeerMetrics) => number,
): readonly Sample[] {
  return metrics.network.peers().map((peer) => ({ labels: labels(peer.id), value: read(peer) }))
}

const to = (id: string): Labels => ({ To: id })
const from = (id: string): Labels => ({ From: id })
const pair =
  (metrics: Counters) =>
  (id: string): Labels => ({ Local: metrics.server.id, Remote: id })

const network: readonly Family[] = [
  labelled('gauge', 'etcd_network_active_peers', 'Active peer connections.', (m) =>
    perPeer(m, pair(m), (peer) => peer.active),
  ),
  labelled(
    'gauge',
    'etcd_network_known_peers',
    '1 for each member of the cluster, 0 once it is removed.',
    (m) => [{ labels: pair(m)(m.server.id), value: 1 }, ...perPeer(m, pair(m), (peer) => Number(peer.known))],
  ),
  labelled('counter', 'etcd_network_disconnected_peers_total', 'Peer connections lost.', (m) =>
    perPeer(m, pair(m), (peer) => peer.disconnects),
  ),
  labelled('counter', 'etcd_network_peer_sent_bytes_total', 'Bytes sent to peers.', (m) =>
    perPeer(m, to, (peer) => peer.sentBytes),
  ),
  labelled('counter', 'etcd_network_peer_received_bytes_total', 'Bytes received from peers.', (m) =>
    perPeer(m, from, (peer) => peer.receivedBytes),
  ),
  labelled(
    'counter',
    'etcd_network_peer_sent_failures_total',
    'Messages that could not be sent to peers.',
    (m) => perPeer(m, to, (peer) => peer.sentFailures),
  ),
  labelled(
    'counter',
    'etcd_network_peer_received_failures_total',
    'Messages from peers that could not be read.',
    (m) => perPeer(m, from, (peer) => peer.receivedFailures),
  ),
  histograms('etcd_network_peer_round_trip_time_seconds', 'Round-trip time to peers.', (m) =>
    m.network.peers().map((peer) => ({ labels: to(peer.id), histogram: peer.roundTripSeconds })),
  ),
  labelled('gauge', 'etcd_network_snapshot_send_inflights_total', 'Snapshots being sent.', (m) =>
    perPeer(m, to, (peer) => peer.snapshotsSent.inFlight),
  ),
  labelled('counter', 'etcd_network_snapshot_send_success', 'Snapshots sent.', (m) =>
    perPeer(m, to, (peer) => peer.snapshotsSent.successes),
  ),
  labelled('counter', 'etcd_network_snapshot_send_failures', 'Snapshots that could not be sent.', (m) =>
    perPeer(m, to, (peer) => peer.snapshotsSent.failures),
  ),
  histograms('etcd_network_snapshot_send_total_duration_seconds', 'Time to send a snapshot.', (m) =>
    m.network.peers().map((peer) => ({ labels: to(peer.id), histogram: peer.snapshotsSent.seconds })),
  ),
  labelled('gauge', 'etcd_network_snapshot_receive_inflights_total', 'Snapshots being received.', (m) =>
    perPeer(m, from, (peer) => peer.snapshotsReceived.inFlight),
  ),
  labelled('counter', 'etcd_network_snapshot_receive_success', 'Snapshots received.', (m) =>
    perPeer(m, from, (peer) => peer.snapshotsReceived.successes),
  ),
  labelled(
    'counter',
    'etcd_network_snapshot_receive_failures',
    'Snapshots that could not be received.',
    (m) => perPeer(m, from, (peer) => peer.snapshotsReceived.failures),
  ),
  histograms('etcd_network_snapshot_receive_total_duration_seconds', 'Time to receive a snapshot.', (m) =>
    m.network.peers().map((peer) => ({ labels: from(peer.id), histogram: peer.snapshotsReceived.seconds })),
  ),
]

const grpc: readonly Family[] = [
  counter(
    'etcd_network_client_grpc_received_bytes_total',
    'Bytes received from gRPC clients.',
    (m) => m.grpc.receivedBytes,
  ),
  counter(
    'etcd_network_client_grpc_sent_bytes_total',
    'Bytes sent to gRPC clients.',
    (m) => m.grpc.sentBytes,
  ),
  labelled('counter', 'grpc_server_started_total', 'RPCs started.', (m) =>
    m.grpc.all().map(({ labels, total }) => ({ labels, value: total.started })),
  ),
  labelled('counter', 'grpc_server_handled_total', 'RPCs completed, by status code.', (m) =>
    m.grpc
      .all()
      .flatMap(({ labelsByCode, total }) =>
        labelsByCode.map((labels, code) => ({ labels, value: total.handled[code] ?? 0 })),
      ),
  ),
  labelled('counter', 'grpc_server_msg_received_total', 'gRPC messages received.', (m) =>
    m.grpc.all().map(({ labels, messagesReceived }) => ({ labels, value: messagesReceived })),
  ),
  labelled('counter', 'grpc_server_msg_sent_total', 'gRPC messages sent.', (m) =>
    m.grpc.all().map(({ labels, messagesSent }) => ({ labels, value: messagesSent })),
  ),
]

const grpcExtensive: readonly Family[] = [
  histograms('grpc_server_handling_seconds', 'RPC latency. Exported only with --metrics=extensive.', (m) =>
    m.grpc.all().flatMap(({ labels, seconds }) => (seconds === null ? [] : [{ labels, histogram: seconds }])),
  ),
]

const scrapes: readonly Family[] = [
  gauge('promhttp_metric_handler_requests_in_flight', 'Scrapes in progress.', (m) => m.scrapes.inFlight),
  labelled('counter', 'promhttp_metric_handler_requests_total', 'Scrapes, by HTTP status code.', (m) =>
    m.scrapes.total.samples(),
  ),
]

const proxy: readonly Family[] = [
  gauge(
    'etcd_grpc_proxy_watchers_coalescing_total',
    'Watchers of clients, minus the watchers at members that serve them.',
    (m) => m.proxy.watchersCoalescing,
  ),
  counter(
    'etcd_grpc_proxy_events_coalescing_total',
    'Watch responses that members did not have to send, because watchers are shared.',
    (m) => m.proxy.eventsCoalescing,
  ),
]

/** The families of a gRPC proxy, which has no store and no peers. */
export const proxyFamilies: readonly Family[] = [...program, ...proxy, ...grpc, ...scrapes]

/** The families of a member in `/metrics` order, grouped by their section in the reference page. */
export function familyGroups(extensive: boolean): Readonly<Record<string, readonly Family[]>> {
  return {
    Server: [...program, ...server],
    'Key-value store': mvcc,
    Disk: disk,
    Leases: leases,
    'v2 store': v2store,
    'Peer network': network,
    gRPC: extensive ? [...grpc, ...grpcExtensive] : grpc,
    Scrapes: scrapes,
  }
}
