// One workload with failures goes through a cluster of etcd 3.7 and one of ours, and their metrics are compared.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findEtcd, ourServer, skipWithout } from '@etcd-ts/testkit'
import { type Interval, type Observations, runWorkload } from './workload.ts'

/** Metrics that only etcd exports. docs/reference/differences.md says why. */
const ONLY_ETCD = anyOf(
  /^go_/,
  /^etcd_debugging_disk_backend_commit_(rebalance|spill|write)_/,
  /^etcd_debugging_mvcc_pending_events_total/,
  /^etcd_grpc_proxy_/,
  /^etcd_network_server_stream_failures_total/,
)

/** Metrics that we export and etcd 3.7 does not. */
const ONLY_OURS = anyOf(
  /^nodejs_|^process_(cpu_(user|system)_seconds_total|heap_bytes)$/,
  /^etcd_ts_/,
  // Names of etcd 3.4, and metrics of the v2 API.
  /^etcd_debugging_mvcc_(range_total|put_total|delete_total|txn_total|db_total_size_in_bytes)$/,
  /^etcd_debugging_store_/,
)

/** Why a metric of ours need not move in the workload. */
const MAY_REST = anyOf(
  // Constants.
  /^etcd_(cluster_version|server_(version|go_version|id|feature_enabled|quota_backend_bytes))$/,
  /^(process_(start_time_seconds|max_fds|virtual_memory_max_bytes)|os_fd_limit)$/,
  // Each reading sees itself and no other.
  /^promhttp_metric_handler_requests_in_flight$/,
  // prom-client reads these from Node.
  /^nodejs_/,
  // They need TLS, or authentication with the v2 API: see deployment/tls.test.ts and auth/v2-gate.test.ts.
  /^etcd_ts_(certificate_expiry_timestamp_seconds|v2_api_state)$/,
  // They need a bug, or clients that hold too much: see hostile/, and http/node-server.test.ts of the server.
  /^etcd_ts_(internal_errors_total|client_memory_(limit_bytes|evictions_total))$/,
  // They need a small or corrupt disk, or a cold database: see crash/full-disk.test.ts, corruption/ and cold-reads.test.ts.
  /^etcd_ts_disk_/,
  // They need a flag that etcd lacks: see requests/prefix-quotas.test.ts.
  /^etcd_ts_prefix_/,
  // Its first check comes after a minute: see ctl/ctl-doctor.test.ts.
  /^etcd_ts_hash_checks_total$/,
  // It needs periodic progress notifications: see rpc/watch-stream.test.ts of the server.
  /^etcd_debugging_server_watch_send_loop_progress_/,
  // A small snapshot is sent and installed between two readings.
  /^etcd_network_snapshot_(send|receive)_inflights_total$|^etcd_server_snapshot_apply_in_progress_total$/,
  // They need a broken transfer or message: see the tests in peer/ of the server.
  /^etcd_network_(snapshot_(send|receive)_failures|peer_received_failures_total)$/,
)

/** Series whose values need not agree. */
const INEXACT = anyOf(
  // They depend on timing, on the runtime, or on the layout of files.
  /_(sum|bucket)\b(?<!lease_ttl_total_\w+)/,
  /^(process|os|promhttp)_/,
  /^etcd_(network_peer|disk_wal|disk_backend_commit|mvcc_db|snap|debugging_snap)_/,
  /^etcd_server_(slow_apply|heartbeat_send_failures|slow_read_indexes|proposals_(applied|committed))_total/,
  /^etcd_debugging_mvcc_db_compaction_(last|pause)/,
  // Revisions that are applied together share a response, and etcd does not count the response to a cancellation.
  /^etcd_debugging_server_watch_send_loop_/,
  // A member may still be starting when the first requests arrive.
  /="Cluster(VersionSet|MemberAttrSet)"/,
  // They have random ids in them, or describe the program.
  /^etcd_(network_(\w+_peers|snapshot|client_grpc_sent)|cluster_version|server_(id|version|go_version))/,
)

