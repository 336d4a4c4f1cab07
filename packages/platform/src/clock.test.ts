import assert from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock } from './clock.ts'

const THOUSAND_HOURS_MS = 1000 * 60 * 60 * 1000

void test('a delay that is too long for a timer of Node does not end at once', async () => {
  const abort = new AbortController()
  const timer = systemClock.setTimer(THOUSAND_HOURS_MS, () => assert.fail('the timer has fired'))
  const sleep = systemClock.sleep(THOUSAND_HOURS_MS, abort.signal)
  await systemClock.sleep(5)
  timer.cancel()
  abort.abort()
  assert.equal(await sleep, false)
})
