import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, E, entries, ledByA, line, only } from '../testing/cluster.ts'

void test('a write is appended, acknowledged and committed, and the news of the commit needs no response', () => {
  const { cluster, a, b, c } = ledByA()
  assert.equal(b.propose('x', 'y'), true)
  assert.deepEqual(cluster.settle(), [
    'b→a Prop [x y]',
    'a→b App t1 @1/1 [x y] commit=1',
    'a→c App t1 @1/1 [x y] commit=1',
    'b→a AppResp t1 @3',
    'c→a AppResp t1 @3',
    'a→b App t1 @3/1 commit=3',
    'a→c App t1 @3/1 commit=3',
  ])
  for (const member of [a, b, c]) assert.deepEqual(member.applied, ['x', 'y'])
  assert.deepEqual([...a.raft.matchIndexes().values()], [3, 3, 3])
  assert.equal(b.raft.matchIndexes().size, 0)
})

void test("a proposal is dropped if it is empty or no leader is known, and forwarded in its author's name", () => {
  const { a, b, c } = ledByA()
  assert.equal(a.propose(), false)
  assert.deepEqual(b.hear(c, 'MsgProp', { entries: entries('0:x', 0) }), ['c→a Prop [x]'])
  assert.equal(b.campaign().propose('x'), false)
  c.propose('x')
  assert.equal(b.raft.receive(c.take()[0]!), false)
})

void test('a leader accepts only so much unapplied data, but always one batch', () => {
  const { cluster, a } = ledByA({ limits: { unappliedBytes: 4 } })
  assert.deepEqual([a.propose('too-long'), a.propose('x'), a.propose('')], [true, false, true])
  assert.deepEqual(a.warnings, [{ kind: 'tooMuchUnapplied' }])
  cluster.settle()
  assert.deepEqual([a.propose('xx'), a.propose('y', 'y', 'y'), a.propose('zz')], [true, false, true])
})

void test("applying an earlier leader's entries earns no credit for more", () => {
  const { a } = ledByA({ a: { log: '1:inherited' }, limits: { unappliedBytes: 4 } })
  assert.deepEqual([a.propose('xxxx'), a.propose('y')], [true, false])
})

void test('a lost acknowledgement is made up for after the next heartbeat', () => {
  const { cluster, a, b } = ledByA({ voters: 'ab' })
  a.propose('x')
  cluster.deliver()
  b.take()
  a.tick()
  assert.deepEqual(cluster.settle(), [
    'a→b Heartbeat t1 commit=1',
    'b→a HeartbeatResp t1',
    'a→b App t1 @2/1 commit=1',
    'b→a AppResp t1 @2',
    'a→b App t1 @2/1 commit=2',
  ])
})

void test('the appends after a lost one are rejected, and the leader sends them all again, once', () => {
  const { cluster, a, b } = ledByA({ voters: 'ab' })
  for (const text of ['x', 'y', 'z']) a.propose(text)
  b.receive(...a.take().slice(1))
  assert.deepEqual(cluster.deliver(), [
    'b→a AppResp t1 @2 reject hint=1/1',
    'b→a AppResp t1 @3 reject hint=1/1',
  ])
  assert.deepEqual(cluster.deliver(), ['a→b App t1 @1/1 [x y z] commit=1'])
  cluster.settle()
  assert.deepEqual(a.hear(b, 'MsgAppResp', { index: 4, reject: true, rejectHint: 1 }), [])
  assert.deepEqual(a.hear(b, 'MsgAppResp', { index: 2 }), [])
  assert.equal(a.raft.matchIndexes().get(b.id), 4)
})

const diverged = { a: { log: '1 1 2 2 2 5 5 5' }, b: { log: '1 1 3 3 3 3 4 4 4 4' } }

void test('hints skip whole terms on both sides, and the conflicting entries are replaced', () => {
  const { cluster, a, b } = new Cluster(diverged)
  a.campaign()
  assert.deepEqual(only('b', only('App', cluster.settle())).slice(0, 6), [
    'a→b App t6 @8/5 [_]',
    'b→a AppResp t6 @8 reject hint=8/4',
    'a→b App t6 @5/2 [_ _ _ _]',
    'b→a AppResp t6 @5 reject hint=2/1',
    'a→b App t6 @2/1 [_ _ _ _ _ _ _]',
    'b→a AppResp t6 @9',
  ])
  assert.equal(b.storedLog, '1 1 2 2 2 5 5 5 6')
})

