import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { systemClock } from '@etcd-ts/platform'
import { bucketIndex } from '../buckets.ts'
import { CHECKSUM_BYTES } from '../checksums.ts'
import { hasIntactRows } from './leaf-checksums.ts'
import { NODE_HEADER_BYTES, nodeAt } from './pages.ts'
import { openBuckets } from './rows.ts'
import { openLmdbBackend } from './store.ts'

const LONG = 10_000
const VALUE_LENGTHS = [0, 1, 2, LONG, 33, 256, 1000]

for (const bucket of ['key', 'lease'] as const) {
  void test(`one CRC accepts an intact leaf of the bucket ${bucket}, and finds every flipped bit of its rows`, async (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'etcd-ts-leaf-'))
    t.after(() => rmSync(dir, { recursive: true }))
    const path = join(dir, 'db')
    const backend = openLmdbBackend({ path, clock: systemClock, onWriteFailed: assert.ifError })
    VALUE_LENGTHS.forEach((length, row) => backend.put(bucket, Uint8Array.of(row), randomBytes(length)))
    await backend.close()

    const buckets = openBuckets(path)
    const { pages } = buckets
    t.after(() => pages.close())
    const leaf = pages.read(buckets.tableOf(bucket).root, 1)
    const isIntact = (index = bucketIndex[bucket]): boolean =>
      hasIntactRows(pages, 0, VALUE_LENGTHS.length, index)
    assert.ok(isIntact())
    assert.ok(!isIntact(bucketIndex.meta))
    for (const [row, length] of VALUE_LENGTHS.entries()) {
      if (length === LONG) continue
      const keyAt = nodeAt(leaf, 0, row) + NODE_HEADER_BYTES
      for (let bit = 0; bit < 8 * (1 + length + CHECKSUM_BYTES); bit++) {
        const flip = (): number => (leaf[keyAt + (bit >> 3)]! ^= 1 << (bit & 7))
        flip()
        assert.ok(!isIntact(), `bit ${bit} of row ${row}`)
        flip()
      }
    }
  })
}
