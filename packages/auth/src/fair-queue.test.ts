import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FairQueue } from './fair-queue.ts'

void test('the queues stay bounded with many addresses, and accept jobs again afterwards', async () => {
  const fairQueue = new FairQueue()
  const run = (address: string, work: () => unknown = () => true): Promise<unknown> =>
    fairQueue.run({ address, isWaiting: () => true }, work).catch(() => false)
  let release = (): void => undefined
  const first = run('first', () => new Promise<void>((resolve) => (release = resolve)))
  const crowd = Array.from({ length: 5000 }, (_, i) => run(`crowd ${i % 20}`))
  const newcomer = run('newcomer')
  const others = Array.from({ length: 5000 }, (_, i) => run(`other ${i}`))
  release()
  await first
  assert.equal(await newcomer, true)
  const served = (await Promise.all([...crowd, ...others])).filter((wasServed) => wasServed).length
  assert.ok(served > 2048 && served <= 4096, `${served}`)
  assert.deepEqual(await Promise.all([run('a'), run('a'), run('a')]), [true, true, true])
})
