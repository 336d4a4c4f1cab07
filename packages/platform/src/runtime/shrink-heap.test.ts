import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { shrinkHeap } from './shrink-heap.ts'

void test('garbage has been collected when shrinkHeap returns', async () => {
  const garbage = new WeakRef({})
  await nextTurn()
  assert.ok(shrinkHeap())
  assert.equal(garbage.deref(), undefined)
})

void test('pauses take a fiftieth of the time, however often they are requested', () => {
  const pauseMs = 1000
  let nowMs = 1e9
  const endMs = nowMs + 300 * pauseMs
  const clock = { monotonicMs: () => (nowMs += pauseMs) }
  let pauses = 0
  while (clock.monotonicMs() < endMs) if (shrinkHeap(clock)) pauses++
  // Two of them are the burst.
  assert.equal(pauses, 300 / 50 + 2)
})
