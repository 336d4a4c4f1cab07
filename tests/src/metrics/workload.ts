/** A workload with failures, after which our metrics are compared with etcd's. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  GrpcError,
  type Scope,
  type ServerProgram,
  eventually,
} from '@etcd-ts/testkit'
import { Scrape } from './scrape.ts'

const { AuthService, ClusterService, KVService, LeaseService, MaintenanceService, WatchService } =
  etcdserverpb
const { AlarmAction, AlarmType, CompareResult, CompareTarget } = etcdserverpb

const WAIT_MS = 60_000
/** A page of metrics takes tens of milliseconds to write and to parse. */
const POLL_MS = 250
const FLAGS = [
  '--metrics=extensive',
  '--snapshot-count=20',
  '--snapshot-catchup-entries=1',
  '--strict-reconfig-check=false',
  '--bcrypt-cost=4',
]

/** A member's metrics before and after the requests whose effects do not depend on timing. */
export interface Interval {
  readonly before: Scrape
  readonly after: Scrape
}

export interface Observations {
  /** The metrics of the member that received the requests. */
  readonly called: Interval
  /** The metrics of the member that only applied them. */
  readonly other: Interval
  /** All scrapes of each member, in order. */
  readonly scrapes: readonly (readonly Scrape[])[]
}

const bytes = (text: string): Buffer => Buffer.from(text)
const fails = (call: Promise<unknown>): Promise<void> => assert.rejects(call, GrpcError)

/** Scrapes members, and keeps every result. */
class Monitor {
  readonly scrapes = new Map<ClusterMember, Scrape[]>()

  async scrape(member: ClusterMember): Promise<Scrape> {
    const scrape = await Scrape.of(`${member.server.clientUrl}/metrics`)
    this.scrapes.set(member, [...(this.scrapes.get(member) ?? []), scrape])
    return scrape
  }

  /** Repeats `provoke` until the sum of a metric passes a test; by default, until it is positive. */
  until(
    member: ClusterMember,
    name: string,
    { passes = (sum: number): boolean => sum > 0, provoke = (): Promise<unknown> => Promise.resolve() } = {},
  ): Promise<Scrape> {
    return eventually(`${name} of ${member.program.title}`, WAIT_MS, async () => {
      const [scrape] = await Promise.all([this.scrape(member), provoke()])
      if (passes(scrape.sum(name))) return scrape
      await sleep(POLL_MS)
      return undefined
    })
  }

  /** Waits until `other` has caught up with `member`. */
  async caughtUp(other: ClusterMember, member: ClusterMember): Promise<Scrape> {
    const index = (await this.scrape(member)).sum('etcd_server_proposals_committed_total')
    return this.until(other, 'etcd_server_proposals_applied_total', { passes: (applied) => applied >= index })
  }
}

/** @param hasV2 whether the program has the v2 API */
export async function runWorkload(
  scope: Scope,
  program: ServerProgram,
  hasV2: boolean,
): Promise<Observations> {
  const monitor = new Monitor()
  const cluster = await ClusterProcess.start(scope, { size: 1, program, flags: FLAGS })
  const first = cluster.members[0]!
  await monitor.scrape(first)
  const second = await addLearner(cluster, first, monitor)

  // With a single voter there are no elections, however busy the machine is.
  const before = { called: await monitor.scrape(first), other: await monitor.caughtUp(second, first) }
  await useKeys(first)
  await useWatchesAndLeases(first, monitor)
  await useMaintenance(first, monitor)
  await useAuth(first)
  await useHttp(first)
  assert.equal(await statusOf(second, '/readyz/non_learner'), 503)
  await monitor.until(second, 'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count')
  const other = { before: before.other, after: await monitor.caughtUp(second, first) }
  const called = { before: before.called, after: await monitor.scrape(first) }

  if (hasV2) await useV2(first, monitor)
  await readSlowly(first, monitor)
  await delayHeartbeats(first, monitor)
  await cluster.promote(second)
  await cluster.moveLeader(second)
  await cluster.moveLeader(first)
  await loseQuorum(first, second, monitor)
  return { called, other, scrapes: [...monitor.scrapes.values()] }
}