void test("etcd 3.4's hint has no term, so the leader goes back to the hint, and at least by one entry", () => {
  const { cluster, a, b } = new Cluster(diverged)
  cluster.isolate(b)
  cluster.elect(a)
  const after = (index: number, rejectHint: number): string | undefined =>
    a.hear(b, 'MsgAppResp', { reject: true, index, rejectHint })[0]?.split(' ')[3]
  assert.deepEqual([after(8, 10), after(8, 10), after(7, 3)], ['@7/5', undefined, '@3/2'])
})

void test('a delayed append cuts nothing off, and commits nothing beyond its own entries', () => {
  const { a, b } = new Cluster({ b: { log: '1 1:x 1:y 1:z', term: 2 } })
  const append = { index: 1, logTerm: 1, entries: entries('1:x', 2), commit: 4 }
  assert.deepEqual(b.hear(a, 'MsgApp', append), ['b→a AppResp t2 @2'])
  assert.deepEqual([b.log, b.applied], ['1 1:x 1:y 1:z', ['x']])
  // Now it starts below the commit index, and is not even examined.
  assert.deepEqual(b.hear(a, 'MsgApp', { ...append, entries: entries('1:x 2', 2) }), ['b→a AppResp t2 @2'])
  assert.equal(b.log, '1 1:x 1:y 1:z')
})

void test("an earlier term's entry is not committed by a majority of copies (dissertation, figure 3.7)", () => {
  const { cluster, a, b, c, d, e } = new Cluster({
    voters: 'abcde',
    limits: { messageBytes: 1 },
    // a led term 2, and its entry reached b. e led term 3, and its entry reached nobody.
    a: { log: '1 2:old', term: 3, commit: 1 },
    b: { log: '1 2:old', term: 3 },
    c: { log: '1', term: 3 },
    d: { log: '1', term: 3 },
    e: { log: '1 3:rival' },
  })
  cluster.isolate(d, e)
  a.campaign()
  while (a.raft.role !== 'leader') cluster.deliver()
  // b confirms the old entry, and c receives it. The entry that opens term 4 reaches neither.
  c.receive(...a.take())
  cluster.deliver()
  cluster.deliver()
  cluster.deliver()
  a.hear(b, 'MsgAppResp', { index: 2 })
  assert.deepEqual([...a.raft.matchIndexes().values()], [3, 2, 2, 0, 0])
  assert.equal(a.raft.log.committed, 1)

  // That was wise: a crashes, e wins, and the entry is gone.
  cluster.isolate(a)
  e.campaign()
  cluster.settle()
  cluster.elect(e)
  for (const member of [b, c, d, e]) assert.deepEqual(member.applied, ['rival'])
})

for (const limits of [{ inflightMessages: 2 }, { inflightBytes: 4 }])
  void test(`a window of ${JSON.stringify(limits)} fills, and each acknowledgement makes room`, () => {
    const { a, b } = ledByA({ limits })
    a.isDiskStalled = true
    for (const text of ['ww', 'xx', 'yy', 'zz']) a.propose(text)
    assert.deepEqual(only('→b', a.sent()), ['a→b App t1 @1/1 [ww] commit=1', 'a→b App t1 @2/1 [xx] commit=1'])
    // Both may have been lost, which an empty append would reveal.
    assert.deepEqual(a.hear(b, 'MsgHeartbeatResp'), ['a→b App t1 @3/1 commit=1'])
    assert.deepEqual(a.hear(b, 'MsgAppResp', { index: 2 }), ['a→b App t1 @3/1 [yy zz] commit=1'])
  })

void test('a follower whose window was full hears of the commit as soon as it has room', () => {
  const { cluster, a, c } = ledByA({ limits: { inflightMessages: 1 } })
  c.isDiskStalled = true
  a.propose('x')
  cluster.settle()
  c.sync()
  assert.deepEqual(cluster.settle(), ['c→a AppResp t1 @2', 'a→c App t1 @2/1 commit=2'])
})

