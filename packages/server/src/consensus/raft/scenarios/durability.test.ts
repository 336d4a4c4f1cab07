// What must be on the disk before the loop sends or applies.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ConfChangeType } from '@etcd-ts/raft'
import { DISK_MS, ScriptedLoop, change, entry } from '../testing/scripted-loop.ts'

const three = { voters: [1n, 2n, 3n] }

test('a vote is sent only once it is durable', async () => {
  const m = new ScriptedLoop().start()
  m.receive('MsgVote')
  await m.after(DISK_MS - 1)
  assert.deepEqual([m.durable().vote, m.loop.writtenState.vote], [0n, 2n])
  await m.after(1, 'MsgVoteResp')
  assert.equal(m.durable().vote, 2n)
})

test('a follower acknowledges and applies an entry only once it is durable, but responds to heartbeats before', async () => {
  const m = await ScriptedLoop.follower()
  m.append([entry(1)], { commit: 1 })
  m.receive('MsgHeartbeat')
  await m.after(DISK_MS - 1, 'MsgHeartbeatResp')
  assert.deepEqual(m.durable().entries, [])
  await m.after(1, 'MsgAppResp 1', 'apply 1')
  assert.deepEqual(m.durable().entries, [1])
})

test('entries that arrive during a sync wait for the next one, which they share', async () => {
  const m = await ScriptedLoop.follower()
  for (const index of [1, 2, 3]) {
    m.append([entry(index)])
    await m.after(1)
  }
  await m.after(DISK_MS - 3, 'MsgAppResp 1')
  await m.after(DISK_MS - 1)
  await m.after(1, 'MsgAppResp 2', 'MsgAppResp 3')
})

test('a leader sends a batch while it syncs, and counts its own copy only afterwards', async (t) => {
  const m = await ScriptedLoop.leader()
  const applied = t.mock.method(m.parts.snapshots, 'applied')
  m.propose()
  m.propose()
  await m.after(0, 'MsgApp [2,3]')
  m.receive('MsgAppResp', { index: 3 })
  await m.after(DISK_MS - 1)
  await m.after(1, 'MsgApp []', 'apply 2', 'apply 3')
  assert.deepEqual(
    applied.mock.calls.map((call) => call.arguments[0].index),
    [3],
  )
})

test('a commit index costs no sync, and is written with the next tick', async () => {
  const m = await ScriptedLoop.follower()
  m.append([entry(1)])
  await m.after(DISK_MS, 'MsgAppResp 1')
  const [{ syncsDone }, { bytesWritten }] = [m.loop, m.wal]
  m.append([], { commit: 1 })
  await m.after(DISK_MS, 'apply 1')
  assert.equal(m.wal.bytesWritten, bytesWritten)
  await m.after(100)
  assert.ok(m.wal.bytesWritten > bytesWritten)
  assert.equal(m.loop.syncsDone, syncsDone)
})

test('a failed sync is fatal, and nothing that depended on it is sent', async () => {
  const m = await ScriptedLoop.follower()
  m.sync = { code: 'EIO' }
  m.append([entry(1)], { commit: 1 })
  assert.match((await m.skip(DISK_MS)).join('\n'), /^fatal: wal: [^\n]*$/)
  m.receive('MsgHeartbeat')
  await m.after(DISK_MS)
})

for (const role of ['leader', 'follower'] as const)
  test(`a ${role} stops if the WAL reports a sync that has not covered its entries`, async (t) => {
    const m = await ScriptedLoop[role]()
    t.mock.method(m.wal, 'sync', async () => {})
    if (role === 'leader') m.propose()
    else m.append([entry(1)])
    assert.match((await m.skip(0)).join('\n'), /^(MsgApp \[2\]\n)?fatal: .*is ahead of the WAL.*$/)
  })

/** A follower that has `entries` on its disk, and has just learned that they are committed. */
async function committing(entries: ReturnType<typeof entry>[], options = {}): Promise<ScriptedLoop> {
  const m = await ScriptedLoop.follower(options)
  m.append(entries)
  await m.skip(DISK_MS)
  m.append([], { commit: entries.length })
  return m
}

for (const [name, entries, options] of [
  ['its only peer', [change(1, 2n)], {}],
  ['both its peers in one batch', [entry(1), change(2, 3n), change(3, 2n)], three],
] as const)
  test(`a member applies the removal of ${name} only once the commit index is durable`, async () => {
    const m = await committing([...entries], options)
    await m.after(DISK_MS - 1)
    await m.after(1, ...entries.map(({ index }) => `apply ${index}`))
    assert.equal(m.durable().commit, entries.length)
  })

for (const [name, changed, options] of [
  ['the removal of one of two peers', change(1, 3n), three],
  ['an update of its only peer', change(1, 2n, ConfChangeType.ConfChangeUpdateNode), {}],
  ['a change without data', { ...change(1, 2n), data: undefined }, {}],
] as const)
  test(`a member applies ${name} immediately, and then syncs the commit index`, async () => {
    const m = await committing([changed], options)
    await m.after(0, 'apply 1')
    await m.after(DISK_MS)
    assert.equal(m.durable().commit, 1)
  })

test('a failure of that sync is fatal too', async () => {
  const m = await committing([change(1, 3n)], three)
  m.sync = { code: 'EIO' }
  assert.match((await m.skip(0)).join(), /^apply 1,fatal: wal: /)
})

test('the only voter leads without a timeout, and does not wait to remove a learner', async () => {
  const m = new ScriptedLoop({ voters: [1n] }).start()
  await m.after(2 * DISK_MS, 'apply 1')
  m.propose(change(0, 2n))
  await m.after(DISK_MS, 'apply 2')
})

test('a candidate whose sync is slow starts no further election', async () => {
  const m = new ScriptedLoop().start()
  await m.after(999)
  await m.after(1, 'MsgPreVote')
  m.sync = { latencyMs: 1500 }
  m.receive('MsgPreVoteResp')
  await m.after(1499)
  await m.after(1, 'MsgVote')
})

test('a removal of the only peer that has not taken effect holds up no later change', async () => {
  const m = await committing([change(1, 2n), change(2, 2n, ConfChangeType.ConfChangeAddNode)])
  await m.after(DISK_MS, 'apply 1', 'apply 2')
  m.append([change(3, 2n, ConfChangeType.ConfChangeUpdateNode)], { commit: 3 })
  await m.after(DISK_MS, 'MsgAppResp 3', 'apply 3')
})