/** Adds a learner that needs a snapshot, and for which every entry counts as slow. */
async function addLearner(
  cluster: ClusterProcess,
  first: ClusterMember,
  monitor: Monitor,
): Promise<ClusterMember> {
  const learner = await cluster.announce({ learner: true, flags: [...FLAGS, '--warning-apply-duration=1ns'] })
  for (let i = 0; i < 50; i++) await first.grpc.call(KVService.Put, { key: bytes(`old/${i % 5}`) })
  await monitor.until(first, 'etcd_snap_fsync_duration_seconds_count')
  await fails(first.grpc.call(ClusterService.MemberPromote, { ID: learner.id }))
  await learner.start()
  await monitor.until(first, 'etcd_network_snapshot_send_success')
  return learner
}

async function useKeys({ grpc }: ClusterMember): Promise<void> {
  const [a, b, c, end] = ['a', 'b', 'c', 'd'].map(bytes) as [Buffer, Buffer, Buffer, Buffer]
  const value = bytes('value')
  const put = (value: etcdserverpb.PutRequestInit) => ({ request: { case: 'requestPut', value } }) as const
  const get = (value: etcdserverpb.RangeRequestInit) =>
    ({ request: { case: 'requestRange', value } }) as const
  const del = (value: etcdserverpb.DeleteRangeRequestInit) =>
    ({ request: { case: 'requestDeleteRange', value } }) as const
  const txn = (value: etcdserverpb.TxnRequestInit) => ({ request: { case: 'requestTxn', value } }) as const
  const exists = (key: Buffer) => ({ key, target: CompareTarget.VERSION, result: CompareResult.GREATER })
  const missing = bytes('missing')

  await grpc.call(KVService.Put, { key: a, value }, { metadata: { 'client-api-version': '3.7 "\\' } })
  await grpc.call(KVService.Put, { key: a, value, prevKv: true })
  await grpc.call(KVService.Put, { key: a, ignoreValue: true })
  await fails(grpc.call(KVService.Put, { key: a, lease: 404n }))
  await fails(grpc.call(KVService.Put, {}))
  // The txn that Kubernetes uses for writes.
  await grpc.call(KVService.Txn, {
    compare: [exists(a)],
    success: [put({ key: b, value })],
    failure: [get({ key: a })],
  })
  await grpc.call(KVService.Txn, {
    compare: [exists(a), exists(missing), exists(b)],
    failure: [put({ key: c, value }), del({ key: b })],
  })
  await grpc.call(KVService.Txn, {
    success: [
      put({ key: b, value, prevKv: true }),
      txn({ compare: [exists(a)], success: [del({ key: a, prevKv: true }), put({ key: c })] }),
    ],
  })
  await grpc.call(KVService.Txn, { success: [put({ key: a, value }), get({ key: b })] })
  await fails(grpc.call(KVService.Txn, { compare: [exists(a)], success: [put({ key: a, lease: 404n })] }))
  await grpc.call(KVService.Txn, { compare: [exists(a)], success: [get({ key: a }), get({ key: b })] })
  await fails(grpc.call(KVService.Txn, { success: [get({ key: a, revision: 9999n })] }))
  await grpc.call(KVService.Range, { key: a, rangeEnd: end })
  await grpc.call(KVService.Range, { key: a, serializable: true })
  await fails(grpc.call(KVService.Range, { key: a, revision: 9999n }))
  await grpc.call(KVService.DeleteRange, { key: missing })
  await grpc.call(KVService.DeleteRange, { key: b, rangeEnd: end, prevKv: true })
}

