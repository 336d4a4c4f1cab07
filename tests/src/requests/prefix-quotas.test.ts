// --quota-prefix-bytes on real members. packages/mvcc tests the sums, and the simulations recount them.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { etcdserverpb, etcdts, v3electionpb, v3lockpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  eventually,
  freeAfter,
  fromBytes,
  makeTempDir,
  toBytes,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn } from '../auth/users.ts'
import { grpcWire, jsonWire, webSocketWire } from '../auth/wires.ts'
import { startGrpcProxy } from '../common/proxies.ts'
import { scrape } from '../hostile/gauges.ts'

const { Compact, DeleteRange, Put, Range, Txn } = etcdserverpb.KVService
const { Report, Usage } = etcdts.DiagnosticsService

const LIMIT = 100_000
const FLAG = `--quota-prefix-bytes=/t/*/=${LIMIT}`
const EXCEEDED = /etcdserver: prefix quota exceeded: "\/t\/a\/" uses \d+ of 100000 bytes, history included/

const pair = (key: string, valueBytes = 0) => ({ key: toBytes(key), value: Buffer.alloc(valueBytes) })
const putOf = (key: string, valueBytes = 0) =>
  ({ request: { case: 'requestPut', value: pair(key, valueBytes) } }) as const
const ofA = { key: toBytes('/t/a/'), rangeEnd: toBytes('/t/a0') }

function connect(scope: Scope, { endpoint }: ServerProcess): GrpcClient {
  const grpc = new GrpcClient(endpoint)
  freeAfter(scope, () => grpc.close())
  return grpc
}

async function start(scope: Scope, ...flags: string[]): Promise<{ server: ServerProcess; grpc: GrpcClient }> {
  const server = await ServerProcess.start(scope, { flags: [FLAG, QUICK_PASSWORDS, ...flags] })
  return { server, grpc: connect(scope, server) }
}

/** Puts until a put is rejected. @returns its error */
async function fill(grpc: GrpcClient, keyOf: (i: number) => string, valueBytes: number): Promise<string> {
  try {
    for (let i = 0; ; i++) await grpc.call(Put, pair(keyOf(i), valueBytes))
  } catch (error) {
    assert.match(String(error), EXCEEDED)
    return String(error)
  }
}

/** Leaves /t/a/ without room for even an empty new key. */
async function fillA(grpc: GrpcClient): Promise<void> {
  for (const valueBytes of [5000, 200, 0]) await fill(grpc, (i) => `/t/a/${valueBytes}-${i}`, valueBytes)
}

async function usedBytes(grpc: GrpcClient): Promise<number> {
  await grpc.call(Range, pair('any'))
  return (await grpc.call(Usage, { prefix: ofA.key })).quotas[0]?.usedBytes ?? 0
}

