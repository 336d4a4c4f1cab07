import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Member } from '@etcd-ts/client/web'
import type { MemberView } from './member-views.ts'
import { type MemberChange, type Quorum, majoritySiteAfter, quorumAfter } from './quorum.ts'

const [a, b, c, learner] = [1n, 2n, 3n, 4n].map((id): Member => ({
  id,
  name: `m${id}`,
  peerUrls: [],
  clientUrls: [],
  isLearner: id === 4n,
})) as [Member, Member, Member, Member]

const cases: readonly (readonly [string, MemberChange, readonly bigint[], Quorum])[] = [
  ['a fourth voter adds no fault tolerance', { adds: 'voter' }, [], { voters: 4, needed: 3, spare: 0 }],
  ['a learner changes nothing', { adds: 'learner' }, [], { voters: 3, needed: 2, spare: 1 }],
  ['of three, two remain', { removes: c }, [], { voters: 2, needed: 2, spare: 0 }],
  ['the one that is away goes', { removes: c }, [3n], { voters: 2, needed: 2, spare: 0 }],
  ['another one goes than the one that is away', { removes: b }, [3n], { voters: 2, needed: 2, spare: -1 }],
  ['a learner goes', { removes: learner }, [], { voters: 3, needed: 2, spare: 1 }],
  ['a learner gets its vote', { promotes: learner }, [], { voters: 4, needed: 3, spare: 1 }],
]

for (const [name, change, away, votes] of cases) {
  test(name, () => {
    const members = [a, b, c, learner].map((member) => {
      return { ...member, state: away.includes(member.id) ? 'down' : 'follower' } as const
    })
    assert.deepEqual(quorumAfter(members, change), votes)
  })
}

void test('a new voter without a site may give either of two equal sites a majority', () => {
  const members = ['A', 'A', 'B', 'B'].map((site) => ({ site, isLearner: false }) as MemberView)
  assert.equal(majoritySiteAfter(members, { adds: 'voter', site: '' }), 'A')
  assert.equal(majoritySiteAfter(members, { adds: 'voter', site: 'C' }), undefined)
})
