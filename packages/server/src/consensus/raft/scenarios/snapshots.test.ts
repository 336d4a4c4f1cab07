// Snapshots, and other work that must not overlap with apply.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DISK_MS, ScriptedLoop, entry } from '../testing/scripted-loop.ts'

const INSTALLATION = ['save the snapshot', 'switch the database', 'MsgAppResp 5']

test('a snapshot is saved, recorded in the WAL and installed, and only then acknowledged', async () => {
  const m = await ScriptedLoop.follower()
  m.read()
  await m.after(0, 'MsgReadIndex')
  m.confirmRead(5)
  m.snapshot(5)
  const { bytesWritten } = m.wal
  await m.after(DISK_MS - 1, 'save the snapshot')
  assert.deepEqual([m.wal.bytesWritten, m.loop.isInstalling, m.loop.isSuspended], [bytesWritten, true, true])
  void m.loop.idle().then(() => m.note('idle'))
  // The WAL syncs the snapshot's record, and then the hard state.
  await m.after(2 * DISK_MS)
  await m.after(1, 'switch the database')
  assert.deepEqual([m.durable(5).commit, m.loop.appliedIndex], [5, 0])
  await m.after(DISK_MS, 'read', 'MsgAppResp 5', 'idle')
  assert.deepEqual([m.loop.appliedIndex, m.loop.isInstalling, m.loop.isSuspended], [5, false, false])
  assert.ok(m.logged.some((line) => line.includes('restored snapshot')))
})

test('neither later entries nor an earlier commit index reach the WAL during an installation', async () => {
  const m = await ScriptedLoop.follower()
  m.append([entry(1)])
  await m.skip(DISK_MS)
  m.append([], { commit: 1 })
  await m.after(0, 'apply 1')
  const { bytesWritten } = m.wal
  m.snapshot(5)
  await m.after(0, 'save the snapshot')
  m.append([entry(6)], { commit: 6 })
  m.loop.saveCommit()
  await m.after(1)
  assert.equal(m.wal.bytesWritten, bytesWritten)
  await m.after(5 * DISK_MS, 'switch the database', 'MsgAppResp 5', 'MsgAppResp 6', 'apply 6')
  assert.deepEqual(m.durable(5).entries, [6])
})

test('a snapshot waits for the entries that are being applied, and other messages do not', async () => {
  const m = await ScriptedLoop.follower()
  m.holdApply(2 * DISK_MS)
  m.append([entry(1)], { commit: 1 })
  await m.after(DISK_MS, 'MsgAppResp 1')
  m.snapshot(5)
  m.receive('MsgHeartbeat')
  await m.after(0, 'MsgHeartbeatResp')
  assert.deepEqual([m.loop.holdsSnapshot, m.loop.isSuspended], [true, false])
  await m.after(5 * DISK_MS, 'apply 1', ...INSTALLATION)
  assert.equal(m.loop.holdsSnapshot, false)
})

test('a stop in any step of an installation leaves out the later steps', async () => {
  for (const [stopMs, durableIndex] of [
    [1, 0],
    [DISK_MS + 1, 5],
    [3 * DISK_MS + 1, 5],
  ] as const) {
    const m = await ScriptedLoop.follower()
    m.snapshot(5)
    await m.skip(0)
    m.append([entry(6)])
    await m.skip(stopMs)
    const waiting = m.loop.betweenEntries(async () => m.note('work'))
    m.loop.stop()
    await m.after(5 * DISK_MS)
    await waiting
    assert.equal(m.wal.durableIndex, durableIndex)
  }
})

test('a failed installation is fatal', async (t) => {
  const m = await ScriptedLoop.follower()
  t.mock.method(m.parts.snapshots, 'install', () => Promise.reject(new Error('no database')))
  m.snapshot(5)
  await m.after(5 * DISK_MS, 'save the snapshot', 'fatal: no database')
})

test('work between entries waits for apply, and then holds it up', async () => {
  const m = await ScriptedLoop.follower()
  m.holdApply(2 * DISK_MS)
  m.append([entry(1), entry(2), entry(3)], { commit: 1 })
  await m.after(DISK_MS, 'MsgAppResp 3')
  void m.loop.betweenEntries(async () => {
    m.note('work')
    await m.clock.sleep(DISK_MS)
  })
  await m.after(DISK_MS, 'apply 1', 'work')
  assert.equal(m.loop.isSuspended, false)
  for (const commit of [2, 3]) {
    m.append([], { commit })
    await m.after(0)
  }
  assert.equal(m.loop.isSuspended, true)
  await m.after(DISK_MS, 'apply 2', 'apply 3')
})

test('such work and an installation exclude each other, whichever begins first', async () => {
  const m = await ScriptedLoop.follower()
  const work = (): Promise<void> => m.clock.sleep(DISK_MS).then(() => m.note('work is done'))
  m.snapshot(5)
  void m.loop.betweenEntries(work)
  await m.after(0)
  void m.loop.betweenEntries(work)
  await m.after(7 * DISK_MS, 'work is done', ...INSTALLATION, 'work is done')
})

test('a leader sends a snapshot to a follower behind its log, and again once that has failed', async () => {
  const m = await ScriptedLoop.leader({ voters: [1n, 2n, 3n] })
  m.raft.log.compact(1)
  for (let attempt = 0; attempt < 2; attempt++) {
    m.receive('MsgHeartbeatResp', { from: 3n })
    await m.after(0, 'send a snapshot to 3')
    m.receive('MsgHeartbeatResp', { from: 3n })
    await m.after(0)
    m.loop.reportSnapshot(3n, false)
  }
})
