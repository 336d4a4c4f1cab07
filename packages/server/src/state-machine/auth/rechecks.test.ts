import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimClock } from '@etcd-ts/testkit'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import { Rechecks } from './rechecks.ts'

void test('watches that are created one after the other share reads that start after them', async () => {
  const clock = new SimClock()
  let reads = 0
  let rechecked = 0
  const loop = { catchUp: async () => void reads++ }
  const rechecks = new Rechecks({ loop, clock, barrier: failingBarrier })
  for (let i = 1; i <= 1000; i++) {
    const readsBefore = reads
    rechecks.add({ recheck: () => void (rechecked += Number(reads > readsBefore)) })
    await clock.advance(0.125)
    if (i <= 5) assert.equal(rechecked, i, 'the first few do not wait')
  }
  await clock.advance(50)
  assert.equal(rechecked, 1000)
  assert.ok(reads <= 30, `${reads} reads`)
})
