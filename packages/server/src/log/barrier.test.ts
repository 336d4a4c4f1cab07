import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BackendError } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import { createBarrier, silentLogger } from './index.ts'

void test('a corrupt database ends the request, but is no internal error', () => {
  const metrics = { internalErrors: 0 }
  let isEnded = false
  const barrier = createBarrier({ logger: silentLogger, clock: systemClock, metrics })
  barrier.fail(new BackendError('corruptFile', 'db is corrupt'), () => (isEnded = true))
  assert.deepEqual([isEnded, metrics.internalErrors], [true, 0])
})
