// Proposals and reads: when they leave, wait, and fail.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { ConfChangeType, EntryType } from '@etcd-ts/raft'
import { DISK_MS, ScriptedLoop, change, entry } from '../testing/scripted-loop.ts'

const BACKLOG_BYTES = 32 * 1024 * 1024
const update = change(0, 2n, ConfChangeType.ConfChangeUpdateNode)

test('requests wait for a leader, and so does a proposal that a peer has forwarded', async () => {
  const m = new ScriptedLoop().start()
  m.propose()
  m.read()
  m.receive('MsgProp', { from: 3n, term: 0, entries: [entry(0)] })
  await m.after(200)
  m.receive('MsgHeartbeat')
  await m.after(0, 'MsgHeartbeatResp', 'MsgProp', 'MsgProp', 'MsgReadIndex')
  assert.deepEqual(m.metrics.server.readIndexes, { failed: 0, slow: 0 })
})

test('a read waits until its index is applied, and one that arrives during a round takes the next', async () => {
  const m = await ScriptedLoop.follower()
  m.read()
  await m.after(0, 'MsgReadIndex')
  m.read()
  await m.after(0)
  m.confirmRead(1)
  await m.after(0, 'MsgReadIndex')
  m.append([entry(1)], { commit: 1 })
  await m.after(DISK_MS, 'MsgAppResp 1', 'apply 1', 'read')
  m.confirmRead(1)
  await m.after(0, 'read')
})

test('a read needs no round if its forwarder is a quorum with the leader, in the same term', async () => {
  const m = await ScriptedLoop.leader()
  m.read({}, { memberId: 2n, term: 1 })
  await m.after(0, 'read')
  m.read({}, { memberId: 2n, term: 2 })
  await m.after(0, 'MsgHeartbeat')
})

for (const [slow, waitMs] of [
  ['WAL', 100],
  ['backend', DISK_MS - 1],
] as const)
  test(`a read that does not depend on the pending entries passes a slow ${slow}`, async () => {
    const m = await ScriptedLoop.follower()
    if (slow === 'WAL') m.sync = { latencyMs: 500 }
    else m.holdApply(500)
    m.append([entry(1)], { commit: 1 })
    m.read({ readyBefore: () => (m.note('early read'), true) })
    await m.after(waitMs, 'MsgReadIndex')
    m.confirmRead(1)
    await m.after(0)
    m.clock.setTimer(1, () => m.loop.wake())
    assert.ok((await m.skip(1)).includes('early read'))
  })

test('a round is repeated, a proposal never, and both time out', async () => {
  const m = await ScriptedLoop.follower()
  m.propose()
  m.read()
  await m.after(0, 'MsgProp', 'MsgReadIndex')
  await m.after(699, 'MsgReadIndex')
  await m.after(100, 'proposal fails: timeout', 'read fails: timeout')
})

test('a new leader gets the round immediately, and a timeout names the change', async () => {
  const m = await ScriptedLoop.follower()
  m.read()
  await m.after(1, 'MsgReadIndex')
  m.receive('MsgHeartbeat', { from: 3n, term: 2 })
  await m.after(0, 'MsgHeartbeatResp to 3', 'MsgReadIndex to 3')
  await m.after(800, 'MsgReadIndex to 3', 'read fails: timeoutDueToLeaderFail')
})

test('a proposal waits while the stream to the leader is congested', async (t) => {
  const m = await ScriptedLoop.follower()
  const congestion = t.mock.method(m.parts.transport, 'isCongested', () => true)
  m.propose()
  await m.after(100)
  congestion.mock.restore()
  await m.after(100, 'MsgProp')
})

test('requests can be failed early: those of a given age, or all', async () => {
  const m = new ScriptedLoop().start()
  for (let i = 0; i < 2; i++) {
    m.propose()
    m.read()
    await m.after(30)
  }
  m.loop.expireProposals(50)
  m.loop.expireReads(50, () => new ApiError('noLeader'))
  await m.after(0, 'proposal fails: timeout', 'read fails: noLeader')
  m.loop.rejectAll(new ApiError('stopped'))
  await m.after(0, 'proposal fails: stopped', 'read fails: stopped')
})