async function useWatchesAndLeases(member: ClusterMember, monitor: Monitor): Promise<void> {
  const { grpc } = member
  let responses = 0
  const received = (count: number): Promise<true> =>
    eventually(`${count} responses`, WAIT_MS, () => Promise.resolve(responses === count || undefined))
  const watch = grpc.open(WatchService.Watch, () => responses++)
  watch.send({
    requestUnion: { case: 'createRequest', value: { key: bytes('l/'), rangeEnd: bytes('l0'), prevKv: true } },
  })
  await received(1)
  await monitor.scrape(member)

  await grpc.call(LeaseService.LeaseGrant, { ID: 1n, TTL: 600n })
  await fails(grpc.call(LeaseService.LeaseGrant, { ID: 1n, TTL: 600n }))
  await grpc.call(KVService.Put, { key: bytes('l/1'), lease: 1n })
  await received(2)
  await grpc.call(KVService.Put, { key: bytes('l/2'), lease: 1n })
  await received(3)
  const renewal = LeaseService.LeaseKeepAlive
  await grpc.stream(renewal.path, renewal.request.encode({ ID: 1n }), WAIT_MS)
  await grpc.call(LeaseService.LeaseTimeToLive, { ID: 1n })
  await grpc.call(LeaseService.LeaseRevoke, { ID: 1n })
  await received(4)
  await fails(grpc.call(LeaseService.LeaseRevoke, { ID: 1n }))
  await grpc.call(LeaseService.LeaseGrant, { ID: 2n, TTL: 2n })

  watch.send({ requestUnion: { case: 'cancelRequest', value: { watchId: 0n } } })
  await received(5)
  watch.cancel()
  await monitor.until(member, 'etcd_debugging_mvcc_watch_stream_total', {
    passes: (streams) => streams === 0,
  })
  await monitor.until(member, 'etcd_debugging_server_lease_expired_total')
}

async function useMaintenance(member: ClusterMember, monitor: Monitor): Promise<void> {
  const { grpc } = member
  await grpc.call(MaintenanceService.Hash, {})
  const { header } = await grpc.call(MaintenanceService.HashKV, {})
  await grpc.call(KVService.Compact, { revision: BigInt(header!.revision), physical: true })
  await fails(grpc.call(KVService.Compact, { revision: 1n }))
  await fails(grpc.call(KVService.Range, { key: bytes('a'), revision: 1n }))
  await grpc.call(MaintenanceService.Defragment, {})
  assert.equal((await grpc.stream(MaintenanceService.Snapshot.path, new Uint8Array(), WAIT_MS)).code, 0)

  const alarm = { memberID: 0xabcn, alarm: AlarmType.NOSPACE }
  await grpc.call(MaintenanceService.Alarm, { ...alarm, action: AlarmAction.ACTIVATE })
  assert.equal(
    (await monitor.scrape(member)).sum(
      'etcd_debugging_server_alarms',
      'alarm_type="NOSPACE",server_id="abc"',
    ),
    1,
  )
  await fails(grpc.call(KVService.Put, { key: bytes('a') }))
  assert.equal(await statusOf(member, '/health'), 503)
  await grpc.call(MaintenanceService.Alarm, { ...alarm, action: AlarmAction.DEACTIVATE })
}

async function useAuth({ grpc }: ClusterMember): Promise<void> {
  for (const name of ['root', 'guest']) await grpc.call(AuthService.UserAdd, { name, password: name })
  await grpc.call(AuthService.UserGrantRole, { user: 'root', role: 'root' })
  await grpc.call(AuthService.AuthEnable, {})
  const as = async (name: string) => {
    const { token } = await grpc.call(AuthService.Authenticate, { name, password: name })
    return { metadata: { token } }
  }
  await fails(grpc.call(AuthService.Authenticate, { name: 'root', password: 'wrong' }))
  const guest = await as('guest')
  await fails(grpc.call(KVService.Range, { key: bytes('a') }, guest))
  await fails(grpc.call(KVService.Put, { key: bytes('a') }, guest))
  await fails(grpc.call(KVService.Range, { key: bytes('a') }))
  await grpc.call(AuthService.AuthDisable, {}, await as('root'))
}

async function statusOf({ server }: ClusterMember, path: string, init?: RequestInit): Promise<number> {
  const response = await fetch(server.clientUrl + path, init)
  await response.arrayBuffer()
  return response.status
}

