import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import {
  EntryType,
  type Message,
  MessageType,
  RaftLog,
  emptyConfState,
  newEntry,
  newMessage,
} from '@etcd-ts/raft'
import { SeededRandom, SimClock } from '@etcd-ts/testkit'
import { silentLimitLog } from '../../common/log/testing/silent-limit-log.ts'
import { newRaft } from './new-raft.ts'
import { ForwardedProposals, LostProposals, ProposalQueue } from './proposal-queue.ts'
import { Proposals } from './proposals.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

function proposal(bytes: number): Message {
  const message = newMessage(MessageType.MsgProp, 1n)
  message.entries = [newEntry(EntryType.EntryNormal, Buffer.alloc(bytes))]
  return message
}

void test('proposals of other members wait for the next leader, but not for longer than the request timeout', async () => {
  const clock = new SimClock()
  const forwarded = new ForwardedProposals(clock, 2000)
  const [first, second] = [proposal(1), proposal(2)]
  forwarded.hold(first, 0)
  await clock.advance(2000)
  forwarded.hold(second, 0)
  assert.deepEqual(forwarded.take(false), [first, second])
  assert.ok(forwarded.isEmpty)
  forwarded.hold(first, 0)
  await clock.advance(2001)
  forwarded.hold(second, 0)
  assert.deepEqual(forwarded.take(false), [second])
  assert.ok(forwarded.isEmpty)
})

void test('a pause counts towards the age of a proposal, unless the member still leads', () => {
  const forwarded = new ForwardedProposals(new SimClock(), 2000)
  for (const isLeader of [false, true]) {
    for (const pausedMs of [2000, 2001]) forwarded.hold(proposal(1), pausedMs)
    assert.equal(forwarded.take(isLeader).length, isLeader ? 2 : 1)
  }
})

void test('the proposals that wait are bounded in bytes, and room comes back', () => {
  const forwarded = new ForwardedProposals(new SimClock(), 1000)
  const half = proposal(32 * 1024 * 1024)
  for (const message of [half, half, proposal(1)]) forwarded.hold(message, 0)
  assert.equal(forwarded.take(false).length, 2)
  forwarded.hold(half, 0)
  assert.equal(forwarded.take(false).length, 1)
})

void test('a proposal that waits for a leader stays queued when an earlier one is cancelled', () => {
  const raft = newRaft({
    memberId: 1n,
    electionTicks: 10,
    config: { preVote: true, electionTimeoutMs: 1000 },
    hardState: { term: 0, vote: 0n, commit: 0 },
    confState: emptyConfState(),
    log: new RaftLog(),
    random: new SeededRandom(1),
  })
  const proposals = new Proposals(failingBarrier, silentLimitLog)
  const queue = new ProposalQueue(raft, proposals, new SimClock(), 1000)
  for (const id of [1, 2]) {
    const data = Uint8Array.of(id)
    proposals.register(
      id,
      { deadlineMs: Infinity, entry: undefined, ended: id === 1, applied() {}, failed() {} },
      data,
    )
    queue.add(id, newEntry(EntryType.EntryNormal, data))
  }
  for (let sweep = 0; sweep < 2; sweep++) queue.dropAbandoned()
  assert.ok(!queue.isEmpty)
})

void test('only proposals lost with the old leader fail at the first entry of the next term', () => {
  const proposals = new Proposals(failingBarrier, silentLimitLog)
  const outcomes = new Map<number, unknown>()
  const register = (id: number): void =>
    proposals.register(
      id,
      {
        deadlineMs: Infinity,
        entry: undefined,
        ended: false,
        applied: (result) => outcomes.set(id, result),
        failed: (error) => outcomes.set(id, error),
      },
      new Uint8Array(1),
    )
  const lost = new LostProposals(proposals)
  for (const id of [1, 2, 3]) register(id)
  lost.replace([1, 2], 5)
  register(4)
  lost.applied(5)
  proposals.resolve(1, 'replicated in time')
  assert.deepEqual([...outcomes], [[1, 'replicated in time']])
  lost.applied(6)
  assert.deepEqual(outcomes.get(2), new ApiError('timeoutDueToLeaderFail'))
  assert.deepEqual([...outcomes.keys()], [1, 2])
})
