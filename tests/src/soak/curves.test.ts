import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type CurveName, type Sample, trendsOf } from './curves.ts'

/** Two hours of one curve. It has no value where `valueAt` returns undefined. */
function samplesOf(curve: CurveName, valueAt: (minute: number) => number | undefined): Sample[] {
  return Array.from({ length: 720 }, (_, i): Sample => {
    const minute = i / 6
    const value = valueAt(minute)
    return {
      minute,
      revision: i,
      failed: 0,
      faults: [],
      series: value === undefined ? {} : { m1: { [curve]: value } },
    }
  })
}

const cases: [
  name: string,
  curve: CurveName,
  valueAt: (minute: number) => number | undefined,
  verdict: string,
][] = [
  ['saw teeth are flat', 'memory', (m) => 100 + 20 * (m % 3), 'flat'],
  ['growth during the warm-up is flat', 'wal', (m) => Math.min(128, 20 * m), 'flat'],
  ['a leak of 1 MiB per minute fails', 'memory', (m) => 100 + (m % 60), 'FAILED'],
  ['a descriptor that leaks at each fault fails', 'descriptors', (m) => 50 + Math.max(0, m - 60), 'FAILED'],
  ['a member that stays down fails', 'database', (m) => (m < 80 ? 30 : undefined), 'FAILED'],
  ['latency that keeps rising fails', 'p99', (m) => 2 * m, 'FAILED'],
  ['a rate that does not recover from a fault fails', 'rate', (m) => (m < 70 ? 200 : 150), 'FAILED'],
  ['an audit log may grow up to its limit', 'audit', (m) => 5 * m, 'bounded'],
  ['an audit log beyond its limit fails', 'audit', (m) => 20 * m, 'FAILED'],
]
for (const [name, curve, valueAt, verdict] of cases) {
  void test(name, () => {
    const verdicts = trendsOf(samplesOf(curve, valueAt), 120).map((trend) => trend.verdict)
    assert.deepEqual(verdicts, [verdict])
  })
}
