import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, E, bytes, ledByA, only } from '../testing/cluster.ts'

void test('the first member to time out asks for pre-votes, then for votes, and opens its term with an entry', () => {
  const { cluster, a, b } = new Cluster({ learners: 'd', a: { extraTicks: 3 } })
  assert.deepEqual(a.tick(E + 2).sent(), [])
  a.tick()
  assert.deepEqual(cluster.deliver(), ['a→b PreVote t1', 'a→c PreVote t1'])
  assert.deepEqual([a.status, b.status], ['preCandidate in term 0', 'follower in term 0'])
  assert.deepEqual(cluster.deliver(), ['b→a PreVoteResp t1', 'c→a PreVoteResp t1'])
  assert.deepEqual(cluster.deliver(), ['a→b Vote t1', 'a→c Vote t1'])
  assert.deepEqual(cluster.deliver(), ['b→a VoteResp t1', 'c→a VoteResp t1'])
  assert.deepEqual(cluster.deliver(), ['a→b App t1 [_]', 'a→c App t1 [_]', 'a→d App t1 [_]'])
  assert.deepEqual([a.status, b.status], ['leader in term 1', 'follower of a in term 1'])
  assert.deepEqual([b.raft.id, b.raft.vote], [b.id, a.id])
})

void test('heartbeats keep the followers from campaigning, and their responses keep the leader in office', () => {
  const { cluster, a, c } = ledByA()
  cluster.tick(5 * E)
  assert.deepEqual([a.status, c.status], ['leader in term 1', 'follower of a in term 1'])
  assert.deepEqual(a.campaign().sent(), [])
})

void test('a split vote elects nobody, and new random timeouts resolve it', () => {
  const { cluster, a, b, c } = new Cluster({ preVote: false })
  b.extraTicks = 4
  c.extraTicks = 1
  cluster.isolate(a)
  b.tick(E)
  c.tick(E)
  assert.deepEqual(only('Resp', cluster.settle()), ['b→c VoteResp t1 reject', 'c→b VoteResp t1 reject'])
  cluster.tick(E)
  assert.deepEqual([b.status, c.status], ['candidate in term 1', 'candidate in term 1'])
  cluster.tick()
  assert.deepEqual([b.status, c.status], ['follower of c in term 2', 'leader in term 2'])
})

for (const { name, log, wins } of [
  { name: 'the same log', log: '1 2 2', wins: true },
  { name: 'a shorter log that ends in a later term', log: '1 3', wins: true },
  { name: 'one entry fewer', log: '1 2', wins: false },
  { name: 'a longer log that ends in an earlier term', log: '1 1 1 1', wins: false },
])
  for (const preVote of [true, false])
    void test(`a candidate with ${name} ${wins ? 'wins' : 'loses'}, pre-vote ${preVote ? 'on' : 'off'}`, () => {
      const voter = { log: '1 2 2', term: 3 }
      const { cluster, a } = new Cluster({ preVote, a: { log, term: 3 }, b: voter, c: voter })
      a.campaign()
      cluster.settle()
      assert.equal(a.status, wins ? 'leader in term 4' : `follower in term ${preVote ? 3 : 4}`)
    })

void test('a member has one vote in a term, remembers it across a restart, and repeats it on request', () => {
  const { a, b, c } = new Cluster()
  assert.deepEqual(c.hear(a, 'MsgVote', { term: 1 }), ['c→a VoteResp t1'])
  c.restart()
  assert.deepEqual(c.tick(3).hear(b, 'MsgVote'), ['c→b VoteResp t1 reject'])
  assert.deepEqual(c.hear(b, 'MsgPreVote', { term: 2 }), ['c→b PreVoteResp t2'])
  assert.deepEqual([c.status, c.raft.silentTicks], ['follower in term 1', 3])
  assert.deepEqual(c.hear(a, 'MsgVote'), ['c→a VoteResp t1'])
  assert.equal(c.raft.silentTicks, 0)
  assert.deepEqual(c.hear(b, 'MsgVote', { term: 2 }), ['c→b VoteResp t2'])
})

void test('a candidate follows the winner of its term, and nobody votes in a term whose leader it knows', () => {
  const { a, b, c } = new Cluster({ preVote: false })
  b.campaign().hear(a, 'MsgHeartbeat')
  assert.deepEqual([b.status, b.raft.vote], ['follower of a in term 1', b.id])
  c.hear(a, 'MsgHeartbeat', { term: 1 })
  assert.deepEqual(c.hear(b, 'MsgVote'), ['c→b VoteResp t1 reject'])
})

void test('only the first response of each voter counts, and none from a learner or a stranger', () => {
  const { a, b, c, d, e } = new Cluster({ learners: 'd', preVote: false })
  a.campaign().hear(b, 'MsgVoteResp', { reject: true })
  for (const member of [b, d, e]) a.hear(member, 'MsgVoteResp')
  a.hear(c, 'MsgPreVoteResp')
  assert.equal(a.status, 'candidate in term 1')
  a.hear(c, 'MsgVoteResp')
  assert.equal(a.status, 'leader in term 1')
})

