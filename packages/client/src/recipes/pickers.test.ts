import assert from 'node:assert/strict'
import { test } from 'node:test'
import { leastLoaded, type Picker, weighted } from './pickers.ts'

function fourPicks(pick: Picker<unknown>, values: Record<string, unknown>): string {
  const metadata = { revision: 1, created: 1, version: 1, lease: 0n }
  const entries = Object.entries(values).map(([key, value]) => ({ key, value, ...metadata }))
  return Array.from({ length: 4 }, () => pick(entries).key).join('')
}

for (const bad of [undefined, 'heavy', Infinity]) {
  void test(`a weight or load of ${bad} does not affect the other instances`, () => {
    const pick = weighted((value) => value as number)
    assert.equal(fourPicks(pick, { x: bad, a: 1, b: 1 }), 'abab')
    assert.equal(fourPicks(pick, { a: 1, b: 1 }), 'abab')
    assert.equal(fourPicks(pick, { x: bad, y: 0 }), 'xyxy')
    const least = leastLoaded((value) => value as number)
    assert.equal(fourPicks(least, { x: bad, a: 2, b: 1 }), 'bbbb')
  })
}
