// A member writes its files on other threads, so writes queue up. A kill loses that queue, and a hung disk makes it grow.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { FaultInjector, ServerProcess, eventually, makeTempDir, tier } from '@etcd-ts/testkit'
import { SOON_MS, startCluster, startPatientCluster } from '../common/cluster-faults.ts'
import { MIB } from './small-disk.ts'
import { skipUnlessOurs } from './written-server.ts'

const options = { skip: skipUnlessOurs }

void test(
  'a member that is killed while it opens its storage has written its log file',
  options,
  async (t) => {
    const faults = new FaultInjector(t)
    const path = join(makeTempDir(t, 'logs'), 'etcd.log')
    const server = await ServerProcess.create(t, { faults, flags: [`--log-outputs=${path}`] })
    faults.inject({ calls: ['fdatasync'], crash: 'before' })
    server.spawn()
    assert.equal((await server.exit()).signal, 'SIGKILL')
    assert.match(readFileSync(path, 'utf8'), /starting an etcd server/)
  },
)

void test(
  'a member that is killed right after it has removed its only peer continues alone',
  options,
  async (t) => {
    const faults = new FaultInjector(t)
    const cluster = await startCluster(t, {
      size: 1,
      env: faults.environment(),
      flags: () => ['--strict-reconfig-check=false', '--election-timeout=20000'],
    })
    const survivor = await cluster.leader()
    const leaver = await cluster.join()
    leaver.server.expectExit()
    faults.inject({ calls: ['write'], path: '[.]wal$', delayMs: 200 })
    await survivor.grpc.call(etcdserverpb.ClusterService.MemberRemove, { ID: leaver.id })
    await cluster.kill()
    faults.clear()
    await survivor.start()
    await survivor.grpc.call(etcdserverpb.KVService.Put, { key: Buffer.from('key') })
  },
)

const largePut = { key: Buffer.from('key'), value: Buffer.alloc(MIB) }

void test(
  'a follower whose WAL hangs stops queueing entries, and catches up later',
  { ...options, ...tier('long') },
  async (t) => {
    const electionMs = 5000
    const faults = new FaultInjector(t)
    const cluster = await startPatientCluster(t, electionMs, { env: faults.environment() })
    const leader = await cluster.leader()
    const { server } = (await cluster.followers())[0]!
    faults.inject({ calls: ['write'], path: `${server.dataDir}/.*[.]wal$`, stalls: true })
    await leader.grpc.call(etcdserverpb.KVService.Put, largePut)
    await sleep(electionMs)
    for (let i = 0; i < 80; i++) await leader.grpc.call(etcdserverpb.KVService.Put, largePut)
    const metrics = await (await fetch(`${server.clientUrl}/metrics`)).text()
    const queuedBytes = Number(/^etcd_disk_wal_write_bytes_total (.*)/m.exec(metrics)?.[1])
    assert.ok(queuedBytes < 50 * MIB, `${queuedBytes} bytes`)
    faults.clear()
    await cluster.settled(SOON_MS)
  },
)

void test(
  'the only member rejects writes once too many wait for its WAL',
  { ...options, ...tier('long') },
  async (t) => {
    const faults = new FaultInjector(t)
    const member = await (await startCluster(t, { size: 1, env: faults.environment() })).leader()
    const put = (): Promise<string> =>
      member.grpc.call(etcdserverpb.KVService.Put, largePut).then(() => 'ok', String)
    faults.inject({ calls: ['write'], path: '[.]wal$', stalls: true })
    for (let round = 0; round < 2; round++) await Promise.all(Array.from({ length: 20 }, put))
    await eventually(
      'a rejection',
      30_000,
      async () => (await put()).includes('too many requests') || undefined,
    )
    faults.clear()
    await eventually('a put', SOON_MS, async () => (await put()) === 'ok' || undefined)
  },
)
