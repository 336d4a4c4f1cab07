import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import { InvariantError, type Message, MessageType, newMessage } from './index.ts'
import { type TestMember, bytes, entries, ledByA, snapshotAt } from './testing/cluster.ts'

/** Passes the checks of the server's peer port, but is otherwise nonsense. Its numbers are near the recipient's. */
function hostileMessage(random: SeededRandom, { id, raft }: TestMember): Message {
  const near = (value: number): number =>
    random.chance(0.5) ? value : Math.max(0, value + random.between(-3, 2))
  const anyIndex = (): number => (random.chance(0.03) ? 2 ** 40 : near(raft.log.lastIndex))
  const term = near(raft.term)
  const index = anyIndex()
  const logTerm = near(raft.log.termAt(index) ?? term)
  const terms =
    logTerm > term ? [] : Array.from({ length: random.below(4) }, () => random.between(logTerm, term))
  const log = terms
    .sort((one, other) => one - other)
    .map((one) => `${one}${random.pick(['', ':x', ':+d', ':?e'])}`)
  const snapshot = snapshotAt(
    index,
    logTerm,
    random.pick(['abc', 'ab', 'c', '']),
    random.pick(['', '', 'd', 'a']),
  )
  return {
    ...newMessage(random.pick(Object.values(MessageType)), id),
    from: BigInt(random.between(1, 5)),
    term,
    index,
    logTerm,
    entries: entries(log.join(' '), index + 1),
    commit: anyIndex(),
    reject: random.chance(0.4),
    rejectHint: anyIndex(),
    context: random.pick([undefined, bytes(''), bytes('CampaignTransfer'), bytes('CampaignLeaderGone')]),
    snapshot: random.chance(0.8) ? snapshot : undefined,
  }
}

function run(seed: number): void {
  const random = new SeededRandom(seed)
  const limits = { messageBytes: 20, inflightMessages: 2 }
  const { cluster, a, b, c } = ledByA({ preVote: random.chance(0.5), limits })
  c.campaign().take()
  for (let step = 0; step < 60; step++) {
    const member = random.pick([a, a, b, c])
    const { term, log } = member.raft
    const { committed } = log
    member.isDiskStalled = random.chance(0.3)
    try {
      member.receive(hostileMessage(random, member))
    } catch (error) {
      // A member is right to stop at a snapshot whose membership contradicts itself.
      if (error instanceof InvariantError && error.message.startsWith('the snapshot has')) return
      throw error
    }
    assert.ok(member.raft.term >= term && log.committed >= committed)
    assert.ok(log.applied <= log.committed && log.committed <= log.lastIndex)
    if (random.chance(0.2)) member.tick(random.below(12))
    if (random.chance(0.2)) member.propose('y')
    if (random.chance(0.1)) log.compact(log.applied)
    if (random.chance(0.3)) cluster.deliver()
  }
}

void test('no seed finds a well-formed message that makes a member throw, except an invalid snapshot', async () => {
  for (const seed of seeds({ ci: 1000, local: 300 })) await underSeed(seed, () => run(seed))
})
