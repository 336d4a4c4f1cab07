import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ConfChangeType } from '../index.ts'
import { Cluster, entries, ledByA, snapshotAt } from '../testing/cluster.ts'

const stops = (action: () => unknown, message: RegExp): void =>
  assert.throws(action, { name: 'InvariantError', message })

void test('a member does not start if its stored commit index is outside its log, or the log has a gap', () => {
  stops(() => new Cluster({ a: { log: '1 1', commit: 3 } }), /entry 3 is committed, but the log ends at 2/)
  const { a } = new Cluster()
  const disk = { ...a.disk, snapshot: snapshotAt(5, 1) }
  stops(() => a.restart({ ...disk, hardState: { term: 1, vote: 0n, commit: 4 } }), /before the snapshot at 5/)
  stops(() => a.restart({ ...disk, entries: entries('1', 7) }), /entry 7 does not follow entry 5/)
  // Without any hard state, the snapshot says what is committed.
  a.restart(disk)
  assert.equal(a.raft.log.committed, 5)
})

void test('a joint configuration is refused, on the disk and from the leader', () => {
  const { a, b } = ledByA()
  const snapshot = snapshotAt(5, 1)
  snapshot.metadata.confState.votersOutgoing = [a.id]
  stops(() => b.hear(a, 'MsgSnap', { snapshot }), /joint configuration/)
  stops(
    () => b.restart({ ...b.disk, snapshot, entries: [], hardState: { term: 1, vote: 0n, commit: 5 } }),
    /joint configuration/,
  )
})

void test('the driver must not pass on a snapshot while it is applying entries', () => {
  const { cluster, a, b } = ledByA()
  b.isApplyStalled = true
  a.propose('x')
  cluster.settle()
  stops(() => b.hear(a, 'MsgSnap', { snapshot: snapshotAt(5, 1) }), /while entries are being applied/)
})

void test('the driver must not pass on an append with a gap, or one that replaces a committed entry', () => {
  const { a, b } = ledByA()
  stops(() => b.hear(a, 'MsgApp', { index: 1, logTerm: 1, entries: entries('1', 3) }), /does not follow/)
  stops(() => b.hear(a, 'MsgApp', { index: 1, logTerm: 1, entries: entries('2') }), /committed entry 1/)
})

void test('the driver must not apply what is not committed, or remove the last voter', () => {
  stops(() => ledByA().a.raft.applied(entries('1', 2)), /entry 2 is reported applied, but is not committed/)
  stops(() => ledByA({ voters: 'a' }).a.propose('-a'), /no voter/)
})

void test('a leader cannot be its own successor', () => {
  const { a } = ledByA()
  stops(() => a.raft.stepDown(a.id), /to itself/)
})

for (const isVoteSynced of [true, false])
  void test(`a candidate that is removed ${isVoteSynced ? 'after its own vote stops if it wins' : 'before its own vote cannot win'}`, () => {
    const { a, b, c } = new Cluster({ preVote: false })
    a.isDiskStalled = !isVoteSynced
    a.campaign().raft.changeMembership({ type: ConfChangeType.ConfChangeRemoveNode, nodeId: a.id })
    a.sync().hear(b, 'MsgVoteResp')
    if (isVoteSynced) return stops(() => a.hear(c, 'MsgVoteResp'), /removed has won/)
    a.hear(c, 'MsgVoteResp')
    assert.equal(a.status, 'candidate in term 1')
  })