for (const [who, id, failures] of [
  ['the leader', 2n, ['proposal fails: timeoutDueToLeaderFail']],
  ['another follower', 3n, []],
] as const)
  test(`if ${who} has exited, ${failures.length > 0 ? 'a' : 'no'} proposal fails with the first entry of the next term`, async () => {
    const m = await ScriptedLoop.follower()
    m.propose()
    await m.after(0, 'MsgProp')
    m.loop.reportGone(id)
    await m.after(0, ...failures.map(() => 'MsgPreVote'))
    m.append([entry(1, 1, 2)], { term: 2, commit: 1 })
    await m.after(DISK_MS, 'MsgAppResp 1', 'apply 1', ...failures)
  })

test('a proposal for one term is appended by its leader, or fails', async () => {
  const [leader, follower] = [await ScriptedLoop.leader(), await ScriptedLoop.follower()]
  leader.propose(entry(0), 1)
  await leader.after(0, 'MsgApp [2]')
  for (const [m, term] of [
    [leader, 2],
    [follower, 1],
  ] as const) {
    m.propose(entry(0), term)
    await m.after(0, 'proposal fails: leaderChanged')
  }
})

for (const source of ['its client', 'a peer'] as const) {
  const propose = (m: ScriptedLoop, proposed = entry(0)): void =>
    source === 'a peer' ? m.receive('MsgProp', { entries: [proposed] }) : m.propose(proposed)

  test(`a leader holds a membership change of ${source} until it has applied the committed one before it`, async () => {
    const m = await ScriptedLoop.leader()
    propose(m, update)
    await m.after(DISK_MS, 'MsgApp [2]')
    // A change that is not committed may never be, so this one does not wait. Raft empties it.
    propose(m, update)
    await m.after(0, 'MsgApp [3]')
    m.holdApply(2 * DISK_MS)
    m.receive('MsgAppResp', { index: 2 })
    await m.after(0, 'MsgApp []')
    propose(m, update)
    propose(m)
    await m.after(0, 'MsgApp [4]', 'MsgHeartbeat')
    m.receive('MsgHeartbeatResp', { context: m.sent.at(-1)!.context })
    await m.skip(0)
    await m.after(2 * DISK_MS, 'apply 2', 'MsgApp [5]')
    assert.equal(m.loop.logEntries(5, 5)[0]!.type, EntryType.EntryConfChange)
  })

  test(`after a pause of the process, a proposal of ${source} waits until the leader is confirmed`, async () => {
    const m = await ScriptedLoop.follower()
    await m.after(100)
    m.clock.pausedMs = 1000
    propose(m)
    await m.after(100, 'MsgReadIndex')
    m.confirmRead(0)
    // The peer's request may have timed out during the pause.
    await m.after(0, ...(source === 'a peer' ? [] : ['MsgProp']))
  })
}

test('a reviewer may take a forwarded proposal, and pass it on later', async () => {
  const m = await ScriptedLoop.leader()
  m.reviewers.push(
    { intercept: () => false },
    { intercept: (message, propose) => (m.clock.setTimer(5, () => propose(message)), true) },
  )
  m.receive('MsgProp', { entries: [entry(0)] })
  m.receive('MsgTransferLeader')
  m.loop.transferLeader(1n)
  await m.after(4, 'MsgTimeoutNow')
  await m.after(1, 'MsgApp [2]')
})

test('a follower with a full disk drops appends, and nothing else', async () => {
  const m = await ScriptedLoop.follower()
  m.walWrites.error = 'ENOSPC'
  m.append([entry(1)])
  m.receive('MsgHeartbeat')
  await m.after(DISK_MS, 'MsgHeartbeatResp')
})

