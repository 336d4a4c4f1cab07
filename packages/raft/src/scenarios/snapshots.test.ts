import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, E, entries, ledByA, only, snapshotAt } from '../testing/cluster.ts'

/** c has missed entries 2 and 3, which the leader has compacted. The leader will next try to send it entry 2. */
function leftBehind(): Cluster {
  const { cluster, a, c } = ledByA()
  cluster.isolate(c)
  a.propose('x', '?d')
  cluster.settle()
  a.raft.log.compact(3)
  a.raft.reportUnreachable(c.id)
  cluster.heal()
  return cluster
}

void test('a follower that lacks compacted entries gets a snapshot with the membership, and then the log', () => {
  const { cluster, a, c } = leftBehind()
  a.propose('y')
  assert.deepEqual(only('c ', cluster.settle()).slice(0, 2), ['a→c Snap t1', 'a→c App t1 @3/1 [y] commit=4'])
  c.restart()
  assert.deepEqual([c.applied, c.members, c.log], [['x', '?d', 'y'], 'abc?d', '1:y'])
})

void test('no snapshot is sent to a follower that has been silent since the last quorum check', () => {
  const { a, c } = leftBehind()
  a.tick(E).propose('y')
  assert.deepEqual(only('Snap', a.sent()), [])
  assert.deepEqual(a.hear(c, 'MsgHeartbeatResp'), ['a→c Snap t1'])
})

for (const { isDelivered, next } of [
  { isDelivered: true, next: 'a→c App t1 @3/1 [y z] commit=3' },
  { isDelivered: false, next: 'a→c Snap t1' },
])
  void test(`the leader is silent during a snapshot, and until a heartbeat after it ${isDelivered ? 'arrives' : 'fails'}`, () => {
    const { a, c } = leftBehind()
    a.propose('y')
    a.raft.reportUnreachable(c.id)
    assert.deepEqual(a.hear(c, 'MsgHeartbeatResp'), [])
    assert.deepEqual(a.hear(c, 'MsgAppResp', { index: 3, reject: true, rejectHint: 1 }), [])
    assert.deepEqual(a.hear(c, 'MsgAppResp', { index: 2 }), [])
    a.raft.reportSnapshot(c.id, isDelivered)
    a.propose('z')
    assert.deepEqual(only('→c', a.sent()), [])
    assert.deepEqual(a.hear(c, 'MsgHeartbeatResp'), [next])
  })

void test('an acknowledgement that overtakes the report ends the snapshot, and the report is then ignored', () => {
  const { a, c } = leftBehind()
  a.hear(c, 'MsgHeartbeatResp')
  a.hear(c, 'MsgAppResp', { index: 3 })
  a.raft.reportSnapshot(c.id, false)
  a.propose('y')
  assert.deepEqual(only('→c', a.sent()), ['a→c App t1 @3/1 [y] commit=3'])
})

for (const { name, snapshot, index, log, warnings = [] } of [
  { name: 'that is absent changes nothing', snapshot: undefined, index: 2, log: '1 1 1 1' },
  { name: 'of committed entries changes nothing', snapshot: snapshotAt(2, 2), index: 2, log: '1 1 1 1' },
  {
    name: 'of entries in the log only commits them',
    snapshot: snapshotAt(3, 1, 'ab'),
    index: 3,
    log: '1 1 1 1',
  },
  { name: 'that conflicts with the log replaces all of it', snapshot: snapshotAt(3, 2), index: 3, log: '' },
  {
    name: 'that does not list its recipient is reported and ignored',
    snapshot: snapshotAt(9, 2, 'ac'),
    index: 2,
    log: '1 1 1 1',
    warnings: [{ kind: 'snapshotWithoutMember', index: 9 }],
  },
])
  void test(`a snapshot ${name}`, () => {
    const { a, b } = new Cluster({ b: { log: '1 1 1 1', commit: 2 } })
    assert.deepEqual(b.hear(a, 'MsgSnap', { term: 2, snapshot }), [`b→a AppResp t2 @${index}`])
    assert.deepEqual([b.log, b.members, b.warnings], [log, 'abc', warnings])
  })

void test('while a snapshot is written, the member appends, but neither applies nor campaigns', () => {
  const { a, b } = new Cluster()
  b.isDiskStalled = true
  assert.deepEqual(b.hear(a, 'MsgSnap', { term: 1, snapshot: snapshotAt(5, 1) }), [])
  b.hear(a, 'MsgSnap', { term: 0, snapshot: snapshotAt(7, 1) })
  b.hear(a, 'MsgApp', { index: 7, logTerm: 1, entries: entries('1:x', 8), commit: 8 })
  assert.deepEqual(b.sync(1).sent(), ['b→a AppResp t1 @5'])
  assert.deepEqual([b.tick(E).status, b.raft.log.applied], ['follower of a in term 1', 5])
  assert.deepEqual(b.sync().applied, ['x'])
  assert.equal(b.tick().status, 'preCandidate in term 1')
})

void test('a rejection has no term if its hint points before the snapshot', () => {
  const { a, b } = new Cluster()
  b.hear(a, 'MsgSnap', { term: 2, snapshot: snapshotAt(5, 2) })
  assert.deepEqual(b.hear(a, 'MsgApp', { index: 5, logTerm: 1 }), ['b→a AppResp t2 @5 reject hint=4'])
})
