import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf } from '@etcd-ts/api'
import { dumpOf, type Format, formatOf, HexError, offsetOf, shownAs, writtenAs } from './format.ts'
import { indentJson } from './indent-json.ts'

for (const [format, key, value] of [
  ['text', '/greeting', 'hello'],
  ['text', '/broken', '{"a":'],
  ['text', '/empty', ''],
  ['text', '/address', 'http://10.0.0.1:2379'],
  ['json', '/config', ' {"a": 1}'],
  ['json', '/list', '[1, 2]'],
  ['yaml', '/config.yaml', 'a'],
  ['yaml', '/config', 'name: web\nports:\n  - 80\n'],
  ['hex', '/key', 'a\udcff'],
  ['hex', '/protobuf', 'k8s\0\n'],
] satisfies [Format, string, string][]) {
  test(`${JSON.stringify(value)} in ${key} is ${format}`, () => {
    const bytes = bytesOf(value)
    assert.equal(formatOf(key, bytes), format)
    assert.deepEqual([...writtenAs(format, shownAs(format, bytes))], [...bytes])
  })
}

test('bytes are written in hexadecimal, sixteen a line', () => {
  const bytes = Uint8Array.from({ length: 18 }, (_, i) => i)
  assert.equal(shownAs('hex', bytes), '00 01 02 03 04 05 06 07 08 09 0a 0b 0c 0d 0e 0f\n10 11')
  assert.deepEqual(writtenAs('hex', ' 0A0b\n0c '), Uint8Array.of(10, 11, 12))
  assert.deepEqual([1, 2, 4097].map(offsetOf), ['0000', '0010', '10000'])
  assert.equal(
    dumpOf(bytesOf('k8s\0\n\x06Secret, and more')),
    '6b 38 73 00 0a 06 53 65 63 72 65 74 2c 20 61 6e  k8s...Secret, an\n64 20 6d 6f 72 65                                d more',
  )
  assert.throws(() => writtenAs('hex', '0g'), HexError)
  assert.throws(() => writtenAs('hex', '123'), HexError)
})

test('pretty-printing JSON changes only whitespace', () => {
  const text = '{"id":12345678901234567890,"none":{},"list":[1,{"a":"x, {\\"y\\"}"}],"empty":[]}'
  assert.equal(
    indentJson(text),
    `{
  "id": 12345678901234567890,
  "none": {},
  "list": [
    1,
    {
      "a": "x, {\\"y\\"}"
    }
  ],
  "empty": []
}`,
  )
  assert.equal(indentJson(indentJson(text)), indentJson(text))
})
