import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { toBytes } from '@etcd-ts/testkit'
import { OperatedCluster } from './operated-cluster.ts'

void test('a purge keeps the last snapshot that the WAL records while a newer one waits for the disk', async () => {
  const cluster = await OperatedCluster.start({ members: 1, flags: ['--max-snapshots=1'] })
  const node = cluster.leader!
  const { snapshots, disk, snapshotDirectory } = node.parts
  const files = (): number => disk.list(snapshotDirectory).filter((name) => name.endsWith('.snap')).length
  await cluster.settle('a snapshot', snapshots.takeNow())
  assert.equal(await cluster.ask(etcdserverpb.KVService.Put, { key: toBytes('key') }), '')
  node.diskFault = ({ operation, path }) =>
    operation === 'datasync' && path.includes('/wal/') ? { latencyMs: 40_000 } : undefined
  void snapshots.takeNow()
  await cluster.pass(35_000)
  assert.equal(files(), 2)
  node.diskFault = undefined
  await cluster.until('a purge', () => files() === 1)
})
