import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CHANGE_OVERRUN_MAX } from '../index.ts'
import { Cluster, E, entries, ledByA, only } from '../testing/cluster.ts'

void test('founders start from committed changes, and may campaign once they have applied them', () => {
  const founder = { log: '1:+a 1:+b', commit: 2 }
  const { cluster, a } = new Cluster({ voters: '', a: founder, b: founder })
  a.isApplyStalled = true
  a.restart()
  assert.deepEqual([a.members, a.campaign().sent()], ['', []])
  a.isApplyStalled = false
  cluster.elect(a.work())
  assert.deepEqual([a.members, a.status], ['ab', 'leader in term 2'])
})

void test('a learner receives the log, but counts towards a commit only after its promotion', () => {
  const { cluster, a, b } = ledByA({ voters: 'a' })
  a.propose('?b')
  assert.deepEqual(cluster.settle()[0], 'a→b App t1 @1/1 [?b] commit=2')
  assert.deepEqual([a.members, b.members], ['a?b', 'a?b'])
  cluster.isolate(b)
  a.propose('+b')
  a.propose('x')
  cluster.settle()
  assert.deepEqual(a.applied, ['?b', '+b'])
  cluster.heal()
  cluster.tick()
  assert.deepEqual(b.applied, ['?b', '+b', 'x'])
})

void test('a change takes effect when it is applied, and until then further changes become empty entries', () => {
  const { cluster, a, b } = ledByA()
  a.isApplyStalled = true
  assert.equal(a.propose('+d', 'x', '+e'), true)
  cluster.settle()
  a.propose('-b')
  assert.deepEqual([a.members, a.raft.changeBarrier, b.raft.changeBarrier], ['abc', 2, 0])
  a.apply().propose('-c')
  assert.deepEqual([a.members, a.log], ['abcd', '1 1:+d 1:x 1 1 1:-c'])
})

void test('a new leader accepts no change until it has applied the entries of earlier terms', () => {
  const { cluster, a } = new Cluster({ a: { log: '1:x' } })
  a.isApplyStalled = true
  cluster.elect(a)
  a.propose('+d')
  a.apply().propose('+e')
  assert.equal(a.log, '1:x 2 2 2:+e')
})

void test('a change in a batch that is dropped does not block the next one', () => {
  const { a } = ledByA({ limits: { unappliedBytes: 4 } })
  assert.deepEqual([a.propose('x'), a.propose('+d', 'long'), a.propose('+e')], [true, false, true])
  assert.equal(a.log, '1 1:x 1:+e')
})

void test('replacing one of two voters just before a quorum check does not depose the leader', () => {
  const { cluster, a, b, c } = ledByA({ voters: 'ab' })
  cluster.isolate(c)
  a.tick(E - 1)
  for (const change of ['+c', '-b']) {
    a.propose(change)
    cluster.settle()
  }
  // Only c could now complete a quorum, and it has had no time to respond.
  assert.deepEqual([a.raft.matchIndexes().has(b.id), a.tick().status], [false, 'leader in term 1'])
})

void test('removing a voter can commit the entries that waited for it', () => {
  const { cluster, a, b } = ledByA({ voters: 'ab' })
  a.propose('-b')
  cluster.deliver()
  a.propose('x')
  a.take()
  cluster.deliver()
  assert.deepEqual([a.applied, [...a.raft.matchIndexes().keys()]], [['-b', 'x'], [a.id]])
  assert.deepEqual(a.hear(b, 'MsgAppResp', { term: 9 }), [])
  assert.deepEqual([a.tick().sent(), a.status], [[], 'leader in term 1'])
})

void test('removing the target of a transfer ends the transfer', () => {
  const { cluster, a, c } = ledByA()
  cluster.isolate(c)
  a.propose('-c')
  a.raft.transferLeadership(c.id)
  cluster.settle()
  assert.equal(a.propose('x'), true)
})

