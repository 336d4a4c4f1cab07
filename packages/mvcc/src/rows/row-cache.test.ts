import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RowCache } from './row-cache.ts'

const SIZE_BYTES = 256 * 1024
const stopped = { monotonicMs: () => 0 }

/** Reads `count` rows in turn, `rounds` times over. @returns the number of hits */
function hitsOf(cache: RowCache, { count = 0, rounds = 0, length = 0 }): number {
  const rows = Array.from({ length: count }, (_, i) => ({ place: 0, row: new Uint8Array(length).fill(i) }))
  let hits = 0
  for (let round = 0; round < rounds; round++)
    for (const one of rows) {
      const found = cache.view(one.place, length)
      if (found === undefined) one.place = cache.missed(one.place, one.row)
      else hits += Number(Buffer.compare(found, one.row) === 0)
    }
  return hits
}

void test('rows are cached from their second read', () => {
  assert.equal(hitsOf(new RowCache(SIZE_BYTES, stopped), { count: 100, rounds: 5, length: 300 }), 300)
})

void test('a scan of more rows than the cache holds evicts none', () => {
  const cache = new RowCache(SIZE_BYTES, stopped)
  const row = Uint8Array.of(1, 2, 3)
  const place = cache.missed(cache.missed(0, row), row)
  assert.equal(hitsOf(cache, { count: 1000, rounds: 3, length: 1000 }), 0)
  assert.deepEqual(cache.view(place, row.length), row)
})

for (const length of [1000, 1024])
  void test(`a place yields its own row of ${length} bytes, or none once that is evicted`, () => {
    const cache = new RowCache(SIZE_BYTES, stopped)
    const places: number[] = []
    for (let i = 0; i < 600; i++) {
      const row = new Uint8Array(length).fill(i % 251)
      places.push(cache.missed(cache.missed(0, row), row))
      const found = places.map((place) => cache.view(place, length)?.at(-1))
      const held = found.filter((byte) => byte !== undefined).length
      assert.ok(found.every((byte, j) => byte === undefined || byte === j % 251))
      assert.ok(held >= Math.min(i + 1, 192) && held <= 260, `${held} rows`)
    }
  })

void test('old rows stay until a new chunk is needed, and then make way although the cache is not full', () => {
  let nowMs = 0
  const cache = new RowCache(SIZE_BYTES, { monotonicMs: () => nowMs })
  const row = new Uint8Array(8192)
  const admit = (): number => cache.missed(cache.missed(0, row), row)
  const old = Array.from({ length: 16 }, admit)
  const heldOf = (places: number[]): number => places.filter((place) => cache.view(place, row.length)).length
  nowMs = 60_000
  assert.equal(heldOf(old), 16)
  const recent = Array.from({ length: 16 }, admit)
  assert.deepEqual([heldOf(old), heldOf(recent)], [0, 16])
})