for (const [slow, bytes, isTooMuch] of [
  ['WAL', 1, false],
  ['backend', 1, false],
  ['WAL', BACKLOG_BYTES, true],
  ['backend', BACKLOG_BYTES, true],
] as const)
  test(`a follower with ${bytes} bytes waiting for a hung ${slow} ${isTooMuch ? 'drops' : 'takes'} further entries`, async () => {
    const m = await ScriptedLoop.follower()
    if (slow === 'WAL') m.sync = { latencyMs: 5000 }
    else m.holdApply(5000)
    for (const each of [entry(1), entry(2, bytes)]) {
      m.append([each], { commit: each.index })
      await m.skip(1)
    }
    // A burst alone is no reason.
    m.append([entry(3)])
    assert.equal(m.loop.isStalled, slow === 'backend' && isTooMuch)
    for (let i = 0; i < 2; i++) {
      await m.skip(500)
      m.receive('MsgHeartbeat')
    }
    m.append([entry(4)])
    m.append([], { commit: 3 })
    m.receive('MsgProp', { entries: [entry(0)] })
    assert.deepEqual(
      [m.loop.lastIndex, m.loop.committedIndex, m.loop.isStalled],
      [isTooMuch ? 3 : 4, 3, isTooMuch],
    )
    assert.ok((await m.skip(0)).includes('MsgProp'))
  })

test('a leader with such a backlog drops forwarded proposals until it has applied it', async () => {
  const m = await ScriptedLoop.leader()
  m.holdApply(2 * DISK_MS)
  for (const bytes of [BACKLOG_BYTES, 1]) m.propose(entry(0, bytes))
  await m.skip(DISK_MS)
  m.receive('MsgAppResp', { index: 2 })
  await m.skip(0)
  m.receive('MsgAppResp', { index: 3 })
  m.receive('MsgProp', { entries: [entry(0)] })
  assert.equal(m.loop.lastIndex, 3)
  // The backend falls behind again after the large entry.
  m.parts.snapshots.applied = () => m.holdApply(DISK_MS)
  await m.skip(DISK_MS)
  m.receive('MsgProp', { entries: [entry(0)] })
  assert.deepEqual([m.loop.appliedIndex, m.loop.lastIndex], [2, 4])
})

test('a tracer sees each read, and learns when entries are durable', async () => {
  const m: ScriptedLoop = await ScriptedLoop.follower({
    tracer: {
      proposed() {},
      applying() {},
      settled() {},
      appending: ({ length }) => (length > 0 ? () => m.note('traced sync') : undefined),
      reading: (read) => (m.note('traced read'), read),
    },
  })
  m.read()
  m.append([entry(1)])
  await m.after(DISK_MS, 'traced read', 'MsgReadIndex', 'traced sync', 'MsgAppResp 1')
})

test('the WAL counts as hung only beyond both limits: 32 MiB and the request timeout', async (t) => {
  const m = await ScriptedLoop.follower()
  let unwrittenBytes = BACKLOG_BYTES + 1
  t.mock.getter(m.wal, 'unwrittenBytes', () => unwrittenBytes)
  m.sync = { latencyMs: 5000 }
  m.append([entry(1)])
  await m.after(700)
  assert.equal(m.loop.isStalled, false)
  await m.after(1)
  assert.equal(m.loop.isStalled, true)
  unwrittenBytes--
  assert.equal(m.loop.isStalled, false)
})

test('a membership change does not wait once the previous one is applied', async () => {
  const m = await ScriptedLoop.leader()
  for (const index of [2, 3]) {
    m.propose(update)
    await m.after(2 * DISK_MS, `MsgApp [${index}]`)
    m.receive('MsgAppResp', { index })
    await m.after(0, 'MsgApp []', `apply ${index}`)
  }
})

test('a read that arrives together with a new leader takes one round', async () => {
  const m = await ScriptedLoop.follower()
  m.read()
  m.receive('MsgHeartbeat', { from: 3n, term: 2 })
  await m.after(0, 'MsgHeartbeatResp to 3', 'MsgReadIndex to 3')
})

test('a proposal that has timed out in the queue is not tried again', async (t) => {
  const m = await ScriptedLoop.follower()
  const { mock } = t.mock.method(m.parts.transport, 'isCongested', () => true)
  m.propose()
  await m.after(800, 'proposal fails: timeout')
  mock.resetCalls()
  await m.after(100)
  assert.equal(mock.callCount(), 0)
})
