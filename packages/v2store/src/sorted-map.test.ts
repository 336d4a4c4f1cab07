import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf } from '@etcd-ts/api'
import { SortedMap } from '@etcd-ts/platform'
import { compareUtf8, pathsBelow } from './path.ts'

/** A deterministic pseudorandom sequence. */
function pseudorandom(): (below: number) => number {
  let state = 12_345
  return (below) => {
    state = (state * 1_103_515_245 + 12_345) % 2_147_483_648
    return state % below
  }
}

function sortedEntries(expected: ReadonlyMap<string, number>): [string, number][] {
  return [...expected].sort(([a], [b]) => Buffer.compare(bytesOf(a), bytesOf(b)))
}

for (const { name, nameOf } of [
  { name: 'numbers', nameOf: (i) => String(i) },
  // U+DCFF stands for the single byte 0xff.
  { name: 'other scripts', nameOf: (i) => `${['a', 'é', '\uffff', '\u{10000}', '\udcff'][i % 5]}${i}` },
] satisfies { name: string; nameOf: (i: number) => string }[])
  void test(`it holds what a map holds, by the bytes of the names, and so does a copy: ${name}`, () => {
    const next = pseudorandom()
    const map = new SortedMap<string, number>(compareUtf8)
    const expected = new Map<string, number>()
    const copies: { copy: SortedMap<string, number>; expected: [string, number][] }[] = []
    // The map grows to several leaves, and then empties again.
    for (let i = 0; i < 20_000; i++) {
      const key = nameOf(next(2000))
      if (next(10) < (i < 10_000 ? 8 : 1)) {
        map.set(key, i)
        expected.set(key, i)
      } else {
        map.delete(key)
        expected.delete(key)
      }
      const other = nameOf(next(2000))
      assert.equal(map.get(other), expected.get(other))
      assert.equal(map.size, expected.size)
      if (i % 4000 === 0) copies.push({ copy: map.copy(), expected: sortedEntries(expected) })
    }
    copies.push({ copy: map, expected: sortedEntries(expected) })
    for (const { copy, expected } of copies) assert.deepEqual([...copy.entries()], expected)
  })

void test('keys that only grow, and what lies below a path', () => {
  const map = new SortedMap<string, number>(compareUtf8)
  const paths = Array.from(
    { length: 1000 },
    (_, i) => `/${Math.floor(i / 100)}/${String(i).padStart(4, '0')}`,
  )
  paths.forEach((path, i) => map.set(path, i))
  assert.deepEqual(
    Array.from(map.entries(), ([path]) => path),
    paths,
  )
  assert.deepEqual(pathsBelow(map, '/5'), paths.slice(500, 600))
  assert.deepEqual(pathsBelow(map, '/9'), paths.slice(900))
  for (const nothing of ['/9/0999', '/50', '/a', ''])
    assert.deepEqual(pathsBelow(map, nothing), nothing === '' ? paths : [])
  for (const path of paths) map.delete(path)
  assert.deepEqual([map.size, [...map.entries()]], [0, []])
})
