import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import {
  ClusterProcess,
  ServerProcess,
  findEtcd,
  skipWithout,
  freeAfter,
  ourCtlCommand,
} from '@etcd-ts/testkit'
import { startGrpcProxy } from '../common/proxies.ts'
import { runTool, runWell } from './run-tool.ts'

const TTL = 3600n

void test('a lease that gets a key while it is pruned either keeps it, or rejects the put', async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const client = await Client.connect({ endpoints: [endpoint] })
  freeAfter(t, () => client.close())
  for (let round = 0; round < 40; round++) {
    const { ID } = await client.lease.grant({ TTL })
    const put = { key: Buffer.from(`key-${round}`), lease: ID }
    const inner = { success: [{ request: { case: 'requestPut', value: put } }] } as const
    const written =
      round % 2 === 0
        ? client.kv.put(put)
        : client.kv.txn({ success: [{ request: { case: 'requestTxn', value: inner } }] })
    const stored = written.then(
      () => true,
      (error: unknown) =>
        error instanceof ApiError && error.reason === 'leaseNotFound' ? false : Promise.reject(error),
    )
    // Varies how far the put has come.
    for (let step = 0; step < round % 3; step++) await client.kv.range({ key: put.key, serializable: true })
    const { revoked } = await client.lease.revokeEmpty({ leases: [{ ID, TTL }] })
    assert.deepEqual(revoked, (await stored) ? [] : [ID])
  }
  const { ID } = await client.lease.grant({ TTL })
  assert.deepEqual(
    (await client.lease.revokeEmpty({ leases: [{ ID, TTL: TTL / 2n }] })).revoked,
    [],
    'it was renewed',
  )
})

void test('lease prune finds the leader from any member, and spares a lease that may be in use', async (t) => {
  const cluster = await ClusterProcess.create(t, { size: 3 })
  await cluster.start()
  for (const name of ['m1', 'm2', 'm3']) {
    const ctl = [...ourCtlCommand(), `--endpoints=${cluster.member(name).server.clientUrl}`]
    await runWell(ctl, 'lease', 'grant', String(TTL))
    const spared = await runTool(ctl, 'lease', 'prune', '--apply')
    assert.equal(spared.stdout, '0 leases revoked\n')
    assert.match(spared.stderr, /half of their TTL/)
    assert.equal(await runWell(ctl, 'lease', 'prune', '--apply', '--idle=0s'), '1 lease revoked\n')
  }
})

void test('lease prune works through a gRPC proxy, but not with --force', async (t) => {
  const server = await ServerProcess.start(t)
  const direct = [...ourCtlCommand(), `--endpoints=${server.endpoint}`]
  const flags = ['--namespace=inside/', `--advertise-client-url=${server.endpoint}`]
  const proxied = [...ourCtlCommand(), `--endpoints=${await startGrpcProxy(t, [server], flags)}`]
  const [, id] = (await runWell(direct, 'lease', 'grant', String(TTL))).split(' ')
  await runWell(direct, 'put', 'outside', '1', `--lease=${id}`)
  await runWell(direct, 'lease', 'grant', String(TTL))
  const forced = await runTool(proxied, 'lease', 'prune', '--apply', '--idle=0s', '--force')
  assert.equal(forced.code, 1)
  assert.match(forced.stderr, /not allowed through a gRPC proxy/)
  assert.equal(await runWell(proxied, 'lease', 'prune', '--apply', '--idle=0s'), '1 lease revoked\n')
  assert.equal(await runWell(direct, 'get', 'outside'), 'outside\n1\n')
})

const release = findEtcd('3.7')

void test(
  'lease prune needs --force under a leader of etcd',
  { skip: skipWithout(release, 'etcd 3.7') ?? false },
  async (t) => {
    const { endpoint } = await ServerProcess.start(t, { program: release!.server })
    const ctl = [...ourCtlCommand(), `--endpoints=${endpoint}`]
    await runWell(ctl, 'lease', 'grant', String(TTL))
    const rejected = await runTool(ctl, 'lease', 'prune', '--apply', '--idle=0s')
    assert.equal(rejected.code, 1)
    assert.match(rejected.stderr, /add --force.*unknown service/)
    assert.equal(await runWell(ctl, 'lease', 'prune', '--apply', '--idle=0s', '--force'), '1 lease revoked\n')
  },
)
