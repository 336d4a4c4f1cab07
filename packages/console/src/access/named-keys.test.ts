import assert from 'node:assert/strict'
import { test } from 'node:test'
import { everything, type Key, type Keys, prefix, range } from '@etcd-ts/client/web'
import { keysOf, type NamedKeys, namedKeys } from './named-keys.ts'

const cases: readonly (readonly [string, Key | Keys, NamedKeys])[] = [
  ['all keys', everything, { are: 'all' }],
  ['all keys as etcd writes them', range('\0'), { are: 'all' }],
  ['a key', '/a', { are: 'one', text: '/a' }],
  ['a range with one key', range('/a', '/a\0'), { are: 'one', text: '/a' }],
  ['a folder', prefix('/app/'), { are: 'prefix', text: '/app/' }],
  ['a range', range('a', 'c'), { are: 'range', from: 'a', to: 'c' }],
  ['a range without an end', range('a'), { are: 'range', from: 'a', to: undefined }],
]

for (const [name, keys, named] of cases)
  test(`names a key range: ${name}`, () => {
    assert.deepEqual(namedKeys(keys), named)
    assert.deepEqual(namedKeys(keysOf(named)), named)
  })
