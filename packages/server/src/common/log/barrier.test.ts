import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BackendError } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import { takeInternalErrors } from '@etcd-ts/testkit'
import { createBarrier, silentLogger } from './index.ts'

void test('a corrupt database ends the request, and is an internal error only if nothing has reported it', () => {
  const metrics = { internalErrors: 0 }
  let isEnded = false
  const barrier = createBarrier({ logger: silentLogger, clock: systemClock, metrics })
  const error = new BackendError('corruptFile', 'db is corrupt')
  error.isReported = true
  barrier.fail(error, () => (isEnded = true))
  assert.deepEqual([isEnded, metrics.internalErrors], [true, 0])
  error.isReported = false
  barrier.fail(error, () => undefined)
  assert.deepEqual([takeInternalErrors().length, metrics.internalErrors], [1, 1])
})
