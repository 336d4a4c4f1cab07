// @tier ci
// The page writer and the page cursor against LMDB itself, which must read, and go on writing, what the builder wrote.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { systemClock, systemDisk } from '@etcd-ts/platform'
import { type Backend, KEY_BYTES_MAX } from '../backend.ts'
import { CHECKSUM_BYTES } from '../checksums.ts'
import { DataFileBuilder } from './builder.ts'
import { checkPages } from './check.ts'
import { openLmdbBackend } from './store.ts'
import { seeded } from '../testing/seeded.ts'

type Rows = [key: Buffer, value: Buffer][]

function build(t: TestContext, rows: Rows): string {
  const dir = mkdtempSync(join(tmpdir(), 'etcd-ts-builder-'))
  t.after(() => rmSync(dir, { recursive: true }))
  const path = join(dir, 'db')
  const file = systemDisk.open(path, 'create')
  const builder = new DataFileBuilder((bytes, position) => file.writeAt(bytes, position))
  for (const [key, value] of rows) assert.ok(builder.add('key', key, value))
  builder.finish()
  file.close()
  checkPages(path)
  return path
}

function open(path: string): Backend {
  return openLmdbBackend({ path, clock: systemClock, isSynced: false, onWriteFailed: assert.ifError })
}

function keyOf(i: number, length: number): Buffer {
  const key = Buffer.alloc(length, i)
  key.writeUInt32BE(i)
  return key
}

/** Compares LMDB's lookups, and the cursor's lookups and scans in any order, with `rows`. */
function checkReads(backend: Backend, rows: Rows, below: (end: number) => number): void {
  const copy = (bytes: Uint8Array | undefined): Buffer | undefined => bytes && Buffer.from(bytes)
  for (const [key, value] of rows) assert.deepEqual(copy(backend.peek('key', key)), value)
  for (const [key, value] of rows) assert.deepEqual(copy(backend.peek('key', key, true)), value)
  for (let step = 0, at = 0; step < 200 && rows.length > 0; step++) {
    at = below(4) === 0 ? below(rows.length) : Math.max(0, Math.min(rows.length - 1, at + below(9) - 2))
    const [key, value] = rows[at]!
    const after = Buffer.concat([key, Buffer.of(0)])
    assert.deepEqual(copy(backend.peek('key', key, true)), value)
    if (below(2) === 0) assert.equal(backend.peek('key', after, true), undefined)
    const skips = below(2)
    const expected = rows.slice(at + skips, at + skips + 1 + below(20))
    const seen: Rows = []
    backend.scan('key', skips === 1 ? after : key, undefined, (rowKey, rowValue) => {
      seen.push([Buffer.from(rowKey), Buffer.from(rowValue)])
      // A visitor may read too.
      if (below(10) === 0) assert.deepEqual(copy(backend.peek('key', rows[0]![0], true)), rows[0]![1])
      return seen.length < expected.length
    })
    assert.deepEqual(seen, expected)
  }
}

const shapes: Record<string, { count: number; row(i: number): Rows[number] }> = {
  'no rows': { count: 0, row: () => assert.fail() },
  'small rows': { count: 20_000, row: (i) => [keyOf(i, 17), Buffer.alloc(i % 60, i)] },
  'the longest keys': { count: 600, row: (i) => [keyOf(i, KEY_BYTES_MAX - (i % 3)), Buffer.alloc(i % 5, i)] },
  'values around half a page': { count: 200, row: (i) => [keyOf(i, 17), Buffer.alloc(1900 + i, i)] },
  'values around a page': { count: 200, row: (i) => [keyOf(i, 4 + i), Buffer.alloc(4000 + i, i)] },
  'values around the size of a write': {
    count: 12,
    row: (i) => [keyOf(i, 17), Buffer.alloc(i % 2 === 0 ? 10 : 1_038_000 + 2000 * i, i)],
  },
  'long keys with values on overflow pages': {
    count: 600,
    row: (i) => [keyOf(i, i < 50 ? 4 + i : KEY_BYTES_MAX - (i % 3)), Buffer.alloc(3800 + i, i)],
  },
}

for (const [name, shape] of Object.entries(shapes)) {
  void test(`LMDB reads and changes a built file with ${name}`, async (t) => {
    const below = seeded(shape.count)
    let rows = Array.from({ length: shape.count }, (_, i) => shape.row(i))
    const path = build(t, rows)
    const backend = open(path)
    checkReads(backend, rows, below)
    for (const keptShare of [0.8, 0.3, 0]) {
      rows = rows.flatMap(([key, value]): Rows => {
        if (below(100) >= 100 * keptShare) return (backend.delete('key', key), [])
        if (below(4) === 0) backend.put('key', key, (value = Buffer.alloc(below(3000), key[3])))
        return [[key, value]]
      })
      await backend.commit()
      checkPages(path)
      checkReads(backend, rows, below)
    }
    await backend.close()
  })
}

void test('LMDB can empty a built tree of every size up to four levels', async (t) => {
  for (let count = 1; count <= 70; count++) {
    const rows = Array.from({ length: count }, (_, i): Rows[number] => [
      keyOf(i, KEY_BYTES_MAX),
      Buffer.alloc(900),
    ])
    const path = build(t, rows)
    const backend = open(path)
    for (const [key] of rows.toReversed()) backend.delete('key', key)
    await backend.close()
    checkPages(path)
  }
})

void test('the first commit to a built file may free more pages than one entry of the free list holds', async (t) => {
  const rows = Array.from({ length: 8000 }, (_, i): Rows[number] => [keyOf(i, 17), Buffer.alloc(900)])
  const path = build(t, rows)
  const built = readFileSync(path)
  await open(path).close()
  assert.ok(readFileSync(path).equals(built), 'opening it commits nothing, which a power failure could tear')
  const backend = open(path)
  for (const [i, [key]] of rows.entries()) if (i % 2 === 0) backend.delete('key', key)
  await backend.close()
  checkPages(path)
})

void test('a built file has nothing of a value in the unused bytes of later pages', (t) => {
  const lengths = [3_000_000, ...Array.from({ length: 500 }, (_, i) => (i % 3 === 0 ? 100 : 4000 + 17 * i))]
  const [zeros, filled] = [0, 0xa5].map((byte) => {
    const rows = lengths.map((length, i): Rows[number] => [keyOf(i, 17), Buffer.alloc(length, byte)])
    return readFileSync(build(t, rows))
  })
  let differing = 0
  for (let at = 0; at < zeros!.length; at++) if (zeros![at] !== filled![at]) differing++
  // Besides the values, only their checksums and the sum of those depend on them.
  assert.ok(differing <= lengths.reduce((sum, length) => sum + length + CHECKSUM_BYTES, CHECKSUM_BYTES))
})

void test('a key that does not ascend is refused, also at the start of a leaf', () => {
  const builder = new DataFileBuilder(() => undefined)
  for (let i = 1; i < 20; i++) {
    assert.ok(builder.add('key', keyOf(i, 17), Buffer.alloc(1000)))
    assert.ok(!builder.add('key', keyOf(i, 17), Buffer.alloc(1000)))
    assert.ok(!builder.add('key', keyOf(i - 1, 17), Buffer.alloc(1000)))
  }
})
