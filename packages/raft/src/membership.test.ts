import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Membership } from './membership.ts'
import { ConfChangeType, type ConfState, emptyConfState } from './messages.ts'

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode, ConfChangeUpdateNode } =
  ConfChangeType
const of = (state: Partial<ConfState>): Membership => Membership.of({ ...emptyConfState(), ...state })

for (const [name, type, nodeId, voters, learners] of [
  ['adds a voter', ConfChangeAddNode, 3n, [2n, 3n, 10n], [5n]],
  ['adds a voter only once', ConfChangeAddNode, 2n, [2n, 10n], [5n]],
  ['promotes a learner', ConfChangeAddNode, 5n, [2n, 5n, 10n], []],
  ['adds a learner', ConfChangeAddLearnerNode, 1n, [2n, 10n], [1n, 5n]],
  ['demotes a voter', ConfChangeAddLearnerNode, 10n, [2n], [5n, 10n]],
  ['removes a voter', ConfChangeRemoveNode, 2n, [10n], [5n]],
  ['removes a learner', ConfChangeRemoveNode, 5n, [2n, 10n], []],
  ['that removes a stranger has no effect', ConfChangeRemoveNode, 7n, [2n, 10n], [5n]],
  ['that updates a member has no effect', ConfChangeUpdateNode, 2n, [2n, 10n], [5n]],
  ['for ID 0 has no effect', ConfChangeAddNode, 0n, [2n, 10n], [5n]],
] as const)
  void test(`a change ${name}`, () => {
    const before = of({ voters: [10n, 2n], learners: [5n] })
    assert.deepEqual(before.after({ type, nodeId }).toConfState(), { ...emptyConfState(), voters, learners })
    assert.deepEqual(before.ids, [2n, 5n, 10n])
  })

void test('a quorum is more than half of the voters, whatever the learners say', () => {
  for (const [count, quorum] of [1, 2, 2, 3, 3].entries()) {
    const membership = of({ voters: [1n, 2n, 3n, 4n, 5n].slice(0, count + 1), learners: [9n] })
    assert.equal(
      membership.isQuorum((id) => id <= quorum),
      true,
    )
    assert.equal(
      membership.isQuorum((id) => id < quorum || id === 9n),
      false,
    )
  }
  assert.equal(
    of({}).isQuorum(() => true),
    false,
  )
})

const one = of({ voters: [1n] })
for (const [name, action, message] of [
  ['outgoing voters', () => of({ voters: [1n], votersOutgoing: [2n] }), /joint/],
  ['future learners', () => of({ voters: [1n], learnersNext: [2n] }), /joint/],
  ['an automatic transition', () => of({ voters: [1n], autoLeave: true }), /joint/],
  ['only learners', () => of({ learners: [1n] }), /no voter/],
  ['a voter that is a learner', () => of({ voters: [1n], learners: [1n] }), /also a learner/],
  ['its last voter demoted', () => one.after({ type: ConfChangeAddLearnerNode, nodeId: 1n }), /no voter/],
  ['an unknown change', () => one.after({ type: 9 as ConfChangeType, nodeId: 2n }), /unknown type 9/],
] as const)
  void test(`a membership with ${name} is refused`, () =>
    assert.throws(action, { name: 'InvariantError', message }))
