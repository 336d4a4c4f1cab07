import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Cluster, E, type TestMember, ledByA, only } from '../testing/cluster.ts'

/** a's process exits, and the witnesses notice it together. */
function exit({ cluster, a }: Cluster, ...witnesses: TestMember[]): string[] {
  cluster.isolate(a)
  for (const member of witnesses) member.raft.reportGone(a.id)
  return cluster.settle()
}

void test("followers that notice the leader's exit together let the higher ID go first, without a tick", () => {
  const { cluster, b, c } = ledByA({ b: { timeoutMs: 1000 }, c: { timeoutMs: 1000 } })
  assert.deepEqual(exit(cluster, b, c).slice(0, 5), [
    'b→c PreVote t2 @1/1 1000ms CampaignLeaderGone',
    'c→b PreVote t2 @1/1 1000ms CampaignLeaderGone',
    'b→c PreVoteResp t2',
    'c→b PreVoteResp t1 reject',
    'c→b PreVote t2 @1/1 1000ms CampaignLeaderGone',
  ])
  assert.equal(b.status, 'follower of c in term 2')
})

for (const order of ['bc', 'cb'] as const)
  void test(`one witness of the exit is too few, and the second completes the election: ${order}`, () => {
    const { cluster, b, c } = ledByA()
    assert.deepEqual(only('Resp', exit(cluster, order === 'bc' ? b : c)), [])
    exit(cluster, order === 'bc' ? c : b)
    assert.equal(c.status, 'leader in term 2')
  })

for (const { name, bMs, cMs, isCBehind, winner } of [
  { name: 'the shorter timeout beats the higher ID', bMs: 1000, cMs: 5000, winner: 'b' },
  { name: 'a timeout that b does not state is no advantage', bMs: 0, cMs: 5000, winner: 'c' },
  { name: 'a timeout that c does not state is no disadvantage', bMs: 1000, cMs: 0, winner: 'c' },
  { name: 'the newer log beats both', bMs: 5000, cMs: 1000, isCBehind: true, winner: 'b' },
] as const)
  void test(`after the leader's exit, ${name}`, () => {
    const { cluster, a, b, c } = ledByA({ b: { timeoutMs: bMs }, c: { timeoutMs: cMs } })
    if (isCBehind) cluster.isolate(c)
    a.propose('x')
    cluster.settle()
    exit(cluster, b, c)
    assert.equal(cluster[winner].status, 'leader in term 2')
  })

void test('false alarms, one follower at a time, depose nobody', () => {
  const { cluster, a, b, c } = ledByA()
  for (const member of [b, c]) {
    member.raft.reportGone(a.id)
    cluster.settle()
    cluster.tick()
    assert.equal(member.status, 'follower of a in term 1')
  }
})

void test('an exit matters only to followers of that member, and only with pre-votes', () => {
  const { a, b, c } = ledByA()
  for (const member of [a, b]) member.raft.reportGone(c.id)
  c.restart()
  c.raft.reportGone(0n)
  const plain = ledByA({ preVote: false })
  plain.b.raft.reportGone(a.id)
  assert.deepEqual([a.sent(), b.sent(), c.sent(), plain.b.sent()], [[], [], [], []])
  assert.equal(plain.b.status, 'follower of a in term 1')
})

void test("a reluctant member does not campaign at the leader's exit, but frees its vote", () => {
  const { cluster, b, c } = ledByA()
  c.raft.isReluctant = true
  exit(cluster, b, c)
  assert.equal(b.status, 'leader in term 2')
})

void test('a transfer skips the pre-vote, overrides loyalty, and may go to a member with a longer timeout', () => {
  const { cluster, a, b, c } = ledByA({ a: { timeoutMs: 1000 }, b: { timeoutMs: 5000 } })
  c.raft.transferLeadership(b.id)
  // The request bears the name of the target, whoever sends it.
  assert.deepEqual(cluster.settle().slice(0, 4), [
    'b→a TransferLeader t1',
    'a→b TimeoutNow t1',
    'b→a Vote t2 @1/1 CampaignTransfer',
    'b→c Vote t2 @1/1 CampaignTransfer',
  ])
  assert.deepEqual([a.status, a.raft.transferee], ['follower of b in term 2', 0n])
})

