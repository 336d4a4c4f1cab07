import assert from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock } from '@etcd-ts/platform'
import { UniqueTimes } from './wall-time.ts'

void test('no two times are the same, and none is ahead of the clock', () => {
  let wallMs = 1_700_000_000_123
  let monotonicMs = 0.25
  const times = new UniqueTimes({ ...systemClock, wallMs: () => wallMs, monotonicMs: () => monotonicMs })
  assert.equal(times.nextNs(), 1_700_000_000_122_225_000n)
  assert.equal(times.nextNs(), 1_700_000_000_122_225_001n)
  monotonicMs = 7.125
  assert.equal(times.nextNs(), 1_700_000_000_122_225_002n)
  wallMs += 1
  assert.equal(times.nextNs(), 1_700_000_000_123_112_500n)
})

void test('a wall clock that is set back is followed', () => {
  let wallMs = 2000
  const times = new UniqueTimes({ ...systemClock, wallMs: () => wallMs, monotonicMs: () => 0 })
  times.nextNs()
  wallMs = 1000
  assert.equal(times.nextNs(), 999_000_000n)
})
