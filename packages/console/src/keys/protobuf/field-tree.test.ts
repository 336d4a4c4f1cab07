import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf, fieldChunks, joinBytes } from '@etcd-ts/api'
import { DEPTH_MAX, fieldTree, LINES_MAX } from './field-tree.ts'

for (const [name, hex, text] of [
  ['an integer', '089601', '1: 150'],
  ['a negative integer', '08ffffffffffffffffff01', '1: -1'],
  ['an integer above 2^53', '088180808080808010', '1: 9007199254740993'],
  ['a double', '11000000000000f83f', '2: 4609434218613702656 # double: 1.5'],
  ['a float', '15cdcccc3d', '2: 1036831949 # float: 0.1'],
  ['text that also parses', '0a026869', '1: "hi"'],
  ['bytes', '0a03ff00fe', '1: 0xff00fe'],
  ['a nested message', '1a03089601', '3:\n  1: 150'],
  ['a nested message that is readable', `0a0b0a09${'61'.repeat(9)}`, '1:\n  1: "aaaaaaaaa"'],
  ['nothing', '', undefined],
  ['a field that is cut off', '0a056869', undefined],
  ['field 0', '0001', undefined],
  ['a group', '0b0c', undefined],
  ['a varint without an end', `08${'ff'.repeat(20)}01`, undefined],
] as const) {
  test(`the tree of ${name}`, () => assert.equal(fieldTree(Buffer.from(hex, 'hex'))?.text, text))
}

test('deep nesting ends in bytes', () => {
  let chunks = [bytesOf('x')]
  for (let i = 0; i < 2000; i++) chunks = fieldChunks(1, chunks)
  const lines = fieldTree(joinBytes(chunks))!.text.split('\n')
  assert.equal(lines.length, DEPTH_MAX + 1)
  assert.match(lines.at(-1)!, /^ +1: 0x[\da-f]{128}… # \d+ B$/)
})

test('many fields, or many lines of text, are cut off', () => {
  const lines = joinBytes(fieldChunks(1, [bytesOf('a\n'.repeat(500_000))]))
  for (const message of [Buffer.alloc(100_000, 8), lines]) {
    const { text, isCut } = fieldTree(message)!
    assert.deepEqual([text.split('\n').length, isCut], [LINES_MAX, true])
  }
})