void test('a target that lags gets the whole log first, and proposals are dropped meanwhile', () => {
  const { cluster, a, b } = ledByA()
  cluster.isolate(b)
  a.propose('x')
  cluster.settle()
  cluster.heal()
  a.raft.transferLeadership(b.id)
  assert.equal(a.propose('y'), false)
  assert.deepEqual(only('a→b', cluster.settle()).slice(0, 3), [
    'a→b App t1 @2/1 commit=2',
    'a→b App t1 @1/1 [x] commit=2',
    'a→b TimeoutNow t1',
  ])
  assert.deepEqual([b.status, b.log], ['leader in term 2', '1 1:x 2'])
})

void test('a transfer to a member that is down is abandoned after one election timeout', () => {
  const { cluster, a, b } = ledByA()
  cluster.isolate(b)
  cluster.tick(3)
  a.raft.transferLeadership(b.id)
  cluster.tick(E - 1)
  a.raft.transferLeadership(b.id)
  assert.equal(a.raft.transferee, b.id)
  cluster.tick()
  assert.equal(a.propose('x'), true)
})

void test('only a voter replaces the target of a transfer, and naming the leader cancels it', () => {
  const { a, b, c, d, e } = ledByA({ learners: 'd' })
  const targets = [b, d, e, c, a].map(({ id }) => {
    a.raft.transferLeadership(id)
    return a.raft.transferee
  })
  assert.deepEqual(targets, [b.id, b.id, b.id, c.id, 0n])
  assert.deepEqual(a.sent(), ['a→b TimeoutNow t1', 'a→c TimeoutNow t1'])
})

void test('a leader that steps down waits for nobody, and its uncommitted entries may be lost', () => {
  const { cluster, a, b, c } = ledByA({ a: { timeoutMs: 1000 }, b: { timeoutMs: 1000 } })
  a.propose('x')
  a.take()
  c.raft.stepDown(b.id)
  a.raft.stepDown(b.id)
  assert.deepEqual(cluster.deliver(), ['a→b TimeoutNow t1 1000ms'])
  assert.equal(a.status, 'follower in term 1')
  cluster.settle()
  assert.deepEqual([a.status, a.log], ['follower of b in term 2', '1 2'])
})

void test('a successor with a longer timeout only frees its vote, and a reluctant one does nothing', () => {
  const { a, b, c } = ledByA({ b: { timeoutMs: 5000 } })
  c.raft.isReluctant = true
  for (const member of [b, c]) assert.deepEqual(member.hear(a, 'MsgTimeoutNow', { rejectHint: 1000 }), [])
  assert.deepEqual([b.status, c.status], ['follower in term 1', 'follower of a in term 1'])
  assert.deepEqual(b.hear(c, 'MsgPreVote', { term: 2, index: 1, logTerm: 1 }), ['b→c PreVoteResp t2'])
  assert.deepEqual(c.campaign().hear(a, 'MsgTimeoutNow'), [])
})

void test('a pre-candidate ignores a late MsgTimeoutNow', () => {
  const { a, b } = ledByA()
  b.campaign().sent()
  const { status } = b
  assert.deepEqual([b.hear(a, 'MsgTimeoutNow'), b.status], [[], status])
})

void test('a leader that hears no quorum steps down, and names the voter that has the most of its log', () => {
  const { cluster, a, b } = ledByA({ learners: 'd' })
  cluster.isolate(b)
  a.propose('x')
  cluster.settle()
  a.propose('y')
  cluster.isolate(b, cluster.c)
  cluster.settle()
  // The first check still finds the responses to x. The learner's later ones do not count.
  for (let i = 0; i < 2 * E - 1; i++) {
    a.tick()
    cluster.settle()
  }
  a.raft.postponeQuorumCheck()
  assert.equal(only('Heartbeat', a.tick().sent()).length, 3)
  assert.deepEqual(a.tick().sent(), ['a→c TimeoutNow t1'])
  assert.deepEqual([a.status, a.warnings], ['follower in term 1', [{ kind: 'lostQuorum' }]])
})

void test('among equal successors, the lowest ID is named', () => {
  const { a } = ledByA()
  assert.deepEqual(only('TimeoutNow', a.tick(2 * E).sent()), ['a→b TimeoutNow t1'])
})

void test('postponing the quorum check saves up no ticks, and does not delay an election', () => {
  const { a, b } = ledByA()
  for (const member of [a, b.tick()]) member.raft.postponeQuorumCheck()
  assert.deepEqual([a.raft.silentTicks, b.raft.silentTicks], [0, 1])
})
