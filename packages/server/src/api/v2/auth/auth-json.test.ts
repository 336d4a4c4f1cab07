import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JsonError } from '@etcd-ts/api'
import { parseFields } from './auth-json.ts'

for (const { text, fields } of [
  { text: '{"User":"a","user":"b"}', fields: { user: 'b' } },
  { text: '{"user":"a"} and more', fields: { user: 'a' } },
  { text: 'null', fields: {} },
]) {
  void test(`the members of ${text}`, () => assert.deepEqual(Object.fromEntries(parseFields(text)), fields))
}

for (const text of ['', ' ', '{', '[]', '"a"', '1', 'more {}']) {
  void test(`no object: ${JSON.stringify(text)}`, () => assert.throws(() => parseFields(text), JsonError))
}
