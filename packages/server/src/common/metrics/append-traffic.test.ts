import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AppendLatency, RequestRate } from './append-traffic.ts'

void test('the rate is that of the newest requests', () => {
  const rate = new RequestRate()
  assert.deepEqual(rate.perSecond(0), { requests: 0, bytes: 0 })
  rate.record(10, 0)
  assert.deepEqual(rate.perSecond(0), { requests: 0, bytes: 0 }, 'one request has no rate')
  for (let i = 1; i <= 1000; i++) rate.record(10, i * 10)
  const { requests, bytes } = rate.perSecond(10_000)
  assert.ok(Math.abs(requests - 100.5) < 0.1, `200 requests within 1990 ms: ${requests}`)
  assert.ok(Math.abs(bytes - requests * 10) < 1e-9)
  assert.equal(rate.count, 1001)
})

void test('after a pause the rate is 0, and starts anew', () => {
  const rate = new RequestRate()
  rate.record(1, 0)
  rate.record(1, 100)
  assert.deepEqual(rate.perSecond(1101), { requests: 0, bytes: 0 })
  rate.record(1, 5000)
  assert.deepEqual(rate.perSecond(5000), { requests: 0, bytes: 0 })
  rate.record(3, 5500)
  assert.deepEqual(rate.perSecond(5500), { requests: 4, bytes: 8 })
})

void test('latencies are summed up', () => {
  const latency = new AppendLatency()
  assert.deepEqual([latency.average, latency.standardDeviation, latency.maximum], [0, 0, 0])
  latency.succeeded(1)
  latency.succeeded(3)
  assert.deepEqual(
    [latency.current, latency.average, latency.standardDeviation, latency.minimum, latency.maximum],
    [3, 2, 1, 1, 3],
  )
})