void test('a removed leader takes no proposals, but commits what is left, without counting itself', () => {
  const { cluster, a, b, c } = ledByA()
  c.isDiskStalled = true
  a.isApplyStalled = true
  a.propose('-a')
  cluster.settle()
  a.propose('x')
  a.isApplyStalled = false
  cluster.settle()
  assert.deepEqual([a.members, a.propose('y'), a.applied], ['bc', false, ['-a']])
  c.isDiskStalled = false
  cluster.tick(2 * E)
  assert.deepEqual([a.status, b.applied], ['leader in term 1', ['-a', 'x']])
})

void test('a leader that is demoted to a learner still takes proposals', () => {
  const { cluster, a, b } = ledByA()
  a.propose('?a')
  cluster.settle()
  a.propose('x')
  cluster.settle()
  assert.deepEqual([b.members, b.applied], ['bc?a', ['?a', 'x']])
})

void test('a member does not campaign while it has a committed change to apply', () => {
  const { cluster, a, b } = ledByA()
  b.isApplyStalled = true
  a.propose('+d')
  cluster.settle()
  assert.deepEqual([b.tick(E).status, b.raft.silentTicks], ['follower of a in term 1', 0])
  assert.deepEqual(b.warnings, [{ kind: 'cannotCampaign' }])
  assert.equal(only('PreVote', b.apply().tick(E).sent()).length, 3)
})

void test('a second change proves that the first is committed, so a campaign waits for that to be applied', () => {
  const { a, b } = new Cluster({ b: { log: '1', commit: 1 } })
  b.hear(a, 'MsgApp', { index: 1, logTerm: 1, entries: entries('1:+d 1:+e', 2), commit: 1 })
  assert.deepEqual([b.campaign().sent(), b.members], [[], 'abcd'])
  assert.equal(b.campaign().sent().length, 3)
})

for (const { name, log, commit = 1, after } of [
  { name: 'does not commit a single change', log: '1 1:+d 1', after: { term: 1, commit: 1 } },
  { name: 'commits all changes but the last', log: '1 1:+d 1:-d 1 1:+e', after: { term: 1, commit: 3 } },
  {
    name: 'after a torn write enters the term of its log',
    log: '1 2:+d 3:+e',
    after: { term: 3, commit: 2 },
  },
  {
    name: 'commits no part of the founding changes',
    log: '1:+a 1:+b',
    commit: 0,
    after: { term: 1, commit: 0 },
  },
])
  void test(`a restart ${name}`, () => {
    assert.deepEqual(new Cluster({ a: { log, term: 1, commit } }).a.disk.hardState, { ...after, vote: 0n })
  })

void test('a leader that demotes itself looks at the new quorum only with the next acknowledgement', () => {
  const { cluster, a } = ledByA({ voters: 'ab' })
  a.isDiskStalled = true
  for (const text of ['?a', 'x']) a.propose(text)
  cluster.settle()
  assert.equal(a.sync(1).raft.log.committed, 2)
  assert.deepEqual(a.sync().applied, ['?a', 'x'])
})

const overrun = Array.from({ length: CHANGE_OVERRUN_MAX + 1 }, () => 'x')

void test('a leader commits a limited number of entries after a change that it has not applied', () => {
  const { cluster, a } = ledByA()
  a.isApplyStalled = true
  a.propose('-c', ...overrun)
  cluster.settle()
  assert.equal(a.raft.log.committed, 2 + CHANGE_OVERRUN_MAX)
  a.apply()
  assert.equal(a.raft.log.committed, a.raft.log.lastIndex)
})

void test('a new leader that is held back by an inherited change serves reads only after it has applied that', () => {
  const stored = { log: `1:-c ${overrun.map((text) => `1:${text}`).join(' ')}` }
  const { cluster, a } = new Cluster({ a: stored, b: stored, preVote: false })
  a.isApplyStalled = true
  a.campaign()
  while (a.raft.role !== 'leader') cluster.deliver()
  a.read('early')
  cluster.settle()
  assert.deepEqual([a.raft.log.committed, a.reads], [1 + CHANGE_OVERRUN_MAX, []])
  a.apply()
  cluster.settle()
  assert.deepEqual(a.reads, [`early@${a.raft.log.lastIndex}`])
})