/** The metrics that etcd's monitoring mixin (its standard alerts and dashboard) queries. */
const MIXIN = [
  'etcd_disk_backend_commit_duration_seconds',
  'etcd_disk_wal_fsync_duration_seconds',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'etcd_network_peer_received_bytes_total',
  'etcd_network_peer_round_trip_time_seconds',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_peer_sent_failures_total',
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_pending',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds',
  'grpc_server_started_total',
  'process_resident_memory_bytes',
]

function anyOf(...patterns: RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join('|'))
}

/** The families with a series that has had two values on a member, or that has counted anything. */
function moved({ scrapes }: Observations): Set<string> {
  const families = new Set<string>()
  for (const readings of scrapes) {
    for (const scrape of readings) {
      for (const [series, value] of scrape.values) {
        const family = scrape.familyOf(series)
        const start = scrape.types.get(family) === 'gauge' ? (readings[0]!.values.get(series) ?? 0) : 0
        if (value !== start) families.add(family)
      }
    }
  }
  return families
}

/** The type, the names of the labels and the bounds of the buckets of each family. */
function shapes({ scrapes }: Observations): Map<string, Set<string>> {
  const shapes = new Map<string, Set<string>>()
  for (const scrape of scrapes.flatMap((readings) => readings.slice(-1).concat(readings.filter(hasAlarm)))) {
    for (const [family, type] of scrape.types) shapes.set(family, shapes.get(family) ?? new Set([type]))
    for (const series of scrape.values.keys())
      shapes.get(scrape.familyOf(series))!.add(series.replace(/(?<![{,]le)="(?:[^"\\]|\\.)*"/g, ''))
  }
  return shapes
}

function hasAlarm(scrape: Interval['after']): boolean {
  return scrape.sum('etcd_debugging_server_alarms') > 0
}

/** By how much each counter has grown, and the last value of each gauge; without zeros. */
function changes({ before, after }: Interval, ignored: RegExp): Record<string, number> {
  const changes: Record<string, number> = {}
  for (const [series, value] of after.values) {
    const family = after.familyOf(series)
    if (ONLY_ETCD.test(family) || ONLY_OURS.test(family) || ignored.test(series)) continue
    const change = after.types.get(family) === 'gauge' ? value : value - (before.values.get(series) ?? 0)
    if (change !== 0) changes[series] = change
  }
  return changes
}

const etcd = findEtcd('3.7')?.server

void test('metrics, compared with etcd 3.7', { skip: skipWithout(etcd, 'etcd 3.7') }, async (t) => {
  const [theirs, ours] = await Promise.all([runWorkload(t, etcd!, false), runWorkload(t, ourServer(), true)])
  const [theirShapes, ourShapes] = [shapes(theirs), shapes(ours)]
  const ourMoved = moved(ours)

  await t.test('we export what etcd does, with its types, labels and buckets', () => {
    for (const [family, shape] of theirShapes) {
      if (ONLY_ETCD.test(family)) assert.ok(!ourShapes.has(family), family)
      else assert.deepEqual(ourShapes.get(family), shape, family)
    }
  })

  await t.test('we export nothing else, but for what is listed', () => {
    const others = [...ourShapes.keys()].filter((family) => !theirShapes.has(family))
    assert.deepEqual(
      others.filter((family) => !ONLY_OURS.test(family) && !MAY_REST.test(family)),
      [],
    )
  })

  await t.test('every metric that we export moves, or has a reason not to', () => {
    assert.deepEqual(
      [...ourShapes.keys()].filter((family) => !ourMoved.has(family) && !MAY_REST.test(family)),
      [],
    )
  })

  await t.test('everything moves that the standard alerts and dashboard query', () => {
    assert.deepEqual(
      MIXIN.filter((family) => !ourMoved.has(family)),
      [],
    )
  })

  await t.test('counters and gauges agree on the member that got the requests', () => {
    assert.deepEqual(changes(ours.called, INEXACT), changes(theirs.called, INEXACT))
  })

  await t.test('counters and gauges agree on another member', () => {
    const expected = changes(theirs.other, INEXACT)
    // One txn has a put and a range, which etcd skips on members where no client waits for it.
    expected['etcd_mvcc_range_total']!++
    expected['etcd_mvcc_txn_total']!++
    assert.deepEqual(changes(ours.other, INEXACT), expected)
  })
})
