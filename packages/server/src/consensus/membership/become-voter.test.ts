import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { silentLogger } from '../../common/log/index.ts'
import { becomeVoter } from './become-voter.ts'
import { SteppingClock } from './testing/stepping-clock.ts'

void test('a learner retries until it is promoted, and a voter requests nothing', async () => {
  let asked = 0
  const parts = {
    diskGuard: { measure: () => undefined, checkRoom: () => undefined },
    memberId: 1n,
    cluster: { isLearner: () => asked < 3 },
    reconfiguration: {
      promote: () => (++asked < 3 ? Promise.reject(new ApiError('learnerNotReady')) : Promise.resolve([])),
    },
    clock: new SteppingClock(),
    logger: silentLogger,
  }
  await becomeVoter(parts, new AbortController().signal)
  assert.equal(asked, 3)
  await becomeVoter(parts, new AbortController().signal)
  assert.equal(asked, 3)
})
