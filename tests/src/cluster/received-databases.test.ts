import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient, ServerProcess, freeAfter } from '@etcd-ts/testkit'

void test('a snapshot removes the received databases that the log has overtaken', async (t) => {
  const server = await ServerProcess.start(t, { flags: ['--snapshot-count=10'] })
  const grpc = new GrpcClient(server.endpoint)
  freeAfter(t, () => grpc.close())
  const directory = join(server.dataDir, 'member', 'snap')
  const [overtaken, ahead] = ['0000000000000005.snap.db', '0000000000010000.snap.db']
  for (const name of [overtaken, ahead]) writeFileSync(join(directory, name), '')
  for (let i = 0; i < 20; i++) await grpc.call(etcdserverpb.KVService.Put, { key: Buffer.from('k') })
  const left = readdirSync(directory).filter((name) => name.endsWith('.snap.db'))
  assert.deepEqual(left, [ahead])
})
