import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf, mvccpb } from '@etcd-ts/api'
import { type Criteria, matcherOf, NO_CRITERIA } from './criteria.ts'

const pairs = [
  { key: '/config/Color', value: 'blue', lease: 0n },
  { key: '/config/size', value: 'x'.repeat(2000), lease: 0x694dn },
  { key: '/服务/1', value: 'Blue 蓝', lease: 1n },
].map(({ key, value, lease }) => mvccpb.KeyValue.create({ key: bytesOf(key), value: bytesOf(value), lease }))

for (const [name, criteria, found] of [
  ['nothing', {}, [0, 1, 2]],
  ['a part of the key, in any case', { inKey: 'COLOR' }, [0]],
  ['a part of the value', { inValue: 'blue' }, [0, 2]],
  ['another alphabet', { inKey: '服务', inValue: '蓝' }, [2]],
  ['a size', { bytesMin: 2000 }, [1]],
  ['a lease', { lease: '694d' }, [1]],
  ['any lease', { lease: '*' }, [1, 2]],
  ['all at once', { inKey: 'config', lease: '1' }, []],
] satisfies [string, Partial<Criteria>, number[]][]) {
  test(`search finds ${name}`, () => {
    const matches = matcherOf({ ...NO_CRITERIA, ...criteria })
    assert.deepEqual(
      pairs.flatMap((pair, i) => (matches(pair) ? [i] : [])),
      found,
    )
  })
}
