// Starting and stopping, and what the rest of the member learns about the leader.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ConfChangeType } from '@etcd-ts/raft'
import { DISK_MS, ScriptedLoop, entry } from '../testing/scripted-loop.ts'

const leaderLines = ({ logged }: ScriptedLoop): string[] => logged.filter((line) => /^\w+ leader$/.test(line))

test('before its start, the loop takes input but does nothing', async () => {
  const m = new ScriptedLoop()
  m.snapshot(5)
  m.append([entry(6)])
  m.receive('MsgProp', { entries: [entry(0)] })
  await m.loop.idle()
  await m.after(250)
  await m.start().after(0, 'MsgProp', 'save the snapshot')
  new ScriptedLoop().loop.stop()
})

test('after a stop, no pending batch, sync or apply has an effect, nor does new input', async () => {
  const m = await ScriptedLoop.follower()
  m.holdApply(3 * DISK_MS)
  m.append([entry(1)], { commit: 1 })
  await m.after(DISK_MS, 'MsgAppResp 1')
  m.append([entry(2)])
  await m.after(0)
  m.receive('MsgHeartbeat')
  m.loop.stop()
  m.append([entry(3)])
  await m.after(100)
  assert.equal(m.loop.lastIndex, 2)
  assert.throws(() => m.read(), { reason: 'stopped' })
})

test('neither a pause nor a failed sync is fatal after a stop', async () => {
  const m = await ScriptedLoop.follower()
  await m.after(100)
  m.sync = { code: 'EIO' }
  m.append([entry(1)])
  m.parts.transport.send = () => m.loop.stop()
  m.receive('MsgHeartbeat')
  await m.after(0)
  m.clock.pausedMs = 1000
  await m.after(100)
})

test('an exception is fatal, in an input as in a batch', async () => {
  const [first, second] = [await ScriptedLoop.follower(), await ScriptedLoop.follower()]
  first.append([entry(7)])
  assert.match((await first.skip(0)).join(), /^fatal: .*entry 7 does not follow entry 0$/)
  second.parts.transport.send = () => assert.fail('no transport')
  second.receive('MsgHeartbeat')
  await second.after(0, 'fatal: no transport')
})

test('all input of one iteration takes one batch, and an idle follower runs none', async (t) => {
  const m = await ScriptedLoop.follower()
  const { mock } = t.mock.method(m.clock, 'soon')
  m.read()
  m.receive('MsgHeartbeat')
  await m.after(0, 'MsgHeartbeatResp', 'MsgReadIndex')
  m.confirmRead(0)
  await m.after(300, 'read')
  assert.equal(mock.callCount(), 2)
})

test('a follower doubts its leader after half an election timeout, and finding it again is no recent change', async () => {
  const m = await ScriptedLoop.follower()
  const changes = (): number[] => [
    m.metrics.server.leaderChangesSeen,
    m.metrics.server.recentLeaderTerms.since(-1).length,
  ]
  await m.after(500)
  assert.equal(m.loop.hearsLeader, true)
  await m.after(100)
  assert.deepEqual([m.loop.hearsLeader, m.loop.leader], [false, 2n])
  m.loop.probeCommit(0)
  m.read()
  await m.after(400, 'MsgReadIndex', 'MsgPreVote')
  assert.deepEqual([m.loop.hearsLeader, m.loop.leader, m.metrics.server.readIndexes.failed], [false, 0n, 0])
  m.receive('MsgHeartbeat')
  await m.skip(0)
  assert.deepEqual(changes(), [2, 0])
  m.receive('MsgHeartbeat', { from: 3n, term: 2 })
  await m.skip(0)
  assert.deepEqual(changes(), [3, 1])
  assert.deepEqual(leaderLines(m), ['found leader', 'lost leader', 'found leader', 'found leader'])
})

