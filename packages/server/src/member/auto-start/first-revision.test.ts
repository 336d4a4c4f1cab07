import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstRevisionAfter } from './first-revision.ts'

for (const year of [1970, 2027, 2080, 2300]) {
  void test(`a later restore of one backup starts at a higher revision, with a clock in ${year}`, () => {
    // Each backup is from the cluster that the previous round has restored.
    for (let round = 0, backup = 7; round < 100; round++) {
      const nowMs = Date.UTC(year, 5) + round * 60_000
      const [first, second] = [firstRevisionAfter(backup, nowMs), firstRevisionAfter(backup, nowMs + 2000)]
      assert.ok(first >= backup + 1e9 && second < 1e14)
      assert.equal(second, first + 100_000)
      backup = second + 1000
    }
  })
}
