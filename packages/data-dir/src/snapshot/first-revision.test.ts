import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstRevisionAfter, firstRevisionFor } from './first-revision.ts'

for (const year of [1970, 2027, 2080, 2300]) {
  void test(`a later restore of one backup starts at a higher revision, with a clock in ${year}`, () => {
    // Each backup is from the cluster that the previous round has restored.
    for (let round = 0, backup = 7; round < 100; round++) {
      const nowMs = Date.UTC(year, 5) + round * 60_000
      const [first, second] = [firstRevisionAfter(backup, nowMs), firstRevisionAfter(backup, nowMs + 2000)]
      assert.ok(first > Math.max(backup + 1e6, 1e9) && second < 1e14)
      assert.equal(second, first + 100_000)
      backup = second + 1000
    }
  })
}

void test('an old backup that is restored after two restores in a row starts above both', () => {
  const at = (minutes: number): number => Date.UTC(2027, 5) + minutes * 60_000
  const second = firstRevisionAfter(firstRevisionAfter(7, at(0)) + 1000, at(10))
  assert.ok(firstRevisionAfter(7, at(20)) > second + 1e6)
})

void test('another token gives other revisions, below those of the clock', () => {
  const [first, second] = [firstRevisionFor(7, 'first'), firstRevisionFor(7, 'second')]
  assert.ok(Math.abs(first - second) >= 1e9 && Math.min(first, second) > 1e9)
  assert.ok(Math.max(first, second) < firstRevisionAfter(7, Date.UTC(2026, 0)))
})

void test('the clock overtakes a restore of several members within half a day', () => {
  const nowMs = Date.UTC(2027, 0)
  const snapshot = firstRevisionAfter(7, nowMs)
  for (const token of ['first', 'second', 'third'])
    assert.ok(firstRevisionFor(snapshot, token) < firstRevisionAfter(snapshot, nowMs + 12 * 3_600_000))
})
