import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { callLibcInBackground } from '../libc.ts'

const program = `
  import { collectGarbage, trimAllocator } from '${new URL('./release-memory.js', import.meta.url).href}'
  const alive = setInterval(() => undefined, 1000)
  // The few buffers that are kept lie among the others, so that freeing those does not shrink the heap.
  let buffers = Array.from({ length: 2000 }, () => Buffer.alloc(64 * 1024, 1))
  await collectGarbage()
  const peak = process.memoryUsage.rss()
  buffers = buffers.filter((_, i) => i % 100 === 99)
  do {
    await collectGarbage()
    await trimAllocator()
  } while (process.platform === 'linux' && process.memoryUsage.rss() > peak - 64 * 2 ** 20)
  clearInterval(alive)
  console.log(buffers.length)
`

void test('the memory of dead buffers returns to the system, without a warning', async ({ signal }) => {
  const output = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], {
    signal,
    timeout: 60_000,
  })
  assert.deepEqual({ ...output }, { stdout: '20\n', stderr: '' })
})

void test('calling a function that the C library lacks is an ordinary error', async () => {
  await assert.rejects(callLibcInBackground('malloc_trim_of_another_libc', 0n))
})
