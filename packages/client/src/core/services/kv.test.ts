import assert from 'node:assert/strict'
import { test } from 'node:test'
import { prefixEnd } from './kv.ts'

for (const { name, prefix, end } of [
  { name: 'the last byte is raised', prefix: [1, 2], end: [1, 3] },
  { name: 'bytes that cannot be raised are dropped', prefix: [1, 0xff, 0xff], end: [2] },
  { name: 'above nothing but the highest bytes there is no end', prefix: [0xff, 0xff], end: [0] },
  { name: 'an empty prefix has no end', prefix: [], end: [0] },
])
  void test(name, () => assert.deepEqual([...prefixEnd(Uint8Array.from(prefix))], end))
