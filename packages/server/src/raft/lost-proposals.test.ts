import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { LostProposals } from './lost-proposals.ts'
import { Proposals } from './proposals.ts'

void test('what a dead leader took along fails with the first entry of the next one, and nothing else does', () => {
  const proposals = new Proposals()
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
