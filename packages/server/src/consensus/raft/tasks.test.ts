import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimClock } from '@etcd-ts/testkit'
import { Tasks } from './tasks.ts'

void test('periodic work runs at multiples of its interval, whenever it was added, until the member stops', async () => {
  const clock = new SimClock()
  const tasks = new Tasks(clock, assert.ifError)
  const startMs = clock.monotonicMs()
  const calls: string[] = []
  const note = (name: string) => () => void calls.push(`${name} ${clock.monotonicMs() - startMs}`)
  tasks.every(100, note('tick'))
  await clock.advance(130)
  tasks.every(200, note('sweep'))
  await clock.advance(300)
  tasks.stop()
  await clock.advance(1000)
  assert.deepEqual(calls, ['tick 100', 'tick 200', 'sweep 200', 'tick 300', 'tick 400', 'sweep 400'])
})
