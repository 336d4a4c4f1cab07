import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createMetrics, createProxyMetrics, type ServerMetrics } from './create-metrics.ts'
import { exponentialBounds, Histogram } from './histogram.ts'
import { LabelledValues } from './labelled-values.ts'

async function bodyOf(metrics: ServerMetrics): Promise<string> {
  return (await metrics.render()).body
}

/** The value of the sample with this name and labels. */
async function valueOf(metrics: ServerMetrics, sample: string): Promise<number | undefined> {
  const line = (await bodyOf(metrics)).split('\n').find((each) => each.startsWith(`${sample} `))
  return line === undefined ? undefined : Number(line.slice(sample.length + 1))
}

void test("the event loop's delay is exported", async () => {
  assert.ok((await valueOf(createMetrics(), 'nodejs_eventloop_lag_max_seconds')) !== undefined)
})

void test('a proxy exports nothing about a store or peers', async () => {
  const names = (await bodyOf(createProxyMetrics())).match(/(?<=^# TYPE )etcd_\S+/gm)
  assert.deepEqual(names, [
    'etcd_server_version',
    'etcd_server_go_version',
    'etcd_ts_internal_errors_total',
    'etcd_ts_client_memory_bytes',
    'etcd_ts_client_memory_limit_bytes',
    'etcd_ts_client_memory_evictions_total',
    'etcd_grpc_proxy_watchers_coalescing_total',
    'etcd_grpc_proxy_events_coalescing_total',
    'etcd_network_client_grpc_received_bytes_total',
    'etcd_network_client_grpc_sent_bytes_total',
  ])
})

void test("etcd's own metrics start at zero", async () => {
  const body = await bodyOf(createMetrics())
  const notZero = body
    .split('\n')
    .filter((line) => /^(?:etcd|grpc)_/.test(line) && !line.endsWith(' 0'))
    .map((line) => line.replace(/{.*}/, ''))
  assert.deepEqual(notZero, [
    'etcd_server_version 1',
    'etcd_server_go_version 1',
    'etcd_debugging_auth_revision 1',
    'etcd_debugging_mvcc_current_revision 1',
    'etcd_debugging_mvcc_compact_revision -1',
    'etcd_network_known_peers 1',
  ])
})

void test('counters are read from the fields', async () => {
  const metrics = createMetrics()
  metrics.mvcc.puts += 3
  metrics.server.isLeader = true
  metrics.disk.walFsyncSeconds.observe(0.003)
  assert.equal(await valueOf(metrics, 'etcd_mvcc_put_total'), 3)
  assert.equal(await valueOf(metrics, 'etcd_debugging_mvcc_put_total'), 3)
  assert.equal(await valueOf(metrics, 'etcd_server_is_leader'), 1)
  assert.equal(await valueOf(metrics, 'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"}'), 0)
  assert.equal(await valueOf(metrics, 'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"}'), 1)
  assert.equal(await valueOf(metrics, 'etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"}'), 1)
  assert.equal(await valueOf(metrics, 'etcd_disk_wal_fsync_duration_seconds_sum'), 0.003)
})

void test('fields that mirror a state are set right before they are read', async () => {
  const metrics = createMetrics()
  metrics.beforeRender = () => {
    metrics.mvcc.currentRevision = 42
  }
  assert.equal(await valueOf(metrics, 'etcd_debugging_mvcc_current_revision'), 42)
})

void test('identity shows as labels, once it is known', async () => {
  const metrics = createMetrics()
  assert.doesNotMatch(await bodyOf(metrics), /^etcd_server_id{/m)
  metrics.server.id = '8e9e05c52164694d'
  metrics.server.clusterVersion = '3.5'
  assert.equal(await valueOf(metrics, 'etcd_server_id{server_id="8e9e05c52164694d"}'), 1)
  assert.equal(await valueOf(metrics, 'etcd_cluster_version{cluster_version="3.5"}'), 1)
})

void test('calls are counted by method and status, odd statuses as unknown', async () => {
  const metrics = createMetrics({ extensive: true })
  for (const code of [0, 99]) metrics.grpc.gatewayCallStarted('/etcdserverpb.KV/Put')!.ended(code, 20)
  metrics.grpc.collect([])
  const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"'
  assert.equal(await valueOf(metrics, `grpc_server_started_total{${labels}}`), 2)
  assert.equal(await valueOf(metrics, `grpc_server_handled_total{grpc_code="OK",${labels}}`), 1)
  assert.equal(await valueOf(metrics, `grpc_server_handled_total{grpc_code="Unknown",${labels}}`), 1)
  assert.equal(await valueOf(metrics, `grpc_server_handling_seconds_count{${labels}}`), 2)
  assert.doesNotMatch(await bodyOf(createMetrics()), /grpc_server_handling_seconds/)
})

void test('traffic with other members is counted by their ids', async () => {
  const metrics = createMetrics()
  metrics.server.id = 'a'
  const peer = metrics.network.peer('b')
  peer.active = 2
  peer.sentBytes += 10
  peer.snapshotsReceived.successes++
  assert.equal(await valueOf(metrics, 'etcd_network_active_peers{Local="a",Remote="b"}'), 2)
  assert.equal(await valueOf(metrics, 'etcd_network_peer_sent_bytes_total{To="b"}'), 10)
  assert.equal(await valueOf(metrics, 'etcd_network_snapshot_receive_success{From="b"}'), 1)
  assert.equal(metrics.network.peer('b'), peer)
})

void test('label values that clients choose cannot fill the memory', () => {
  const requests = new LabelledValues(['type', 'client_api_version'])
  for (let version = 0; version < 1000; version++) requests.add(1, 'unary', `9.${version}"\n`)
  const samples = requests.samples()
  assert.equal(samples.length, 257)
  assert.equal(
    samples.reduce((sum, { value }) => sum + value, 0),
    1000,
  )
  assert.deepEqual(samples.at(-1)?.labels, { type: 'other', client_api_version: 'other' })
})

void test('label values that clients choose are escaped and cut off', async () => {
  const metrics = createMetrics()
  metrics.server.clientRequests.add(1, 'unary', `"\\\n${'x'.repeat(10_000)}`)
  const version = String.raw`\"\\\n` + 'x'.repeat(125)
  assert.equal(
    await valueOf(metrics, `etcd_server_client_requests_total{type="unary",client_api_version="${version}"}`),
    1,
  )
})

void test('answers to scrapes are counted, this one as being in flight', async () => {
  const metrics = createMetrics()
  assert.equal(await valueOf(metrics, 'promhttp_metric_handler_requests_in_flight'), 1)
  assert.equal(await valueOf(metrics, 'promhttp_metric_handler_requests_total{code="200"}'), 1)
  assert.equal(metrics.scrapes.inFlight, 0)
  assert.equal(
    (await metrics.render()).contentType,
    'text/plain; version=0.0.4; charset=utf-8; escaping=underscores',
  )
})

void test('a bound belongs to its bucket, and what is above the last has a bucket of its own', () => {
  const histogram = new Histogram([1, 2, 4])
  for (const value of [0, 1, 1.5, 2, 4, 5]) histogram.observe(value)
  assert.deepEqual([...histogram.counts], [2, 2, 1, 1])
  assert.equal(histogram.sum, 13.5)
})

void test('bounds are round numbers', () => {
  assert.deepEqual(exponentialBounds(0.1, 2, 4), [0.1, 0.2, 0.4, 0.8])
  assert.equal(exponentialBounds(0.0001, 2, 16).at(-1), 3.2768)
})
