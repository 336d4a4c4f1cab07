import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimDisk } from '@etcd-ts/testkit'
import { Wal } from './wal.ts'

void test('a hard state that takes back a term or a vote is rejected', async () => {
  const disk = new SimDisk()
  const wal = Wal.create(disk, '/wal', { metadata: Uint8Array.of(1) })
  const voted = { term: 3, vote: 2n, commit: 0 }
  wal.append(voted, [])
  for (const change of [{ term: 2 }, { vote: 0n }, { vote: 1n }])
    assert.throws(() => wal.append({ ...voted, ...change }, []), /takes back term 3/)
  await wal.sync()
  assert.deepEqual({ ...Wal.read(disk, '/wal', { index: 0, term: 0 }).hardState }, voted)
})
