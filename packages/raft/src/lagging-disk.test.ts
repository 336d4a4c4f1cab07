/** The rules that keep a member safe when it restarts with less than it knew. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemoryStorage } from './memory-storage.ts'
import {
  type Entry,
  EntryType,
  type Message,
  MessageType,
  emptyConfState,
  newEntry,
  newMessage,
} from './messages.ts'
import type { RawNode } from './raw-node.ts'
import { CalmGroup, type CalmOptions } from './testing/calm-group.ts'

const entry = (index: number, term = 1): Entry => ({
  ...newEntry(EntryType.EntryNormal, undefined),
  index,
  term,
})
const change = (index: number, term = 1): Entry => ({
  ...entry(index, term),
  type: EntryType.EntryConfChange,
})

/** Member 1 of three, in term 1. Its `entries` follow a snapshot at index 1, which is also its commit index. */
function restarted(entries: readonly Entry[], options: CalmOptions = {}): RawNode {
  const storage = new MemoryStorage()
  const confState = { ...emptyConfState(), voters: [1n, 2n, 3n] }
  storage.applySnapshot({ data: undefined, metadata: { index: 1, term: 1, confState } })
  storage.setHardState({ term: 1, vote: 0n, commit: 1 })
  storage.append(entries)
  return new CalmGroup(0).add(1n, options, storage).node
}

function receive(node: RawNode, type: MessageType, fields: Partial<Message>): void {
  node.step({ ...newMessage(type, 1n), from: 2n, term: 1, ...fields })
}

for (const { name, entries, options, term = 1, commit } of [
  { name: 'does not commit a single change', entries: [entry(2), change(3)], commit: 1 },
  {
    name: 'commits all changes but the last',
    entries: [change(2), change(3), entry(4), change(5)],
    commit: 3,
  },
  {
    name: 'adopts the term of the changes that it commits',
    entries: [change(2, 4), change(3, 4)],
    term: 4,
    commit: 2,
  },
  {
    name: 'commits nothing if leaders may append several changes',
    entries: [change(2), change(3)],
    options: { disableConfChangeValidation: true },
    commit: 1,
  },
]) {
  void test(`a restart ${name}`, () => {
    assert.deepEqual(restarted(entries, options).basicStatus().hardState, { term, vote: 0n, commit })
  })
}

void test('a restart does not commit a part of the founding changes', () => {
  const storage = new MemoryStorage()
  storage.append([change(1), change(2)])
  assert.equal(new CalmGroup(0).add(1n, {}, storage).node.raft.log.committed, 0)
})

void test('a member that has received two changes does not campaign before it applies the first', () => {
  const node = restarted([])
  receive(node, MessageType.MsgApp, { index: 1, logTerm: 1, commit: 1, entries: [change(2), change(3)] })
  node.campaign()
  assert.deepEqual([node.raft.raftState, node.raft.log.committed], ['follower', 2])
})

void test('a candidate with all other votes wins only when its own is durable', () => {
  const node = restarted([])
  node.campaign()
  for (const from of [2n, 3n]) receive(node, MessageType.MsgVoteResp, { from, term: 2 })
  assert.equal(node.raft.raftState, 'candidate')
  node.ready()
  node.advance()
  assert.equal(node.raft.raftState, 'leader')
})

for (const { name, term, commit } of [
  { name: "commits a log that ends in the leader's term", term: 1, commit: 2 },
  { name: 'does not commit a log that ends in an earlier term', term: 2, commit: 1 },
]) {
  void test(`a heartbeat ${name}`, () => {
    const node = restarted([entry(2)])
    receive(node, MessageType.MsgHeartbeat, { term, commit: 2 })
    assert.equal(node.raft.log.committed, commit)
  })
}
