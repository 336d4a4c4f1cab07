import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DefragPolicy } from './defrag-policy.ts'

const MIB = 1024 * 1024

/** The seconds of a day at which a defragmentation runs. Sizes are in MiB. */
function runs(fileMib: number, inUseMib: (second: number) => number): number[] {
  const policy = new DefragPolicy()
  const seconds = []
  let fileBytes = fileMib * MIB
  for (let second = 0; second < 24 * 3600; second++) {
    const inUseBytes = inUseMib(second) * MIB
    fileBytes = Math.max(fileBytes, inUseBytes)
    const sizes = { limitBytes: 8192 * MIB, inUseBytes, fileBytes, reclaimableBytes: fileBytes - inUseBytes }
    if (!policy.isDue(sizes)) continue
    policy.ran()
    seconds.push(second)
    fileBytes = inUseBytes
  }
  return seconds
}

for (const { name, fileMib, inUseMib, expected } of [
  { name: 'a large gain is taken after 30 seconds', fileMib: 1000, inUseMib: 500, expected: [30] },
  { name: 'a small share of the file is no gain', fileMib: 1000, inUseMib: 700, expected: [] },
  { name: 'a few megabytes are no gain', fileMib: 30, inUseMib: 1, expected: [] },
])
  void test(name, () =>
    assert.deepEqual(
      runs(fileMib, () => inUseMib),
      expected,
    ),
  )

for (const { period, count } of [
  { period: 10, count: 0 },
  { period: 300, count: 0 },
  { period: 3600, count: 1 },
])
  void test(`a steady load that is compacted every ${period} s causes ${count} runs`, () =>
    assert.equal(runs(0, (second) => 5 + (1000 * (second % period)) / period).length, count))

void test('space that a steady load never reuses is given back', () =>
  assert.equal(runs(2000, (second) => 5 + (second % 300)).length, 1))

void test('no run starts whose copy would make too many writes wait', () =>
  assert.deepEqual(
    runs(8000, (second) => 2000 + 20 * (second % 10)),
    [],
  ))

void test('the writes that filled the store do not delay the run after a compaction', () => {
  const policy = new DefragPolicy()
  const isDue = (fileMib: number, inUseMib: number): boolean =>
    policy.isDue({
      limitBytes: 1024 * MIB,
      inUseBytes: inUseMib * MIB,
      fileBytes: fileMib * MIB,
      reclaimableBytes: (fileMib - inUseMib) * MIB,
    })
  for (let mib = 0; mib <= 1000; mib += 20) assert.ok(!isDue(1.6 * mib, mib))
  assert.equal(Array.from({ length: 600 }, () => isDue(1600, 500)).indexOf(true), 30)
})
