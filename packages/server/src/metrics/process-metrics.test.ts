import assert from 'node:assert/strict'
import { test } from 'node:test'
import { processMetrics } from './process-metrics.ts'

void test('the CPU time includes what the process used before the first scrape', async () => {
  const { user, system } = process.cpuUsage()
  const all = await Promise.all(processMetrics().map((metric) => metric.get()))
  const { values } = all.find(({ name }) => name === 'process_cpu_seconds_total')!
  assert.ok(values[0]!.value >= (user + system) / 1e6)
})
