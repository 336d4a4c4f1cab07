import assert from 'node:assert/strict'
import test from 'node:test'
import { GCProfiler } from 'node:v8'
import { allocateShortLived, collectShortLivedBuffers } from './short-lived-buffers.ts'

void test('large buffers are collected sooner than V8 would collect them', () => {
  collectShortLivedBuffers()
  const profiler = new GCProfiler()
  profiler.start()
  for (let i = 0; i < 140; i++) assert.equal(allocateShortLived(1 << 20).length, 1 << 20)
  const scavenges = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge')
  assert.ok(scavenges.length >= 10, `${scavenges.length} collections`)
})
