import assert from 'node:assert/strict'
import { test } from 'node:test'
import { throttled } from './throttled.ts'

test('repeated requests cause one immediate read and one trailing read', async () => {
  let asked = 0
  const seen: number[] = []
  await new Promise<void>((resolve) => {
    const request = throttled(async () => {
      seen.push(asked)
      await Promise.resolve()
      if (seen.length === 2) resolve()
    })
    while (asked < 1000) {
      asked++
      request()
    }
  })
  assert.deepEqual(seen, [1, 1000])
})
