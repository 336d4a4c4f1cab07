import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ConfChangeType } from './conf-change.ts'
import { messageTypeName } from './message-names.ts'
import { type Message, MessageType } from './messages.ts'
import { CalmGroup } from './testing/calm-group.ts'

const CONTEXT = Uint8Array.of(1)
const ROUND_OF_TWO = ['MsgHeartbeat', 'MsgHeartbeat', 'MsgHeartbeatResp', 'MsgHeartbeatResp']

function ledGroup(count: number): CalmGroup {
  const group = new CalmGroup(count, { omitRedundantMessages: true })
  group.elect(1n)
  return group
}

/** Settles the group. @returns the types of the messages that were delivered */
function exchange(group: CalmGroup, isLost: (message: Message) => boolean = () => false): string[] {
  const types: string[] = []
  group.isLost = (message) => {
    if (!isLost(message)) types.push(messageTypeName(message.type))
    return isLost(message)
  }
  group.settle()
  return types
}

void test('a follower of three members reads with one request and one response', () => {
  const group = ledGroup(3)
  group.node(2n).readIndex(CONTEXT)
  assert.deepEqual(exchange(group), ['MsgReadIndex', 'MsgReadIndexResp'])
  assert.deepEqual(group.member(2n).reads, [
    { index: group.node(1n).raft.log.committed, requestCtx: CONTEXT },
  ])
})

void test("a learner's read needs a round of heartbeats", () => {
  const group = ledGroup(3)
  group.node(1n).proposeConfChange({
    id: 0n,
    type: ConfChangeType.ConfChangeAddLearnerNode,
    nodeId: 3n,
    context: undefined,
  })
  group.settle()
  group.node(3n).readIndex(CONTEXT)
  assert.deepEqual(exchange(group), ['MsgReadIndex', ...ROUND_OF_TWO, 'MsgReadIndexResp'])
})

void test('a leader and one follower of five members confirm no read', () => {
  const group = ledGroup(5)
  group.node(2n).readIndex(CONTEXT)
  exchange(group, ({ to }) => to > 2n)
  assert.deepEqual(group.member(2n).reads, [])
})

void test("a follower's request does not confirm a read of the leader", () => {
  const group = ledGroup(3)
  group.node(1n).readIndex(CONTEXT)
  group.node(2n).readIndex(CONTEXT)
  exchange(group, ({ type }) => type === MessageType.MsgHeartbeat)
  assert.equal(group.member(2n).reads.length, 1)
  assert.deepEqual(group.member(1n).reads, [])
})

void test('a deposed leader confirms no read of its own, and gets no requests from members of the new term', () => {
  const group = ledGroup(3)
  group.node(2n).campaign()
  exchange(group, ({ from, to }) => from === 1n || to === 1n)
  group.node(2n).propose(Uint8Array.of(7))
  group.settle()
  assert.equal(group.node(1n).basicStatus().raftState, 'leader')
  for (const id of [1n, 3n]) group.node(id).readIndex(CONTEXT)
  exchange(group)
  assert.deepEqual(group.member(1n).reads, [])
  assert.deepEqual(group.member(3n).reads, [
    { index: group.node(2n).raft.log.committed, requestCtx: CONTEXT },
  ])
})

void test('followers do not respond to a new commit index', () => {
  const group = ledGroup(3)
  group.node(1n).propose(Uint8Array.of(7))
  assert.deepEqual(exchange(group), ['MsgApp', 'MsgApp', 'MsgAppResp', 'MsgAppResp', 'MsgApp', 'MsgApp'])
  for (const { applied } of group.members.values()) assert.deepEqual(applied.at(-1)?.data, Uint8Array.of(7))
})

void test('a lost acknowledgement is made up for after the next heartbeat', () => {
  const group = ledGroup(3)
  const leader = group.node(1n)
  leader.propose(Uint8Array.of(7))
  exchange(group, ({ type, from }) => type === MessageType.MsgAppResp && from === 3n)
  const match = (): number | undefined => leader.status().progress.get(3n)?.match
  assert.equal(match(), leader.raft.log.lastIndex - 1)
  leader.tick()
  exchange(group)
  assert.equal(match(), leader.raft.log.lastIndex)
})

void test('only a voter in the same term that completes a quorum confirms a leader, after its first commit', () => {
  const group = ledGroup(3)
  const leader = group.node(1n)
  const { term } = leader.raft
  assert.deepEqual(
    [1n, 2n, 9n].map((id) => leader.isConfirmedBy(id, term)),
    [false, true, false],
  )
  assert.ok(!leader.isConfirmedBy(2n, term + 1))
  assert.ok(!group.node(3n).isConfirmedBy(2n, term))
  assert.ok(!ledGroup(5).node(1n).isConfirmedBy(2n, term))
  group.isLost = ({ type }) => type === MessageType.MsgAppResp
  assert.equal(group.elect(2n).raft.raftState, 'leader')
  assert.ok(!group.node(2n).isConfirmedBy(3n, term + 1))
})
