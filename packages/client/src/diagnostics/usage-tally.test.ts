import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdts } from '@etcd-ts/api'
import { ROWS_MAX, UsageTally } from './usage-tally.ts'

/** Counts keys of 10 live bytes and 1 byte of history each. */
function tally(keys: readonly string[], request: etcdts.UsageRequestInit): etcdts.UsageResponse {
  const sums = new UsageTally(etcdts.UsageRequest.create({ prefixesMax: 100, keysMax: 100, ...request }))
  for (const key of keys.toSorted()) sums.add(Buffer.from(`/${key}/`), 1, key.length, 10, 1)
  return etcdts.UsageResponse.create(sums.finish())
}

const shown = (rows: readonly etcdts.UsageRow[]): string =>
  rows.map(({ name, keys }) => `${Buffer.from(name).toString()}=${keys}`).join(' ')

for (const { name, keys, prefix = '', depth = 2, prefixesMax = 100, expected } of [
  {
    name: 'a prefix includes deeper levels',
    keys: ['a/b/c/d', 'a/b/e', 'a/f', 'g'],
    expected: 'a/=3 a/b/=2',
  },
  { name: 'a leading slash is no level', keys: ['/', '/a/b', '/a//c/d'], expected: '/a/=2 /a//c/=1' },
  { name: 'a key may end with a slash', keys: ['a', 'a/', 'a/b', 'a0', 'ab/'], expected: 'a/=2 ab/=1' },
  { name: 'levels start below the prefix', keys: ['a/b/c/d'], prefix: 'a/', depth: 1, expected: 'a/b/=1' },
  { name: 'the prefix may end inside a level', keys: ['a/b', 'ab/c'], prefix: 'a', expected: 'a/=1 ab/=1' },
  { name: 'depth 0 gives only the total', keys: ['a/b'], depth: 0, expected: '' },
  {
    name: 'a limit keeps a prefix rather than its only child',
    keys: ['a/b/c'],
    prefixesMax: 1,
    expected: 'a/=1',
  },
]) {
  void test(name, () => {
    const { total, prefixes } = tally(keys, { prefix: Buffer.from(prefix), depth, prefixesMax })
    assert.equal(shown(prefixes), expected)
    assert.equal(shown([total!]), `${prefix}=${keys.length}`)
    assert.deepEqual([total?.liveBytes, total?.historyBytes], [10 * keys.length, keys.length])
  })
}

void test('direct keys are those outside all listed levels', () => {
  const usage = tally(['a/', 'a/b', 'a/c/', 'a/c/d'], {
    prefix: Buffer.from('a/'),
    depth: 1,
    directKeys: true,
  })
  assert.deepEqual([shown(usage.prefixes), shown(usage.keys), usage.keysOmitted], ['a/c/=2', 'a/=1 a/b=1', 0])
})

void test('the lists are bounded, keep the largest rows and count the others', () => {
  const keys = Array.from({ length: ROWS_MAX + 100 }, (_, i) => `${i}/a`)
  const usage = tally([...keys, '999/b'], { depth: 1, prefixesMax: 2 ** 32 - 1, keysMax: 0 })
  assert.deepEqual([usage.prefixes.length, usage.prefixesOmitted], [ROWS_MAX, 100])
  assert.equal(shown(usage.prefixes.slice(0, 2)), '999/=2 0/=1')
  assert.deepEqual([usage.keys.length, usage.keysOmitted], [0, keys.length + 1])
})

void test('a long name is truncated', () => {
  const long = 'k'.repeat(2000)
  for (const prefix of ['', long]) {
    const { keys, prefixes } = tally([`${long}/a`], { prefix: Buffer.from(prefix), depth: 1 })
    assert.deepEqual([keys[0]?.name.length, keys[0]?.nameTruncated, prefixes], [1024, true, []])
  }
})
