import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { SimDisk } from '@etcd-ts/testkit'
import { writeFileFrom } from './write-file.ts'

const PART = new Uint8Array(4 * 1024 * 1024).fill(7)

/** Each of these chunks starts a sync, which has ended before the next arrives. */
async function* parts(count: number): AsyncGenerator<Uint8Array> {
  for (let i = 0; i < count; i++) {
    yield PART
    await setImmediate()
  }
}

for (const failing of [1, 2, 3]) {
  void test(`a failure of sync ${failing} of 3 fails the write, although later syncs would succeed`, async () => {
    const disk = new SimDisk()
    let syncs = 0
    disk.injectFaults(({ operation }) =>
      operation === 'datasync' && ++syncs === failing ? { code: 'EIO' } : undefined,
    )
    await assert.rejects(writeFileFrom(disk, '/file', parts(2)), { code: 'EIO' })
    assert.equal(syncs, failing)
  })
}