void test('an unreachable follower gets one append for each heartbeat response, until one arrives', () => {
  const { a, b } = ledByA({ voters: 'ab' })
  a.propose('x')
  a.take()
  a.raft.reportUnreachable(b.id)
  a.propose('y')
  a.raft.reportUnreachable(b.id)
  a.propose('z')
  assert.deepEqual(a.sent(), ['a→b App t1 @1/1 [x y] commit=1'])
  assert.deepEqual(a.hear(b, 'MsgHeartbeatResp'), ['a→b App t1 @1/1 [x y z] commit=1'])
})

for (const { catchUpBytes, appends } of [
  { catchUpBytes: Infinity, appends: 7 },
  { catchUpBytes: 2 * 513, appends: 3 },
  { catchUpBytes: 2 * 513 - 1, appends: 2 },
])
  void test(`with a catch-up limit of ${catchUpBytes} bytes, ${appends} appends of old entries are in flight`, () => {
    const { cluster, a, c } = ledByA({ limits: { messageBytes: 1, catchUpBytes } })
    cluster.isolate(c)
    a.propose(...'stuvwxyz'.split(''))
    cluster.settle()
    cluster.heal()
    a.tick()
    while (c.raft.log.lastIndex < 2) cluster.deliver()
    cluster.deliver()
    assert.equal(cluster.deliver().length, appends)
    cluster.settle()
    assert.equal(c.applied.join(''), 'stuvwxyz')
  })

void test('a heartbeat commits only what its recipient has acknowledged', () => {
  const { cluster, a, c } = ledByA()
  cluster.isolate(c)
  a.propose('x')
  cluster.settle()
  assert.deepEqual(a.tick().sent(), ['a→b Heartbeat t1 commit=2', 'a→c Heartbeat t1 commit=1'])
})

for (const { name, term, applied } of [
  { name: "commits a log that ends in the leader's term", term: 1, applied: ['x'] },
  { name: 'does not commit a log that ends in an earlier term', term: 2, applied: [] },
])
  void test(`a heartbeat ${name}`, () => {
    const { a, b } = new Cluster({ b: { log: '1 1:x' } })
    b.hear(a, 'MsgHeartbeat', { term, commit: 2 })
    assert.deepEqual(b.applied, applied)
  })

void test('a member that starts from an old copy of its disk warns, and gets its entries again', () => {
  const { cluster, a, b } = ledByA()
  const copy = b.disk
  a.propose('x')
  cluster.settle()
  b.restart(copy)
  cluster.tick()
  assert.deepEqual(b.warnings, [{ kind: 'lostEntries', index: 2 }])
  a.propose('y')
  cluster.settle()
  assert.deepEqual(b.applied, ['x', 'y'])
})

void test('an acknowledgement beyond the log is reported, and is no sign of life', () => {
  const { a, b } = ledByA()
  a.tick(E).hear(b, 'MsgAppResp', { index: 2 })
  assert.deepEqual(a.warnings, [{ kind: 'acknowledgedBeyondLog', peer: b.id, index: 2 }])
  assert.equal(a.tick(E).status, 'follower in term 1')
})

void test('a deposed leader learns the new term from the response to its append', () => {
  const { cluster, a, b, c } = ledByA()
  cluster.isolate(a)
  cluster.elect(b)
  a.propose('x')
  const responses = c.receive(...a.take()).take()
  assert.deepEqual(responses.map(line), ['c→a AppResp t2'])
  assert.equal(a.receive(...responses).status, 'follower in term 2')
})

void test('a commit that was announced on a broken connection is announced again', () => {
  const { cluster, a, c } = ledByA()
  c.isDiskStalled = true
  a.propose('x')
  cluster.deliver()
  cluster.deliver()
  a.take()
  a.raft.reportUnreachable(c.id)
  assert.deepEqual(a.receive(...c.sync().take()).sent(), ['a→c App t1 @2/1 commit=2'])
})

void test('entries that a follower acknowledges are not sent, and new ones ignore the catch-up limit', () => {
  const { a, b } = ledByA({ limits: { messageBytes: 1, catchUpBytes: 0 } })
  a.isDiskStalled = true
  a.propose('w', 'x', 'y', 'z')
  assert.deepEqual(a.hear(b, 'MsgAppResp', { index: 3 }), [
    'a→b App t1 @3/1 [y] commit=1',
    'a→b App t1 @4/1 [z] commit=1',
  ])
})
