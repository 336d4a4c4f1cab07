import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DefragPolicy } from './defrag-policy.ts'

const MIB = 1024 * 1024

/** The first second of a day at which a run is due, for a file that never shrinks. Sizes are in MiB. */
function dueSecond(fileMib: number, inUseMib: (second: number) => number): number | undefined {
  const policy = new DefragPolicy()
  let fileBytes = fileMib * MIB
  for (let second = 0; second < 24 * 3600; second++) {
    const inUseBytes = inUseMib(second) * MIB
    fileBytes = Math.max(fileBytes, inUseBytes)
    const sizes = { limitBytes: 8192 * MIB, inUseBytes, fileBytes, reclaimableBytes: fileBytes - inUseBytes }
    if (policy.isDue(sizes)) return second
  }
  return undefined
}

void test('a large gain in an idle store is taken after 30 seconds', () =>
  assert.equal(
    dueSecond(1000, () => 500),
    30,
  ))

void test('a small gain is not taken, be it relative or absolute', () => {
  assert.equal(
    dueSecond(1000, () => 700),
    undefined,
  )
  assert.equal(
    dueSecond(30, () => 1),
    undefined,
  )
})

for (const period of [10, 300, 3600])
  void test(`a steady load that is compacted every ${period} s reuses its space`, () =>
    assert.equal(
      dueSecond(0, (second) => 5 + (1000 * (second % period)) / period),
      undefined,
    ))

void test('space that a steady load never reuses is given back within the hour', () =>
  assert.ok(dueSecond(2000, (second) => 5 + (second % 300))! <= 3600))

void test('no run starts whose copy would make too many writes wait', () =>
  assert.equal(
    dueSecond(8000, (second) => 2000 + 20 * (second % 10)),
    undefined,
  ))
