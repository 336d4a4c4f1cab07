import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Turns } from './turns.ts'

void test('many addresses cannot make the queues grow without bound, and all get their turn afterwards', async () => {
  const turns = new Turns()
  const take = (address: string, work: () => unknown = () => true): Promise<unknown> =>
    turns.take({ address, isWaiting: () => true }, work).catch(() => false)
  let release = (): void => undefined
  const first = take('first', () => new Promise<void>((resolve) => (release = resolve)))
  const crowd = Array.from({ length: 5000 }, (_, i) => take(`crowd ${i % 20}`))
  const newcomer = take('newcomer')
  const others = Array.from({ length: 5000 }, (_, i) => take(`other ${i}`))
  release()
  await first
  assert.equal(await newcomer, true)
  const served = (await Promise.all([...crowd, ...others])).filter((wasServed) => wasServed).length
  assert.ok(served > 2048 && served <= 4096, `${served}`)
  assert.deepEqual(await Promise.all([take('a'), take('a'), take('a')]), [true, true, true])
})
