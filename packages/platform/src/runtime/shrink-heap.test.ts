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
