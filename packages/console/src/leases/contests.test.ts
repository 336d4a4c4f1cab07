import assert from 'node:assert/strict'
import { test } from 'node:test'
import { contestNames } from './contests.ts'

test('locks and elections are recognized by their keys', () => {
  const leases = [
    { id: 0x1an, left: 1, granted: 1, keys: ['/jobs/nightly/1a', '/sessions/ada'] },
    { id: 0x2bn, left: 1, granted: 1, keys: ['/jobs/nightly/2b', '/leader/2b', '/a/1a'] },
  ]
  assert.deepEqual(contestNames(leases), ['/jobs/nightly', '/leader'])
})
