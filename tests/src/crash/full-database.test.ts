// LMDB on a file system that is full at every commit. A commit that failed must leave no trace when it is repeated.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkPages, openLmdbBackend } from '@etcd-ts/backend'
import { type RetryWhileFull, isDiskFull, systemClock } from '@etcd-ts/platform'
import { SeededRandom, count, firstSeed } from '@etcd-ts/testkit'
import { MIB, SmallDisk } from './small-disk.ts'

void test(`commits that find no room, or room for a part, succeed once there is more (seed ${firstSeed})`, async (t) => {
  const disk = SmallDisk.mount(t, 'tmpfs', 24 * MIB)
  if (disk === undefined) return
  const random = new SeededRandom(firstSeed)
  const path = join(disk.path, 'db')
  let failures = 0
  const retryWhileFull: RetryWhileFull = async (write) => {
    try {
      return await write()
    } catch (error) {
      if (!isDiskFull(error)) throw error
      failures++
      disk.free()
      return write()
    }
  }
  const backend = openLmdbBackend({ path, clock: systemClock, retryWhileFull, onWriteFailed: assert.ifError })
  const model = new Map<string, Buffer>()
  for (let commit = 0; commit < count({ ci: 12, local: 6 }); commit++) {
    disk.fill(commit % 2 === 0 ? 0 : 8192)
    // lmdb-js starts to write early if there are more than a thousand rows.
    for (let rows = random.pick([50, 1500]); rows > 0; rows--) {
      const key = `key ${random.below(3000)}`
      const value = Buffer.alloc(random.chance(0.02) ? 20_000 : 200, commit)
      backend.put('key', Buffer.from(key), value)
      model.set(key, value)
    }
    await backend.commit()
  }
  const rows = backend
    .range('key')
    .map(([key, value]) => [Buffer.from(key).toString(), Buffer.from(value)] as const)
  await backend.close()
  assert.ok(failures > 0)
  assert.deepEqual(new Map(rows), model)
  checkPages(path)
})
