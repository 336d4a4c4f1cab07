import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Observations } from './observations.ts'

test('a watcher that never recovers, and a lease that only one side has lost, count in the result', () => {
  const seen = new Observations()
  for (const atMs of [0, 1100, 1700, 1900]) seen.add('wrote', '', atMs)
  for (const atMs of [1200, 1500, 1800]) seen.add('event', 'served', atMs)
  seen.add('event', 'starved', 900)
  for (const atMs of [500, 1600]) seen.add('failed', 'timeout', atMs)
  for (const key of ['kept', 'expired', 'given up']) seen.add('leased', key, 0)
  seen.add('lost', 'given up', 1500)
  assert.deepEqual(seen.result({ fromMs: 1000, toMs: 2000 }, ['kept', 'given up']), {
    writeGapMs: 600,
    watchGapMs: 1000,
    failures: { timeout: 1 },
    lostLeases: 2,
  })
})