async function useHttp(member: ClusterMember): Promise<void> {
  for (const path of ['/health', '/livez', '/readyz', '/readyz/data_corruption'])
    assert.equal(await statusOf(member, path), 200)
  const post = (path: string, request: object): Promise<number> =>
    statusOf(member, `/v3/${path}`, { method: 'POST', body: JSON.stringify(request) })
  assert.equal(await post('kv/put', { key: btoa('json'), value: btoa('value') }), 200)
  assert.equal(await post('kv/range', { key: btoa('json') }), 200)
  assert.equal(await post('kv/range', { key: btoa('json'), revision: 1 }), 400)
  assert.equal(await post('lease/keepalive', { ID: 404 }), 200)
}

async function useV2(member: ClusterMember, monitor: Monitor): Promise<void> {
  assert.equal(await statusOf(member, '/v2/keys/missing?recursive=true'), 404)
  assert.equal(await statusOf(member, '/v2/keys/missing', { method: 'DELETE' }), 404)
  const waiting = statusOf(member, '/v2/keys/short?wait=true')
  await monitor.until(member, 'etcd_debugging_store_watchers')
  assert.equal(await statusOf(member, '/v2/keys/short?value=v&ttl=1', { method: 'PUT' }), 201)
  await waiting
  await monitor.until(member, 'etcd_debugging_store_expires_total')
}

/** A watcher and a snapshot whose clients do not read. */
async function readSlowly(member: ClusterMember, monitor: Monitor): Promise<void> {
  const { grpc } = member
  const key = bytes('large')
  const watch = grpc.open(WatchService.Watch, () => undefined)
  watch.send({ requestUnion: { case: 'createRequest', value: { key } } })
  watch.pause()
  await monitor.until(member, 'etcd_debugging_mvcc_watcher_total')
  const value = Buffer.alloc(20_000)
  const provoke = (): Promise<unknown> =>
    Promise.all(Array.from({ length: 100 }, () => grpc.call(KVService.Put, { key, value })))
  await monitor.until(member, 'etcd_debugging_mvcc_slow_watcher_total', { provoke })
  watch.cancel()

  const snapshot = grpc.open(MaintenanceService.Snapshot, () => undefined)
  snapshot.pause()
  snapshot.send({})
  snapshot.halfClose()
  await monitor.until(member, 'etcd_mvcc_db_open_read_transactions')
  snapshot.cancel()
  await monitor.until(member, 'etcd_disk_defrag_inflight', {
    provoke: () => Promise.all([1, 2, 3].map(() => grpc.call(MaintenanceService.Defragment, {}))),
  })
}

function delayHeartbeats(leader: ClusterMember, monitor: Monitor): Promise<unknown> {
  const provoke = async (): Promise<void> => {
    leader.pause()
    await sleep(300) // three heartbeat intervals
    leader.resume()
    await sleep(100)
  }
  return monitor.until(leader, 'etcd_server_heartbeat_send_failures_total', { provoke })
}

async function loseQuorum(first: ClusterMember, second: ClusterMember, monitor: Monitor): Promise<void> {
  const key = bytes('a')
  await monitor.until(first, 'etcd_network_peer_round_trip_time_seconds_count')
  await monitor.scrape(second)
  await second.kill()

  const calls = Promise.all([
    fails(first.grpc.call(KVService.Put, { key })),
    fails(first.grpc.call(KVService.Range, { key })),
  ])
  await monitor.until(first, 'etcd_server_proposals_pending')
  await calls
  const alone = await monitor.until(first, 'etcd_server_slow_read_indexes_total')
  assert.equal(alone.sum('etcd_server_has_leader'), 0)
  assert.ok(alone.sum('etcd_server_proposals_failed_total') > 0)
  // The alert for unreachable members needs the failure count to keep rising while they are down.
  const failures = 'etcd_network_peer_sent_failures_total'
  await monitor.until(first, failures, { passes: (sum) => sum > alone.sum(failures) })

  // Reads that wait during an election. etcd fails them; we retry with the new leader.
  const reads: Promise<unknown>[] = []
  const provoke = (): Promise<unknown> => {
    reads.push(first.grpc.call(KVService.Range, { key }).catch(() => undefined))
    return Promise.resolve()
  }
  await Promise.all([
    monitor.until(first, 'etcd_server_read_indexes_failed_total', { provoke }),
    second.start(),
  ])
  await Promise.all(reads)
}
