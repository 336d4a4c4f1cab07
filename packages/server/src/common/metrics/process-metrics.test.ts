import assert from 'node:assert/strict'
import { test } from 'node:test'
import { processMetrics } from './process-metrics.ts'

void test('the CPU time includes what the process used before the first scrape', async () => {
  const { user, system } = process.cpuUsage()
  const all = await Promise.all(processMetrics().map((metric) => metric.get()))
  const { values } = all.find(({ name }) => name === 'process_cpu_seconds_total')!
  // The moment in which the counters are created is not counted.
  const { value } = values[0]!
  assert.ok(value >= (0.9 * (user + system)) / 1e6, `${value} s of ${user + system} µs`)
})
