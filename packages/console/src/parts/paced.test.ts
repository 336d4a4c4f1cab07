import assert from 'node:assert/strict'
import { test } from 'node:test'
import { paced } from './paced.ts'

test('what is asked for often is read at once, and once more after the last time', async () => {
  let asked = 0
  const seen: number[] = []
  await new Promise<void>((resolve) => {
    const ask = paced(async () => {
      seen.push(asked)
      await Promise.resolve()
      if (seen.length === 2) resolve()
    })
    while (asked < 1000) {
      asked++
      ask()
    }
  })
  assert.deepEqual(seen, [1, 1000])
})
