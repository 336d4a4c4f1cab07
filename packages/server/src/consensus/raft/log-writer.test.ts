import assert from 'node:assert/strict'
import { test } from 'node:test'
import { emptyConfState } from '@etcd-ts/raft'
import { SimClock, SimDisk } from '@etcd-ts/testkit'
import { Wal } from '@etcd-ts/wal'
import { LogWriter } from './log-writer.ts'

const DIR = '/wal'

function writerOn(disk: SimDisk): LogWriter {
  const wal = Wal.create(disk, DIR, { metadata: Uint8Array.of(8, 1) })
  return new LogWriter({ term: 0, vote: 0n, commit: 0 }, wal, new SimClock())
}

void test('a new term alone, and a vote alone, are durable after the next sync', async () => {
  const disk = new SimDisk()
  const writer = writerOn(disk)
  for (const vote of [0n, 2n]) {
    const state = { term: 1, vote, commit: 0 }
    writer.append({ hardState: state, entries: [] })
    await new Promise<void>((resolve, reject) => writer.sync(resolve, reject))
    assert.deepEqual(Wal.read(disk.durableCopy(), DIR, { index: 0, term: 0 }).hardState, state)
  }
})

void test('a received snapshot and its hard state are durable when install resolves', async () => {
  const disk = new SimDisk()
  const state = { term: 3, vote: 0n, commit: 9 }
  const metadata = { index: 9, term: 2, confState: { ...emptyConfState(), voters: [1n, 2n] } }
  await writerOn(disk).install({ hardState: state, entries: [] }, metadata)
  assert.deepEqual(Wal.read(disk.durableCopy(), DIR, metadata).hardState, state)
})
