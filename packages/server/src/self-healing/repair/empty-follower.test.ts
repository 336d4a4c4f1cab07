import assert from 'node:assert/strict'
import { test } from 'node:test'
import { raftpb } from '@etcd-ts/api'
import { type Message, MessageType, newMessage } from '@etcd-ts/raft'
import { EmptyFollower } from './empty-follower.ts'

void test('a member under repair grants no vote, acknowledges no entry and confirms no read', () => {
  const sent: Message[] = []
  const send = (message: Message): void => void sent.push(message)
  const follower = new EmptyFollower({
    memberId: 1n,
    term: 2,
    voters: () => [2n, 3n].map((id) => ({ id, connectedMs: 0 })),
    send,
    snapshotIndex: 0,
    onEntries() {},
  })
  for (const type of Object.values(MessageType))
    for (const index of [0, 5])
      follower.receive({
        ...newMessage(type, 1n),
        from: 2n,
        term: 3,
        index,
        commit: index,
        context: Uint8Array.of(1),
      })
  assert.deepEqual(
    sent.map(({ type, reject, context }) => [type, reject, context]),
    [
      [MessageType.MsgAppResp, true, undefined],
      [MessageType.MsgHeartbeatResp, false, undefined],
      [MessageType.MsgTransferLeader, false, undefined],
    ],
  )
})

void test("it takes the leader's entries up to its snapshot, and acknowledges no later one", () => {
  const sent: Message[] = []
  let kept: readonly number[] = []
  const follower = new EmptyFollower({
    memberId: 1n,
    term: 2,
    snapshotIndex: 5,
    voters: () => [2n, 3n].map((id) => ({ id, connectedMs: 0 })),
    send: (message) => sent.push(message),
    onEntries: (entries) => (kept = entries.map(({ index }) => index)),
  })
  for (const index of [0, 1, 9, 4]) {
    const entries = [1, 2, 3].map((i) => raftpb.Entry.create({ index: index + i, term: 2 }))
    follower.receive({ ...newMessage(MessageType.MsgApp, 1n), from: 2n, term: 2, index, entries })
  }
  assert.deepEqual(
    sent.map(({ index, reject, rejectHint }) => (reject ? -rejectHint : index)),
    [3, 4, -4],
  )
  assert.deepEqual(kept, [1, 2, 3, 4, 5])
})