void describe('limits per prefix', { concurrency: true }, () => {
  void test('every route that writes keys is rejected, and writes nothing', async (t) => {
    const { server, grpc } = await start(t)
    const { ID: lease } = await grpc.call(etcdserverpb.LeaseService.LeaseGrant, { TTL: 600n })
    const name = toBytes('/t/a/election')
    const { leader } = await grpc.call(v3electionpb.ElectionService.Campaign, { name, lease })
    await fillA(grpc)
    const revisionNow = async (): Promise<number> => (await grpc.call(Range, pair('any'))).header!.revision
    const revision = await revisionNow()
    const nested = { request: { case: 'requestTxn', value: { failure: [putOf('/t/a/a-new-key')] } } }
    const proxy = { endpoint: await startGrpcProxy(t, [server]) }
    for (const wire of [grpcWire(t, server), jsonWire(t, server), webSocketWire(server), grpcWire(t, proxy)])
      for (const [code, method, request] of [
        [8, Put, pair('/t/a/a-new-key')],
        [8, Txn, { success: [putOf('/t/b/key'), nested] }],
        // As in etcd, these services give every error the code Unknown.
        [2, v3lockpb.LockService.Lock, { name: toBytes('/t/a/lock'), lease }],
        [2, v3electionpb.ElectionService.Campaign, { name: toBytes('/t/a/other'), lease }],
        [2, v3electionpb.ElectionService.Proclaim, { leader, value: Buffer.alloc(LIMIT / 2) }],
      ] as const) {
        const { error } = await wire.call(method, request, { count: 1 })
        assert.match(
          error,
          new RegExp(`^${code} ${EXCEEDED.source}`),
          `${wire.name} ${method.path}: ${error}`,
        )
      }
    assert.equal(await revisionNow(), revision)
    await grpc.call(Put, pair('/t/b/key', 50_000))
    assert.deepEqual((await grpc.call(etcdserverpb.MaintenanceService.Alarm, {})).alarms, [])
  })

  void test('the last fifth is for updates, but not for a loop on one key', async (t) => {
    const { grpc } = await start(t)
    for (let i = 0; i < 10; i++) await grpc.call(Put, pair(`/t/a/object-${i}`, 4000))
    assert.match(await fill(grpc, () => '/t/a/hot', 2000), /no room for a key with this much history$/)
    await assert.rejects(grpc.call(Put, pair('/t/a/new', 4000)), /no room for new keys$/)
    await grpc.call(Put, pair('/t/a/object-0', 4000))
    await assert.rejects(async () => {
      for (let i = 1; i < 10; i++) await grpc.call(Put, { ...pair(`/t/a/object-${i}`), ignoreValue: true })
    }, /no room for 40\d\d more$/)
    const { quotas, total } = await grpc.call(Usage, { prefix: ofA.key })
    assert.equal(quotas[0]!.usedBytes, total!.liveBytes + total!.historyBytes)
    assert.ok(quotas[0]!.usedBytes > 0.95 * LIMIT && quotas[0]!.usedBytes <= LIMIT)
  })

  void test('a delete and a compaction free all room in an idle cluster, although the tombstones stay', async (t) => {
    const { server, grpc } = await start(t)
    await fill(grpc, (i) => `/t/a/${'k'.repeat(2000)}${i}`, 0)
    const { header } = await grpc.call(DeleteRange, ofA)
    assert.ok((await usedBytes(grpc)) > LIMIT)
    await server.stop()
    await server.start()
    await server.log.waitFor(/prefixes have no room for new keys.*\/t\/a\//)
    const again = connect(t, server)
    await again.call(Compact, { revision: BigInt(header!.revision), physical: true })
    assert.equal(await usedBytes(again), 0)
    await server.kill()
    await server.start()
    await connect(t, server).call(Put, pair('/t/a/again', 0.79 * LIMIT))
  })

  void test('large transactions that are cancelled keep no room', async (t) => {
    const { grpc } = await start(t, '--quota-prefix-bytes=/t/*/=3MB', '--max-txn-ops=20000')
    const failure = Array.from({ length: 10_000 }, (_, i) => putOf(`/t/a/${i}`, 50))
    // The deadlines end them at different stages: decoding, counting, proposing and applying.
    for (const timeoutMs of [5, 20, 50, 100, 200, 400])
      await grpc.call(Txn, { failure }, { timeoutMs }).catch(() => undefined)
    // Only the branch that never runs is large, and needs nearly all the room.
    const whole = Array.from({ length: 15_000 }, (_, i) => putOf(`/t/a/${i}`, 70))
    await eventually('room', 60_000, () => grpc.call(Txn, { failure: whole }))
  })

  void test('a member that cannot see its writes commit does not admit them again and again', async (t) => {
    const cluster = await ClusterProcess.start(t, {
      flags: () => [FLAG, '--auto-step-aside=false'],
      links: true,
    })
    const leader = await cluster.leader()
    const [lagging] = await cluster.followers()
    // It can still forward a write, which the others commit.
    cluster.block(leader, lagging!)
    const put = (key: string): Promise<unknown> => lagging!.grpc.call(Put, pair(key, 0.45 * LIMIT))
    await assert.rejects(put('/t/a/first'), /timed out/)
    await assert.rejects(put('/t/a/second'), /no leader|too many requests/)
    cluster.heal()
    await cluster.settled()
    assert.ok((await usedBytes(leader.grpc)) < 0.8 * LIMIT)
    await eventually('room', 60_000, () => lagging!.grpc.call(Put, pair('/t/a/small', 0.2 * LIMIT)))
  })

  void test('a caller learns the usage only of what it may write or read', async (t) => {
    const { server, grpc } = await start(t)
    await fillA(grpc)
    await grpc.call(Put, pair('/t/b/key'))
    await addRole(grpc, 'b', [['READWRITE', '/t/b/', '/t/b0']])
    await addUser(grpc, 'b', 'b')
    await enableAuth(grpc)
    const tenant = connect(t, server)
    tenant.token = await signIn(tenant, 'b')
    await assert.rejects(tenant.call(Put, pair('/t/a/a-new-key')), /permission denied/)
    await assert.rejects(tenant.call(Txn, { success: [putOf('/t/a/a-new-key')] }), /permission denied/)
    const seenBy = async (client: GrpcClient): Promise<string[][]> => {
      const [{ quotas }, { prefixQuotas, prefixRules }] = [
        await client.call(Usage, {}),
        await client.call(Report, {}),
      ]
      return [
        ...[quotas, prefixQuotas].map((list) => list.map(({ prefix }) => fromBytes(prefix))),
        prefixRules.map(fromBytes),
      ]
    }
    assert.deepEqual(await seenBy(tenant), [['/t/b/'], ['/t/b/'], []])
    assert.deepEqual(await seenBy(grpc), [['/t/a/', '/t/b/'], ['/t/a/', '/t/b/'], ['/t/*/=100000']])
    const metrics = await scrape({ port: server.clientPort, path: '/metrics' })
    const fullestBytes = await usedBytes(grpc)
    assert.equal(metrics.sum('etcd_ts_prefix_bytes', 'prefix="/t/*/"'), fullestBytes)
    assert.equal(metrics.sum('etcd_ts_prefix_bytes'), fullestBytes)
  })

  void test('a write that becomes permitted on its way is still limited', async (t) => {
    const { server, grpc } = await start(t)
    await fillA(grpc)
    await addRole(grpc, 'a', [['READWRITE', '/t/a/', '/t/a0']])
    await addUser(grpc, 'a', 'a')
    await enableAuth(grpc)
    const [rootToken, tenantToken] = [grpc.token, await signIn(connect(t, server), 'a')]
    const { ID: lease } = await grpc.call(etcdserverpb.LeaseService.LeaseGrant, { TTL: 600n })
    const value = { ...pair('/t/a/a-new-key'), lease }
    for (let i = 0; i < 10; i++) {
      // The tenant may use the lease only once this key is gone. One connection sends the three requests together.
      grpc.token = rootToken
      await grpc.call(Put, { ...pair('/other'), lease })
      const deleted = grpc.call(DeleteRange, pair('/other'))
      grpc.token = tenantToken
      const writes = [
        grpc.call(Put, value),
        grpc.call(Txn, { success: [{ request: { case: 'requestPut', value } }] }),
      ]
      await Promise.all([
        deleted,
        ...writes.map((write) => assert.rejects(write, /permission denied|prefix quota exceeded/)),
      ])
    }
  })

  void test("a directory's name stays text in the error, the log and the metrics", async (t) => {
    const { server, grpc } = await start(t)
    await grpc.call(Put, pair('/t/"}\n\xff%/key'))
    for (let i = 0; i < 3; i++)
      await assert.rejects(
        grpc.call(Put, pair('/t/"}\n\xff%/large', LIMIT)),
        /exceeded: "\/t\/\\"}\\n\\xff%\/" uses/,
      )
    const metrics = await scrape({ port: server.clientPort, path: '/metrics' })
    assert.equal(metrics.sum('etcd_ts_prefix_quota_bytes', String.raw`prefix="/t/\\\"}\\n\\xff%/"`), LIMIT)
    assert.equal(metrics.sum('etcd_ts_prefix_quota_rejections_total', 'rule="/t/*/"'), 3)
    const line = await server.log.waitFor(/rejected a write at a prefix quota/)
    assert.equal((JSON.parse(line) as { prefix: string }).prefix, String.raw`/t/\"}\n\xff%/`)
  })

  void test('the metrics name the fullest 100 of many directories, in whatever order they were created', async (t) => {
    const { server, grpc } = await start(t)
    const sizes = Array.from({ length: 500 }, (_, i) => (i * 37) % 500)
    await Promise.all(sizes.map((size) => grpc.call(Put, pair(`/t/${1000 + size}/key`, size))))
    const metrics = await scrape({ port: server.clientPort, path: '/metrics' })
    const limitsOf = (size: number) =>
      metrics.sum('etcd_ts_prefix_quota_bytes', `prefix="/t/${1000 + size}/"`)
    for (let size = 400; size < 500; size++) assert.equal(limitsOf(size), LIMIT)
    assert.equal(metrics.sum('etcd_ts_prefix_quota_bytes'), 100 * LIMIT)
  })

  void test('a rule that looks mistyped is reported until it matches a key', async (t) => {
    const server = await ServerProcess.start(t, { flags: ['--quota-prefix-bytes=- /a/=1MiB,/b/=1MiB'] })
    assert.match(await server.log.waitFor(/may be mistyped/), /"prefix":"- \/a\/"/)
    await connect(t, server).call(Put, pair('- /a/key'))
    const from = server.log.lines.length
    await server.restart()
    assert.equal(server.log.find(/may be mistyped/, from), undefined)
  })

  void test('the rules come from a variable or a file too, and a wrong one stops the start', async (t) => {
    const server = await ServerProcess.create(t, { env: { ETCD_QUOTA_PREFIX_BYTES: '/a/=1MiB,/b/*=1MiB' } })
    const file = join(makeTempDir(t), 'etcd.yaml')
    writeFileSync(file, 'quota-prefix-bytes:\n  - /a/*/=1MiB\n  - /c/=lots\n')
    const fromFile = await ServerProcess.create(t, { flags: [`--config-file=${file}`] })
    for (const [member, rule] of [
      [server, '/b/*=1MiB'],
      [fromFile, '/c/=lots'],
    ] as const) {
      member.spawn()
      assert.equal((await member.exit()).code, 1)
      assert.ok(member.log.lines.join().includes(`invalid rule \\"${rule}\\"`), member.log.tail())
    }
  })
})
