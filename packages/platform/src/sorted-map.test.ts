import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SortedMap } from './sorted-map.ts'

const evens = Array.from({ length: 700 }, (_, i) => 2 * i)
/** Keys before, on and after the boundaries of the map and its leaves. */
const bounds = [-1, 0, 1, 253, 254, 255, 256, 257, 512, 700, 1397, 1398, 1399]

for (const { name, order } of [
  { name: 'full leaves', order: evens },
  { name: 'leaves that are half full', order: evens.toReversed() },
])
  void test(`a range of keys is deleted, and a copy keeps them: ${name}`, () => {
    for (const from of bounds) {
      for (const to of [...bounds, undefined]) {
        const map = new SortedMap<number, string>((a, b) => a - b)
        for (const key of order) map.set(key, String(key))
        const copy = map.copy()
        map.deleteRange(from, to)
        const left = evens.filter((key) => key < from || key >= (to ?? Infinity))
        assert.deepEqual(
          [[...map.entries()], map.size, map.firstKey, map.lastKey],
          [left.map((key) => [key, String(key)]), left.length, left[0], left.at(-1)],
          `from ${from} to ${to}`,
        )
        map.set(255, 'new')
        assert.deepEqual([...copy.keyRuns()].flat(), evens)
      }
    }
  })

void test('a change of a copy leaves the map as it is', () => {
  const map = new SortedMap<number, string>((a, b) => a - b)
  for (const key of [1, 2]) map.set(key, 'old')
  const copy = map.copy()
  assert.deepEqual([copy.set(1, 'new'), copy.delete(2), copy.set(3, 'new')], ['old', 'old', undefined])
  assert.deepEqual([map.get(1), map.get(2), map.get(3)], ['old', 'old', undefined])
})
