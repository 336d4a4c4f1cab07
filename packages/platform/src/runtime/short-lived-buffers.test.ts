import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import test from 'node:test'

// In a process of its own, because the garbage of other tests would start further collections.
const script = `
  import { GCProfiler } from 'node:v8'
  import { allocateShortLived, collectShortLivedBuffers } from '${new URL('./short-lived-buffers.js', import.meta.url).href}'
  collectShortLivedBuffers()
  const profiler = new GCProfiler()
  profiler.start()
  for (let i = 0; i < 140; i++) if (allocateShortLived(1 << 20).length !== 1 << 20) process.exit(1)
  console.log(String(profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge').length))`

void test('large buffers are collected sooner than V8 would collect them', () => {
  const scavenges = Number(execFileSync(process.execPath, ['--input-type=module', '--eval', script]))
  assert.ok(scavenges >= 10, `${scavenges} collections`)
})
