// Long values that follow each other in the file are read together.
import assert from 'node:assert/strict'
import fs, { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { systemClock } from '@etcd-ts/platform'
import type { Backend, Row } from '../backend.ts'
import { seeded } from '../testing/seeded.ts'
import { openBuckets } from './rows.ts'
import { openLmdbBackend } from './store.ts'

function open(t: TestContext): { backend: Backend; path: string } {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-long-values-'))
  const path = join(directory, 'db')
  const backend = openLmdbBackend({ path, clock: systemClock, onWriteFailed: (error) => assert.fail(error) })
  t.after(async () => {
    await backend.close()
    rmSync(directory, { recursive: true })
  })
  return { backend, path }
}

const keyOf = (i: number, length = 17): Uint8Array =>
  new Uint8Array(Buffer.from(String(i).padStart(4, '0').padEnd(length, 'k')))

/** Around the ends of a leaf's node, of one and two pages, and of the memory for a run. */
const LENGTHS = [
  0, 100, 2009, 2010, 4068, 4069, 8164, 8165, 16_000, 16_000, 16_000, 262_116, 262_117, 600_000,
]

for (const seed of [1, 2]) {
  void test(`scans in steps and lookups return every row, in a fragmented and a packed file, seed ${seed}`, async (t) => {
    const below = seeded(seed)
    const pick = (numbers: number[]): number => numbers[below(numbers.length)]!
    const { backend } = open(t)
    const rows: Row[] = []
    for (let i = 0; i < 400; i++) {
      const at = i < 300 ? i : below(300)
      const value = new Uint8Array(Buffer.alloc(below(3) > 0 ? 3000 : pick(LENGTHS), `value ${i},`))
      rows[at] = [rows[at]?.[0] ?? keyOf(at, pick([4, 17, 24, 25, 1024])), value]
      backend.put('key', ...rows[at])
      if (i % 100 === 99) await backend.commit()
    }
    for (const isPacked of [false, true]) {
      if (isPacked) await backend.defragment()
      assert.deepEqual(backend.range('key'), rows)
      for (let at = 0; at < rows.length;) {
        if (below(3) === 0) {
          const [key, value] = rows[Math.max(0, at - below(3))]!
          assert.deepEqual(backend.peek('key', key, true), value)
        }
        const end = at + below(20)
        backend.scan('key', rows[at]![0], undefined, (key, value) => {
          assert.deepEqual([key, value], rows[at])
          if (at === end) return false
          at++
          return true
        })
      }
    }
  })
}

void test('a corrupt or missing value costs none of those that are read with it', async (t) => {
  const { backend, path } = open(t)
  for (let i = 0; i < 40; i++) backend.put('key', keyOf(i), Buffer.from(`<${i}>`.padEnd(3000)))
  await backend.commit()
  await backend.defragment()
  const bytes = readFileSync(path)
  const copy = `${path}.copy`
  bytes[bytes.indexOf('<20>')]! ^= 1
  writeFileSync(copy, bytes)
  const buckets = openBuckets(copy)
  t.after(() => buckets.pages.close())
  const row = buckets.allRows('key', { onCorruptRow() {} })
  const found: number[] = []
  assert.throws(() => {
    while (row.next()) {
      // By now the leaf has been read.
      if (found.length === 0) truncateSync(copy, bytes.indexOf('<30>'))
      found.push(Number(Buffer.from(row.bytes.subarray(row.keyAt, row.keyAt + 4))))
    }
  }, /is cut off/)
  assert.deepEqual(
    found,
    [...Array(30).keys()].filter((i) => i !== 20),
  )
})

void test('adjacent values take few reads, and a bad sector costs only its own value', async (t) => {
  const { backend, path } = open(t)
  for (let i = 0; i < 200; i++) backend.put('key', keyOf(i), Buffer.from(`<${i}>`.padEnd(3000)))
  await backend.commit()
  await backend.defragment()
  const buckets = openBuckets(path)
  t.after(() => buckets.pages.close())
  const countIntact = (): number => [...buckets.allRows('key').salvage(keyOf(0))].filter(Boolean).length
  const badAt = readFileSync(path).indexOf('<100>')
  const { readSync } = fs
  const reads = t.mock.method(fs, 'readSync')
  syncBuiltinESMExports()
  t.after(() => {
    reads.mock.restore()
    syncBuiltinESMExports()
  })
  assert.equal(countIntact(), 200)
  assert.ok(reads.mock.callCount() < 25, `${reads.mock.callCount()} reads`)
  // As in ZFS, any read that includes the sector fails as a whole.
  const readAround = (file: number, view: DataView, at: number, length: number, position: number): number => {
    if (position <= badAt && badAt < position + length) throw Object.assign(new Error(), { code: 'EIO' })
    return readSync(file, view, at, length, position)
  }
  reads.mock.mockImplementation(readAround as typeof readSync)
  assert.equal(countIntact(), 199)
})
