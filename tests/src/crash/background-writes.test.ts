// A member writes its files on other threads, so a kill loses what is still queued. Nothing may rely on that.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { FaultInjector, ServerProcess, makeTempDir } from '@etcd-ts/testkit'
import { startCluster } from '../common/cluster-faults.ts'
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
