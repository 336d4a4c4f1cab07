import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { systemClock } from '@etcd-ts/platform'
import { openLmdbBackend } from './store.ts'
import { capacityOf, chooseMapBytes, largestGap } from './map.ts'

const GIB = 2 ** 30

void test('a kernel with addresses of 39 bits leaves room for a full database and its copy', () => {
  const freeBytes = largestGap(
    [
      '00400000-05a00000 r-xp 00000000 b3:02 1 /usr/bin/node',
      '3ff0000000-3ff0040000 rw-p 00000000 00:00 0 ',
      '7f80000000-7fa0000000 rw-p 00000000 00:00 0 ',
      '7fe0000000-7fe0021000 rw-p 00000000 00:00 0                          [stack]',
      'ffffffffff600000-ffffffffff601000 --xp 00000000 00:00 0              [vsyscall]',
    ].join('\n'),
  )
  assert.equal(freeBytes, 0x3f_f000_0000 - 0x5a0_0000)
  const needs = { fileBytes: 0, wantedBytes: 64 * GIB, leavesRoomForCopy: true }
  const mapBytes = chooseMapBytes('db', needs, freeBytes)
  assert.ok(capacityOf(mapBytes) >= 64 * GIB && 2 * mapBytes < freeBytes)
})

void test('a file that is larger than the free address space is rejected', () => {
  const needs = { fileBytes: 4 * GIB, wantedBytes: 2 * GIB, leavesRoomForCopy: true }
  assert.throws(() => chooseMapBytes('db', needs, 4 * GIB), {
    reason: 'noAddressSpace',
    message: /ulimit -v/,
  })
  assert.ok(chooseMapBytes('db', needs, 5 * GIB) > 4 * GIB)
})

void test(
  'a process opens more files than maps of 1 TiB would fit',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'etcd-ts-maps-'))
    t.after(() => rmSync(folder, { recursive: true }))
    const options = {
      clock: systemClock,
      isSynced: false,
      quotaBytes: 2 * GIB,
      onWriteFailed: assert.ifError,
    }
    const backends = Array.from({ length: 130 }, (_, i) =>
      openLmdbBackend({ ...options, path: join(folder, `${i}`) }),
    )
    const capacities = backends.map((backend) => backend.capacity())
    await Promise.all(backends.map((backend) => backend.close()))
    assert.ok(Math.min(...capacities) >= 2 * GIB)
  },
)
