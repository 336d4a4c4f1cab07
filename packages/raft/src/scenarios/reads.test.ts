import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, entries, ledByA, only } from '../testing/cluster.ts'

void test("a leader's read takes a round of heartbeats, and is at the commit index of its beginning", () => {
  const { cluster, a } = ledByA()
  const heartbeats = a.read('r').take()
  a.propose('x')
  cluster.settle()
  assert.deepEqual(a.reads, [])
  cluster.b.receive(...heartbeats)
  assert.deepEqual(cluster.settle(), ['b→a HeartbeatResp t1 round=1'])
  assert.deepEqual(a.reads, ['r@1'])
})

void test("of three voters, a follower's request is itself the confirmation, but only of that read", () => {
  const { cluster, a, b } = ledByA()
  a.read('own').take()
  b.read('r')
  assert.deepEqual(cluster.settle(), ['b→a ReadIndex [r]', 'a→b ReadIndexResp t1 @1 [r]'])
  assert.deepEqual([a.reads, b.reads], [[], ['r@1']])
})

for (const { name, setup } of [
  { name: 'a learner', setup: { learners: 'd' } },
  { name: 'one of five voters', setup: { voters: 'abcde' } },
])
  void test(`the read of ${name} needs a round of heartbeats`, () => {
    const { cluster, d } = ledByA(setup)
    d.read('r')
    assert.deepEqual(only('→d', cluster.settle()), [
      'a→d Heartbeat t1 commit=1 round=1',
      'a→d ReadIndexResp t1 @1 [r]',
    ])
    assert.deepEqual(d.reads, ['r@1'])
  })

void test('a leader that has been replaced without knowing it serves no read', () => {
  const { cluster, a, b, c, d } = ledByA({ learners: 'd' })
  cluster.isolate(a, d)
  cluster.elect(b)
  a.read('stale')
  cluster.settle()
  cluster.heal()
  assert.deepEqual(c.read('r').sent(), ['c→b ReadIndex [r]'])
  a.tick()
  cluster.settle()
  assert.deepEqual([a.status, a.reads], ['follower in term 2', []])
})

void test('a tick repeats the newest round, whose confirmation also ends the older ones', () => {
  const { cluster, a } = ledByA()
  a.read('r').read('s').take()
  a.tick()
  assert.deepEqual(only('→b', cluster.settle()), ['a→b Heartbeat t1 commit=1 round=2'])
  assert.deepEqual(a.reads, ['r@1', 's@1'])
  assert.deepEqual(only('→b', a.tick().sent()), ['a→b Heartbeat t1 commit=1'])
})

void test('a retry repeats its round, and late responses to that round confirm no later read', () => {
  const { a, b, c } = ledByA()
  const heartbeats = a.read('r').read('s').take()
  assert.deepEqual(only('→b', a.read('r').sent()), ['a→b Heartbeat t1 commit=1 round=1'])
  const [first] = b.receive(...heartbeats).take()
  const [late] = c.receive(...heartbeats).take()
  assert.deepEqual(a.receive(first!).reads, ['r@1'])
  assert.deepEqual(a.read('r').receive(late!).reads, ['r@1'])
})

void test('two members may use the same context', () => {
  const { cluster, b, c } = ledByA({ voters: 'abcde' })
  for (const member of [b, c]) member.read('r')
  cluster.settle()
  assert.deepEqual([b.reads, c.reads], [['r@1'], ['r@1']])
})

void test('even the only voter holds reads until its first commit, since a crash can lose the commit index', () => {
  const { a } = new Cluster({ voters: 'a', a: { log: '1 1:x', commit: 1 } })
  a.isDiskStalled = true
  a.campaign().sync().sync().read('r').read('s')
  assert.deepEqual([a.status, a.reads, a.raft.isConfirmedBy(a.id, 2)], ['leader in term 2', [], false])
  assert.deepEqual(a.sync().reads, ['r@3', 's@3'])
})

void test('only a voter of the same term that completes a quorum confirms a leader', () => {
  const { a, b, c, d } = ledByA({ learners: 'd' })
  assert.equal(a.raft.isConfirmedBy(b.id, 1), true)
  assert.equal(a.raft.isConfirmedBy(b.id, 2), false)
  assert.equal(a.raft.isConfirmedBy(a.id, 1), false)
  assert.equal(a.raft.isConfirmedBy(d.id, 1), false)
  assert.equal(b.raft.isConfirmedBy(c.id, 1), false)
})

void test('a request is passed on to the leader, even back to the member that made it', () => {
  const { cluster, a, b } = ledByA()
  assert.deepEqual(b.hear(a, 'MsgReadIndex', { entries: entries('0:r', 0) }), ['a→a ReadIndex [r]'])
  a.read('s').take()
  a.hear(a, 'MsgReadIndex', { entries: entries('0:r', 0) })
  cluster.tick()
  assert.deepEqual(a.reads, ['s@1', 'r@1'])
})

void test('requests and responses without a context are ignored, and so are reads during a campaign', () => {
  const { a, b, c } = ledByA()
  assert.deepEqual(a.hear(b, 'MsgReadIndex'), [])
  b.hear(a, 'MsgReadIndexResp', { index: 1 })
  c.campaign().hear(a, 'MsgReadIndexResp', { index: 1, entries: entries('0:r', 0) })
  assert.deepEqual([b.reads, c.reads, c.read('s').sent()], [[], [], []])
})
