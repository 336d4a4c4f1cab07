import assert from 'node:assert/strict'
import { readdirSync, renameSync } from 'node:fs'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { raftpb } from '@etcd-ts/api'
import type { Imported } from '@etcd-ts/backend'
import { receivedDatabaseName } from '@etcd-ts/data-dir'
import { systemClock, systemDisk } from '@etcd-ts/platform'
import { MessageType, emptyConfState } from '@etcd-ts/raft'
import { makeTempDir } from '@etcd-ts/testkit'
import { Counters } from '../metrics/index.ts'
import { ReceivedSnapshots } from './received-snapshots.ts'

void test('no further database is stored while a snapshot waits for a slow entry', async (t) => {
  const snapshotDirectory = makeTempDir(t, 'received')
  const loop = { appliedIndex: 1, holdsSnapshot: false, receive: () => void (loop.holdsSnapshot = true) }
  let sentIndex = 0
  const inbox = new ReceivedSnapshots({
    snapshotDirectory,
    disk: systemDisk,
    clock: systemClock,
    metrics: new Counters(false),
    loop,
    importBackend({ source, target }) {
      renameSync(source, target)
      return Promise.resolve({ consistentIndex: sentIndex } as Imported)
    },
  })
  const send = (index: number): Promise<void> => {
    sentIndex = index
    const snapshot = { data: undefined, metadata: { index, term: 1, confState: emptyConfState() } }
    const message = raftpb.Message.create({ type: MessageType.MsgSnap, from: 2n })
    return inbox.receive({ ...message, snapshot }, Readable.from([Buffer.of(1)]))
  }

  await send(10)
  await send(11)
  assert.deepEqual(readdirSync(snapshotDirectory), [receivedDatabaseName(10)])
  const asked = await inbox.receivedFrom(2n, () => send(12))
  assert.equal(asked?.last.index, 12, 'a database that this member has asked for is stored')
  loop.holdsSnapshot = false
  await send(13)
  assert.deepEqual(readdirSync(snapshotDirectory).sort(), [10, 12, 13].map(receivedDatabaseName))
})
