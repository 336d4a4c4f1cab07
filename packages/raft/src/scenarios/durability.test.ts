import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, E, entries, ledByA, only } from '../testing/cluster.ts'

void test('the only voter needs a sync for its pre-vote, one for its vote, and one for each commit', () => {
  const { a } = new Cluster({ voters: 'a' })
  a.isDiskStalled = true
  assert.equal(a.campaign().status, 'preCandidate in term 0')
  assert.equal(a.sync().status, 'candidate in term 1')
  assert.equal(a.sync().status, 'leader in term 1')
  a.propose('x')
  a.propose('y')
  assert.deepEqual(a.sync(1).applied, [])
  assert.deepEqual(a.sync(1).applied, ['x'])
  assert.deepEqual(a.sync().applied, ['x', 'y'])
})

void test('vote requests and votes leave after the sync, even if the term has changed by then', () => {
  const { a, b, c } = new Cluster({ preVote: false })
  a.isDiskStalled = b.isDiskStalled = true
  assert.deepEqual(a.campaign().sent(), [])
  assert.deepEqual(b.receive(...a.sync().take()).sent(), [])
  b.hear(c, 'MsgVote', { term: 2 })
  assert.deepEqual(b.sync(1).sent(), ['b→a VoteResp t1'])
  assert.deepEqual(b.disk.hardState, { term: 1, vote: a.id, commit: 0 })
})

void test('all other votes do not elect a candidate until its own, of this term, is on its disk', () => {
  const { a, b, c } = new Cluster({ preVote: false })
  a.isDiskStalled = true
  a.campaign().campaign()
  // They could be responses to a request from before a crash.
  for (const voter of [b, c]) a.hear(voter, 'MsgVoteResp')
  assert.equal(a.sync(1).status, 'candidate in term 2')
  assert.equal(a.sync(1).status, 'leader in term 2')
})

void test('a follower acknowledges each append after its sync, but responds to heartbeats meanwhile', () => {
  const { a, b } = ledByA()
  b.isDiskStalled = true
  for (const text of ['x', 'y']) {
    a.propose(text)
    b.receive(...a.take())
  }
  assert.deepEqual(b.receive(...a.tick().take()).sent(), ['b→a HeartbeatResp t1'])
  assert.deepEqual(b.sync(1).sent(), ['b→a AppResp t1 @2'])
  assert.deepEqual(b.sync(1).sent(), ['b→a AppResp t1 @3'])
})

void test('a repeated append is not written again, but its acknowledgement waits for the first write', () => {
  const { a, b } = ledByA()
  b.isDiskStalled = true
  a.propose('x')
  const appends = a.take()
  assert.deepEqual(
    b
      .receive(...appends)
      .receive(...appends)
      .sent(),
    [],
  )
  assert.deepEqual(
    b.writes.map((write) => [write.entries.length, write.isAwaited]),
    [
      [1, true],
      [0, true],
    ],
  )
})

void test('a commit index alone is written, but nothing waits for it', () => {
  const { a, b } = new Cluster({ b: { log: '1:x' } })
  b.isDiskStalled = true
  b.hear(a, 'MsgHeartbeat', { commit: 1 })
  const hardState = { term: 1, vote: 0n, commit: 1 }
  assert.deepEqual(b.writes, [{ sequence: 1, hardState, snapshot: undefined, entries: [], isAwaited: false }])
  assert.deepEqual(b.applied, ['x'])
})

void test('a leader sends entries while it writes them, and its own copy counts only after the sync', () => {
  const { cluster, a, c } = ledByA()
  a.isDiskStalled = true
  cluster.isolate(c)
  a.propose('x')
  cluster.settle()
  assert.equal(a.raft.log.committed, 1)
  assert.deepEqual(a.sync().applied, ['x'])
})

void test("the followers can commit without the leader's disk, and the entry survives the leader's crash", () => {
  const { cluster, a, b } = ledByA()
  a.isDiskStalled = true
  a.propose('x')
  cluster.settle()
  assert.deepEqual([a.raft.log.committed, a.applied, b.applied], [2, [], ['x']])
  a.isDiskStalled = false
  a.restart()
  assert.equal(a.log, '1')
  cluster.elect(b)
  assert.deepEqual(a.applied, ['x'])
})