void test('a member that was cut off has not raised its term, and returns without disturbing the leader', () => {
  const { cluster, a, c } = ledByA()
  cluster.isolate(c)
  cluster.tick(5 * E)
  cluster.heal()
  c.campaign()
  assert.deepEqual(cluster.settle(), ['c→a PreVote t2 @1/1', 'c→b PreVote t2 @1/1'])
  cluster.tick()
  assert.deepEqual([a.status, c.status], ['leader in term 1', 'follower of a in term 1'])
})

void test('without pre-votes it returns with a later term, and deposes the leader at the next heartbeat', () => {
  const { cluster, a, c } = ledByA({ preVote: false })
  c.campaign()
  cluster.settle()
  assert.equal(a.status, 'leader in term 1')
  a.tick()
  assert.deepEqual(only('c→a', cluster.settle()), ['c→a AppResp t2'])
  assert.equal(a.status, 'follower in term 2')
})

void test('a follower is loyal for one election timeout after it last heard its leader, except in a transfer', () => {
  const { b, c } = ledByA({ b: { extraTicks: 5 } })
  const request = { term: 2, index: 1, logTerm: 1 }
  assert.deepEqual(b.tick(E - 1).hear(c, 'MsgVote', request), [])
  assert.deepEqual(b.tick().hear(c, 'MsgVote', request), ['b→c VoteResp t2'])
  assert.deepEqual(c.hear(b, 'MsgVote', { ...request, context: bytes('CampaignTransfer') }), [
    'c→b VoteResp t2',
  ])
})

void test('a pre-candidate that is terms behind learns the term from a refusal', () => {
  const { cluster, a } = new Cluster({ b: { term: 5 }, c: { term: 5 } })
  a.campaign()
  assert.deepEqual(only('b→a', cluster.settle()), ['b→a PreVoteResp t5 reject'])
  assert.equal(a.status, 'follower in term 5')
})

void test('a vote from a slow disk still wins the election after the candidate has timed out twice', () => {
  const { cluster, a, b, c } = new Cluster()
  a.campaign()
  cluster.deliver()
  cluster.deliver()
  b.isDiskStalled = true
  b.receive(...a.take())
  a.tick(2 * E).hear(c, 'MsgVoteResp', { reject: true })
  assert.equal(a.status, 'preCandidate in term 1')
  assert.equal(a.receive(...b.sync().take()).status, 'leader in term 1')
})

void test('late votes must still be a quorum, and mean nothing to a member that has given up', () => {
  const { cluster, a, b, c } = new Cluster({ voters: 'abcde' })
  a.campaign()
  cluster.deliver()
  cluster.deliver()
  a.tick(E).hear(b, 'MsgVoteResp')
  assert.equal(a.status, 'preCandidate in term 1')
  a.hear(c, 'MsgHeartbeat')
  a.tick(E).hear(c, 'MsgVoteResp')
  assert.equal(a.status, 'preCandidate in term 1')
})

void test('a reluctant member campaigns two election timeouts later, or when it is told to', () => {
  const { b, c } = ledByA()
  b.raft.isReluctant = c.raft.isReluctant = true
  assert.equal(b.tick(3 * E - 1).status, 'follower of a in term 1')
  assert.equal(b.tick().status, 'preCandidate in term 1')
  assert.deepEqual([c.campaign().status, c.raft.isReluctant], ['preCandidate in term 1', true])
})

void test('learners and strangers never campaign, but vote, since they may have been promoted', () => {
  const { a, d, e } = new Cluster({ learners: 'd' })
  for (const member of [d, e]) {
    assert.deepEqual(
      member
        .tick(3 * E)
        .campaign()
        .sent(),
      [],
    )
    assert.equal(member.raft.silentTicks, 3 * E)
    assert.match(member.hear(a, 'MsgVote', { term: 1 }).join(), /→a VoteResp t1$/)
  }
})

void test('messages without a term, a proper sender or a type that peers exchange have no effect', () => {
  const { a, b, c, e } = ledByA()
  for (const lines of [
    b.hear(c, 'MsgHeartbeat', { term: 0 }),
    b.hear(b, 'MsgHeartbeat', { term: 9 }),
    b.hear(c, 'MsgApp', { term: 9, from: 0n }),
    b.hear(e, 'MsgAppResp', { term: 9 }),
    b.hear(c, 'MsgHup', { term: 9 }),
    a.hear(c, 'MsgHeartbeat'),
    a.hear(a, 'MsgAppResp', { index: 1 }),
    a.hear(a, 'MsgHeartbeatResp'),
  ])
    assert.deepEqual(lines, [])
  assert.deepEqual([a.status, b.status], ['leader in term 1', 'follower of a in term 1'])
})

void test('however long its election took, a new leader has a whole timeout until its first quorum check', () => {
  const { a, b } = new Cluster({ preVote: false })
  a.campaign()
    .tick(E - 1)
    .hear(b, 'MsgVoteResp')
  assert.equal(a.tick(E - 1).status, 'leader in term 1')
  assert.equal(a.tick().status, 'follower in term 1')
})
