import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseHexId } from './hex-id.ts'

for (const { text, id } of [
  { text: '8e9e05c52164694d', id: 0x8e9e05c52164694dn },
  { text: 'FF', id: 255n },
  { text: `${'0'.repeat(20)}1`, id: 1n },
  { text: '0', id: 0n },
  { text: '1ffffffffffffffff', id: undefined },
  { text: '', id: undefined },
  { text: '0x1', id: undefined },
]) {
  void test(`"${text}" is ${id === undefined ? 'no id' : `the id ${id}`}`, () =>
    assert.equal(parseHexId(text), id))
}
