import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb, healthpb } from '@etcd-ts/api'
import { dataPaths } from '@etcd-ts/data-dir'
import {
  ClusterProcess,
  GrpcClient,
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
} from '@etcd-ts/testkit'
import { Site, founded, leaveRows } from '../corruption/member-origins.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { runWell } from '../ctl/run-tool.ts'

const { Put, Range } = etcdserverpb.KVService
const { HealthService, ServingStatus } = healthpb

void test(
  'a member that restarts without a quorum serves its own state, and is not ready until it has one',
  { skip: skipUnlessOurs },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2 })
    const [{ server, grpc }, other] = [cluster.members[0]!, cluster.members[1]!]
    const key = Buffer.from('key')
    await grpc.call(Put, { key, value: key })
    await server.stop()
    await other.kill()

    const from = server.log.lines.length
    server.spawn()
    await server.log.waitFor(/serving clients before this member is ready/, { from, timeoutMs: 60_000 })
    const probe = async (path: string): Promise<string> => (await fetch(server.clientUrl + path)).text()
    assert.equal(await probe('/livez'), 'ok\n')
    assert.match(await probe('/readyz'), /linearizable_read failed: etcdserver: not ready/)
    assert.match(await probe('/health'), /"health":"false"/)
    await grpc.connected()
    assert.equal((await grpc.call(HealthService.Check, {})).status, ServingStatus.NOT_SERVING)
    assert.match((await grpc.call(etcdserverpb.MaintenanceService.Status, {})).errors.join(), /not ready/)
    assert.equal((await grpc.call(Range, { key, serializable: true })).count, 1)
    const atPeerUrl = new GrpcClient(new URL(server.peerUrl).host)
    freeAfter(t, () => atPeerUrl.close())
    assert.notEqual((await atPeerUrl.call(etcdserverpb.ClusterService.MemberList, {})).members.length, 0)
    const ctl = [...ourCtlCommand(), `--endpoints=${server.endpoint}`, '--dial-timeout=60s']
    await runWell(ctl, 'snapshot', 'save', join(makeTempDir(t, 'snapshot'), 'saved.db'))
    assert.equal(server.log.find(server.program.readyLine, from), undefined)

    await other.start()
    await server.log.waitFor(server.program.readyLine, { from, timeoutMs: 60_000 })
    assert.equal((await grpc.call(HealthService.Check, {})).status, ServingStatus.SERVING)
    assert.doesNotMatch(
      (await grpc.call(etcdserverpb.MaintenanceService.Status, {})).errors.join(),
      /not ready/,
    )
  },
)

void test(
  'a member that etcd has restored serves the backup before its peers start',
  { skip: skipUnlessOurs },
  async (t) => {
    const old = await Site.create(t)
    await founded(t, old)
    const dataDir = join(makeTempDir(t), 'restored')
    const server = await ServerProcess.create(t, { dataDir })
    await runWell(
      ourUtlCommand(),
      'snapshot',
      'restore',
      '--bump-revision=0',
      old.paths.db,
      '--skip-hash-check',
      `--data-dir=${dataDir}`,
      `--initial-advertise-peer-urls=${server.peerUrl}`,
      `--initial-cluster=default=${server.peerUrl},${old.listing}`,
    )
    await leaveRows(dataPaths(dataDir), { version: '3.7.0', term: 1 })
    server.spawn()
    await server.log.waitFor(/rejecting clients until|serving clients before/, { timeoutMs: 60_000 })
    const client = new GrpcClient(server.endpoint)
    freeAfter(t, () => client.close())
    assert.equal((await client.call(Range, { key: Buffer.from('first'), serializable: true })).count, 1)
  },
)
