import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatJson } from '@etcd-ts/api'
import { jsonBytes, jsonString } from './json-string.ts'

/** Every code unit, and pairs. */
const texts = [
  ...Array.from({ length: 0x10000 }, (_, code) => `a${String.fromCharCode(code)}`),
  '😀<😀\udcff',
]

void test('`jsonBytes` agrees with `formatJson`', () => {
  for (const text of texts) assert.equal(jsonBytes(text), Buffer.byteLength(formatJson(text)) - 2)
})

void test('`jsonString` agrees with `formatJson` on long texts', () => {
  for (const text of [texts.join(''), 'a'.repeat(70_000), '<'.repeat(70_000)])
    assert.ok(jsonString(text) === formatJson(text))
})
