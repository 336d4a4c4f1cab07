import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AnyCodec, type Field, etcdserverpb, formatJson, gatewayMethods } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { jsonSizeOf } from './json-size.ts'

const POWERS = Array.from({ length: 20 }, (_, i) => 10n ** BigInt(i))
const NUMBERS = [2n ** 53n, 2n ** 63n, 2n ** 64n - 1n, ...POWERS].flatMap((value) => [value, value - 1n])
const TEXTS = ['', 'plain', 'é€😀', '"\\\n\b<&\u2028']

/** The `n`th sample of a field's values. */
function sampleOf(field: Field, n: number, depth: number): unknown {
  const number = NUMBERS[n % NUMBERS.length]!
  switch (field.kind) {
    case 'message':
      return messageOf(field.codec!(), n, depth + 1)
    case 'bytes':
      return Buffer.alloc(n % 5)
    case 'string':
      return TEXTS[n % TEXTS.length]
    case 'bool':
      return n % 2 === 0
    case 'enum':
    case 'uint32':
      return n % 13
    case 'int64':
    case 'uint64': {
      const value = field.counter ? number % 2n ** 53n : number
      const signed = field.kind === 'int64' ? BigInt.asIntN(64, n % 3 === 0 ? -value : value) : value
      return field.counter ? Number(signed) : signed
    }
  }
}

function messageOf(codec: AnyCodec, n: number, depth = 0): unknown {
  const message: Record<string, unknown> = {}
  for (const field of depth > 4 ? [] : codec.fields) {
    const at = n + field.number
    if (at % 7 === 0) continue
    if (field.label === 'repeated')
      message[field.property] = Array.from({ length: at % 4 }, (_, i) => sampleOf(field, at + i, depth))
    else if (field.oneof === undefined) message[field.property] = sampleOf(field, at, depth)
    else if (at % 3 === 0)
      message[field.oneof.property] = { case: field.property, value: sampleOf(field, at, depth) }
  }
  return message
}

const sizeOfText = (codec: AnyCodec, bytes: Uint8Array): number =>
  Buffer.byteLength(formatJson(codec.toJson(codec.decode(bytes))))

void test('every response of the gateway has the size of its JSON', () => {
  for (const codec of new Set(Array.from(gatewayMethods.values(), ({ response }) => response))) {
    for (let n = 0; n < 3 * NUMBERS.length; n++) {
      const bytes = codec.encode(messageOf(codec, n))
      assert.equal(
        runToCompletion(jsonSizeOf(codec, [bytes])),
        sizeOfText(codec, bytes),
        `${codec.name} ${n}`,
      )
    }
  }
})

void test('encoded zeros and unknown fields take no space', () => {
  const codec = etcdserverpb.RangeResponse
  const bytes = Buffer.of(0x12, 4, 0x0a, 0, 0x10, 0, 0x20, 0, 0x78, 1, 0x7a, 1, 0)
  assert.equal(runToCompletion(jsonSizeOf(codec, [bytes])), '{"kvs":[{}]}'.length)
})

void test('a long list is sized in steps', () => {
  const codec = etcdserverpb.RangeResponse
  const bytes = codec.encode({ kvs: Array.from({ length: 20_000 }, (_, version) => ({ version })) })
  assert.ok([...jsonSizeOf(codec, [bytes])].length > 10)
  assert.equal(runToCompletion(jsonSizeOf(codec, [bytes])), sizeOfText(codec, bytes))
})