test('a leader without a quorum steps down, one tick later if that is postponed, even while its WAL hangs', async (t) => {
  const m = await ScriptedLoop.leader()
  const { mock } = t.mock.method(m.parts.leaseExpiry, 'leadershipLost')
  m.sync = { latencyMs: 5000 }
  m.propose()
  await m.skip(1900)
  m.loop.postponeQuorumCheck()
  await m.after(100, 'MsgHeartbeat')
  assert.deepEqual([m.loop.hearsLeader, mock.callCount()], [true, 0])
  await m.after(100, 'MsgTimeoutNow')
  assert.deepEqual([leaderLines(m), mock.callCount()], [['became leader', 'lost leader'], 1])
  for (const line of [
    /sent MsgVote/,
    /received MsgVoteResp/,
    /became leader at term 1/,
    /quorum is not active/,
  ])
    assert.match(m.logged.join('\n'), line)
})

test('a member that wins with its own sync proposes what has waited, and keeps its leases', async (t) => {
  const m = new ScriptedLoop({ voters: [1n] }).start()
  const { mock } = t.mock.method(m.parts.leaseExpiry, 'leadershipLost')
  m.propose()
  await m.after(3 * DISK_MS, 'apply 1', 'apply 2')
  assert.deepEqual([m.loop.term, mock.callCount()], [1, 0])
})

test('ticks can be advanced, unless the member is reluctant, and a leader can step down', async () => {
  const m = await ScriptedLoop.leader()
  m.loop.stepDown(2n)
  await m.after(0, 'MsgTimeoutNow')
  m.loop.advanceTicks(9)
  await m.after(0)
  m.loop.advanceTicks(1)
  await m.after(0, 'MsgPreVote')
  m.loop.setReluctant(true)
  m.loop.advanceTicks(10)
  await m.after(0)
})

for (const [role, failures] of [
  ['leader', 1],
  ['follower', 0],
] as const)
  test(`a ${role} counts ${failures} late heartbeats for a tick after more than twice its interval`, async () => {
    const m = await ScriptedLoop[role]()
    for (const [pausedMs, expected] of [
      [0, 0],
      [100, 0],
      [200, failures],
    ] as const) {
      m.clock.pausedMs += pausedMs
      await m.skip(100)
      assert.equal(m.metrics.server.heartbeatSendFailures, expected)
    }
  })

test('a probe learns the commit index once per interval, and forgets it with the leader', async () => {
  const m = await ScriptedLoop.follower()
  m.loop.probeCommit(50)
  m.loop.probeCommit(50)
  await m.after(0, 'MsgReadIndex')
  m.confirmRead(9)
  await m.after(0)
  assert.deepEqual([m.loop.probe.index, m.metrics.server.readIndexes.slow], [9, 0])
  m.receive('MsgHeartbeat', { from: 3n, term: 2 })
  await m.skip(0)
  assert.equal(m.loop.probe.index, 0)
})

test('a leader stops streaming to a follower that is unreachable', async () => {
  const m = await ScriptedLoop.leader()
  m.loop.reportUnreachable(2n)
  m.propose()
  await m.after(0, 'MsgApp [2]')
  m.propose()
  await m.after(0)
})

test('a message that the v2 barrier holds back is not sent', async () => {
  const m = await ScriptedLoop.leader()
  m.parts.v2Barrier.passes = () => false
  m.propose()
  await m.after(0)
})

test('a member that has lost entries rejects the append of an etcd 3.6 leader once per election timeout', async () => {
  const m = await ScriptedLoop.follower()
  m.parts.peerReleases.withoutV2 = () => '3.6.0'
  m.receive('MsgHeartbeat', { commit: 5 })
  await m.skip(0)
  assert.equal(m.loop.needsOtherLeader, true)
  for (const responses of [['MsgAppResp 5 rejected'], [], ['MsgAppResp 5 rejected']]) {
    m.append([], { index: 5, logTerm: 1 })
    await m.after(500, ...responses)
  }
})

test('the time before its start does not make the first heartbeat of a leader late', async () => {
  const m = new ScriptedLoop({ voters: [1n] })
  m.raft.changeMembership({ type: ConfChangeType.ConfChangeAddLearnerNode, nodeId: 2n })
  await m.after(500)
  assert.ok((await m.start().skip(100)).includes('MsgHeartbeat'))
  assert.equal(m.metrics.server.heartbeatSendFailures, 0)
})

test('a member that knows no other voter yet does not campaign against a leader that it hears', async () => {
  const m = await ScriptedLoop.follower({ voters: [1n] })
  assert.deepEqual([m.loop.leader, m.loop.term], [2n, 1])
})