void test("a former leader's own entries count for nothing when they are synced", () => {
  const { a, b } = ledByA()
  a.isDiskStalled = true
  a.propose('x')
  a.raft.stepDown(b.id)
  assert.equal(a.sync().raft.log.committed, 1)
})

void test('an entry that is written, replaced and restored is durable only after the third write', () => {
  const { a, b, c } = new Cluster({ b: { log: '1' } })
  b.isDiskStalled = true
  const append = { index: 1, logTerm: 1 }
  b.hear(a, 'MsgApp', { ...append, term: 1, entries: entries('1:x', 2) })
  b.hear(c, 'MsgApp', { ...append, term: 2, entries: entries('2:y', 2) })
  b.hear(a, 'MsgApp', { ...append, term: 3, entries: entries('1:x', 2), commit: 2 })
  assert.deepEqual([b.sync(1).storedLog, b.applied], ['1 1:x', []])
  assert.deepEqual([b.sync(1).storedLog, b.applied], ['1 2:y', []])
  assert.deepEqual([b.sync(1).storedLog, b.applied], ['1 1:x', ['x']])
})

void test('a durable entry that is replaced within a term leaves its replacement to be synced', () => {
  const { a, b } = new Cluster({ b: { log: '1 1:x' } })
  b.isDiskStalled = true
  b.hear(a, 'MsgApp', { term: 2, index: 1, logTerm: 1 })
  b.hear(a, 'MsgApp', { index: 1, logTerm: 1, entries: entries('2:y', 2), commit: 2 })
  assert.deepEqual(b.sync(1).applied, [])
  assert.deepEqual(b.sync(1).applied, ['y'])
})

void test('one report covers all writes up to it', () => {
  const { a } = ledByA({ voters: 'a' })
  a.isDiskStalled = true
  for (const text of ['x', 'y', 'z']) a.propose(text)
  a.raft.synced(a.writes[1]!.sequence)
  assert.deepEqual(a.work().applied, ['x', 'y'])
})

void test('a member restarts as a follower without a leader, and applies its committed entries again', () => {
  const { cluster, a } = ledByA()
  a.propose('x')
  cluster.settle()
  a.propose('y')
  a.restart()
  assert.deepEqual(
    [a.status, a.raft.vote, a.log, a.applied],
    ['follower in term 1', a.id, '1 1:x 1:y', ['x']],
  )
  assert.deepEqual(only('→b', a.tick(E).sent()), ['a→b PreVote t2 @3/1'])
})

// An entry with one byte of data takes 9 bytes.
for (const { messageBytes, sizes } of [
  { messageBytes: 1, sizes: [1, 1, 1, 1, 1] },
  { messageBytes: 18, sizes: [2, 2, 1] },
  { messageBytes: 26, sizes: [2, 2, 1] },
])
  void test(`with a limit of ${messageBytes} bytes, a backlog is applied in batches of ${sizes.join(', ')}`, () => {
    const { a } = ledByA({ voters: 'a', limits: { messageBytes } })
    a.isApplyStalled = true
    a.propose('v', 'w', 'x', 'y', 'z')
    for (const size of sizes) {
      assert.deepEqual(
        a.batches.map(({ length }) => length),
        [size],
      )
      a.apply()
    }
    assert.equal(a.applied.join(''), 'vwxyz')
  })

void test('what is committed during a slow apply forms the next batch', () => {
  const { a } = ledByA({ voters: 'a' })
  a.isApplyStalled = true
  for (const text of ['x', 'y', 'z']) a.propose(text)
  const sizes = (): number[] => a.batches.map(({ length }) => length)
  assert.deepEqual(sizes(), [1])
  a.apply(1)
  assert.deepEqual(sizes(), [2])
})

void test("entries in flight during a change of term become durable with the new term's write", () => {
  const { a, b, c } = new Cluster()
  b.isDiskStalled = true
  b.hear(a, 'MsgApp', { term: 1, entries: entries('1:x') })
  b.hear(c, 'MsgApp', { term: 2, index: 1, logTerm: 1, commit: 1 })
  assert.deepEqual(b.sync(1).applied, [])
  assert.deepEqual(b.sync(1).applied, ['x'])
})

void test('a member whose torn first write has left entries without a term still refuses a shorter log', () => {
  const { a, b } = new Cluster({ b: { log: '1', term: 0 } })
  assert.deepEqual(b.hear(a, 'MsgPreVote', { term: 1 }), ['b→a PreVoteResp reject'])
})
