import assert from 'node:assert/strict'
import { test } from 'node:test'
import { InvariantError, MessageType, newMessage } from '@etcd-ts/raft'
import { assertDurable } from './assert-durable.ts'

const { MsgApp, MsgAppResp, MsgHeartbeat, MsgVote, MsgVoteResp } = MessageType

// Member 1 sends to member 2. Its WAL has synced term 5, `vote` and entry 10.
for (const { name, isAllowed, vote = 0n, term = 5, currentTerm = term, ...fields } of [
  { name: 'a vote request after its own vote', type: MsgVote, vote: 1n, isAllowed: true },
  { name: 'a vote request before its own vote', type: MsgVote, isAllowed: false },
  { name: 'an append of an unsynced term', type: MsgApp, vote: 1n, term: 6, isAllowed: false },
  { name: 'a heartbeat of an unsynced term', type: MsgHeartbeat, vote: 1n, term: 6, isAllowed: false },
  { name: 'a synced vote', type: MsgVoteResp, vote: 2n, isAllowed: true },
  { name: 'a second vote', type: MsgVoteResp, vote: 3n, isAllowed: false },
  { name: 'a vote of a past term', type: MsgVoteResp, term: 4, isAllowed: true },
  { name: 'a rejected vote', type: MsgVoteResp, reject: true, isAllowed: true },
  { name: 'an ack of a synced entry', type: MsgAppResp, index: 10, isAllowed: true },
  { name: 'an ack of an unsynced entry', type: MsgAppResp, index: 11, isAllowed: false },
  { name: 'an ack in an unsynced term', type: MsgAppResp, index: 10, term: 6, isAllowed: false },
  { name: 'an ack of a replaced entry', type: MsgAppResp, index: 11, currentTerm: 6, isAllowed: true },
  { name: 'a rejected append', type: MsgAppResp, index: 11, reject: true, isAllowed: true },
]) {
  void test(`a member ${isAllowed ? 'may' : 'must not'} send ${name}`, () => {
    const message = Object.assign(newMessage(fields.type, 2n), { from: 1n, term }, fields)
    const wal = { durableState: { term: 5, vote, commit: 0 }, durableIndex: 10 }
    if (isAllowed) assertDurable(message, wal, currentTerm)
    else assert.throws(() => assertDurable(message, wal, currentTerm), InvariantError)
  })
}
