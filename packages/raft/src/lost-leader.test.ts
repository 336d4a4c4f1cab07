import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CalmGroup } from './testing/calm-group.ts'

/** The first term that is led; the one before founds the group. */
const TERM = 2

function ledGroup(count: number): CalmGroup {
  const group = new CalmGroup(count, { checkQuorum: true, preVote: true })
  group.elect(1n)
  return group
}

/** Ends the leader. No clock ticks from now on. */
function endLeader(group: CalmGroup): void {
  group.isLost = ({ from, to }) => from === 1n || to === 1n
}

function leaders(group: CalmGroup): readonly [id: bigint, term: number][] {
  return [...group.members.values()]
    .map(({ node }) => node.basicStatus())
    .filter(({ id, raftState }) => id !== 1n && raftState === 'leader')
    .map(({ id, hardState }) => [id, hardState.term])
}

for (const { name, order, pauses } of [
  { name: 'at the same moment', order: [2n, 3n], pauses: false },
  { name: 'the one with the lower id first', order: [2n, 3n], pauses: true },
  { name: 'the one with the higher id first', order: [3n, 2n], pauses: true },
]) {
  void test(`followers that see the end of their leader elect another in one term: ${name}`, () => {
    const group = ledGroup(3)
    endLeader(group)
    for (const id of order) {
      if (pauses) group.settle()
      assert.deepEqual(leaders(group), [])
      group.node(id).reportGone(1n)
    }
    group.settle()
    assert.deepEqual(leaders(group), [[3n, TERM + 1]])
  })
}

void test('the follower with the newest log leads', () => {
  const group = ledGroup(3)
  group.isLost = ({ to }) => to === 3n
  group.node(1n).propose(new Uint8Array(1))
  group.settle()
  endLeader(group)
  for (const id of [3n, 2n]) {
    group.node(id).reportGone(1n)
    group.settle()
  }
  assert.deepEqual(leaders(group), [[2n, TERM + 1]])
})

void test('a majority has to see the end of the leader', () => {
  const group = ledGroup(5)
  endLeader(group)
  for (const id of [4n, 2n]) {
    group.node(id).reportGone(1n)
    group.settle()
  }
  assert.deepEqual(leaders(group), [])
  group.node(5n).reportGone(1n)
  group.settle()
  assert.deepEqual(leaders(group), [[5n, TERM + 1]])
})

void test('followers that are wrong about the end of their leader, one at a time, change nothing', () => {
  const group = ledGroup(3)
  for (let i = 0; i < 100; i++) {
    const id = i % 2 === 0 ? 2n : 3n
    group.node(id).reportGone(1n)
    group.settle()
    group.node(1n).tick()
    group.settle()
    assert.equal(group.node(id).basicStatus().lead, 1n)
  }
  assert.equal(group.node(1n).basicStatus().raftState, 'leader')
  for (const id of [1n, 2n, 3n]) assert.equal(group.node(id).basicStatus().hardState.term, TERM)
})

for (const options of [
  { checkQuorum: true, preVote: false },
  { checkQuorum: false, preVote: true },
  { checkQuorum: true, preVote: true, readOnlyOption: 'leaseBased' },
] as const) {
  void test(`the end of the leader is left to the clock with ${JSON.stringify(options)}`, () => {
    const group = new CalmGroup(3, options)
    group.elect(1n)
    for (const id of [2n, 3n]) group.node(id).reportGone(1n)
    group.settle()
    for (const id of [2n, 3n]) assert.equal(group.node(id).basicStatus().lead, 1n)
  })
}

/** Member 1 leads. All count ten ticks, as they do if the heartbeat interval is scaled with the timeout. */
function groupWithTimeouts(timeoutsMs: readonly number[]): CalmGroup {
  const group = new CalmGroup(0)
  const peers = timeoutsMs.map((_, at) => ({ id: BigInt(at + 1) }))
  const options = { checkQuorum: true, preVote: true, namesSuccessor: true }
  for (const [at, { id }] of peers.entries())
    group.add(id, { ...options, electionTimeoutMs: timeoutsMs[at] }).node.bootstrap(peers)
  group.elect(1n)
  return group
}

for (const { timeoutsMs, winners } of [
  { timeoutsMs: [1000, 1000, 8000], winners: [2n] },
  { timeoutsMs: [1000, 8000, 1000], winners: [3n] },
  { timeoutsMs: [1000, 8000, 8000], winners: [3n] },
  { timeoutsMs: [1000, 0, 8000], winners: [3n] },
  { timeoutsMs: [1000, 1000, 0], winners: [3n] },
  { timeoutsMs: [1000, 1000, 1000, 8000, 8000], winners: [2n, 3n] },
]) {
  void test(`with election timeouts of ${timeoutsMs.join(', ')} ms, member ${winners.join(' or ')} takes over without a tick`, () => {
    const ids = timeoutsMs.slice(1).map((_, at) => BigInt(at + 2))
    for (const order of [ids, ids.toReversed()]) {
      const group = groupWithTimeouts(timeoutsMs)
      endLeader(group)
      for (const id of order) {
        group.node(id).reportGone(1n)
        group.settle()
      }
      assert.deepEqual(
        leaders(group).map(([id]) => winners.includes(id)),
        [true],
      )
    }
  })
}

void test('a member with a longer election timeout does not succeed a leader that steps down, but votes', () => {
  const group = groupWithTimeouts([1000, 8000, 1000])
  group.isLost = ({ to }) => to === 1n
  while (group.node(1n).raft.raftState === 'leader') group.node(1n).tick()
  group.settle()
  assert.deepEqual(leaders(group), [])
  group.elect(3n)
  assert.deepEqual(leaders(group), [[3n, TERM + 1]])
})

void test('leadership can be transferred to a member with a longer election timeout', () => {
  const group = groupWithTimeouts([1000, 8000, 1000])
  group.node(1n).transferLeader(2n)
  group.settle()
  assert.deepEqual(leaders(group), [[2n, TERM + 1]])
})
